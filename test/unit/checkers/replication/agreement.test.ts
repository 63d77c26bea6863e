/**
 * Agreement on a log, by the digests in the nodes' logs and by the values that clients read.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { agreement } from '../../../../checkers/index.ts';
import type { CheckContext, LogEntry, Verdict } from '../../../../harness/history/checker.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { history, type Entry } from '../histories.ts';

const run = (logs: CheckContext['logs'], entries: readonly Entry[] = []): Verdict =>
  agreement.check(history(...entries), { logs, timeoutMs: 1000 }) as Verdict;

const applied = (index: number, digest: string, time = 0): LogEntry => ({
  time,
  level: 'info',
  event: 'applied',
  index,
  digest,
});
const other = (event: string, fields: Readonly<Record<string, Json>> = {}): LogEntry => ({
  time: 0,
  level: 'info',
  event,
  ...fields,
});

/** Logs that agree wherever they can be compared. */
const AGREEING = { n1: [applied(1, 'a'), applied(64, 'b')], n2: [applied(1, 'a')] };
const titles = ({ problems }: Verdict): string[] => problems.map(({ title }) => title);

describe('agreement', () => {
  it('should accept equal digests at equal indices, on all nodes and after restarts', () => {
    const logs = {
      n1: [applied(1, 'a'), applied(64, 'b'), other('recovered'), applied(64, 'b'), applied(70, 'c')],
      n2: [applied(1, 'a'), applied(70, 'c'), other('became-leader', { term: 2 }), applied(128, 'd')],
    };
    const { valid, details } = run(logs);
    assert.equal(valid, true);
    assert.deepEqual(details, { notes: 7, compared: 3 });
  });

  it('should reject different digests at one index, and name the first such index and the nodes', () => {
    const logs = {
      n1: [applied(1, 'a'), applied(64, 'b'), applied(128, 'c')],
      n2: [applied(1, 'a'), applied(64, 'x', 1000), applied(128, 'y')],
      n3: [applied(1, 'a'), applied(64, 'b')],
    };
    const verdict = run(logs);
    assert.equal(verdict.valid, false);
    assert.deepEqual(titles(verdict), ['Replicas disagree about the entries up to slot 64']);
    assert.match(verdict.problems[0]?.explanation ?? '', /n1, n3, and another by n2.* after slot 1 /);
  });

  it('should reject a node that applied other entries after a restart than before', () => {
    assert.equal(run({ n1: [applied(64, 'b'), other('recovered'), applied(64, 'x')] }).valid, false);
    assert.equal(run({ n1: [applied(64, 'b'), other('recovered'), applied(65, 'x')] }).valid, true);
  });

  it('should reject a slot that a node reports as applied out of order', () => {
    const verdict = run({ ...AGREEING, n3: [other('applied-out-of-order', { index: 9, before: 7 })] });
    assert.equal(verdict.valid, false);
    assert.deepEqual(titles(verdict), ['n3 applied slot 9 after slot 7']);
    assert.equal(run({ ...AGREEING, n3: [other('applied-in-order', { index: 9, before: 8 })] }).valid, true);
  });

  it('should compare replicas of the same group only', () => {
    const of = (service: string, digest: string): LogEntry => ({ ...applied(64, digest), service });
    const apart = { n1: [of('group-1', 'a'), of('group-2', 'b')], n2: [of('group-1', 'a')] };
    const { valid, details } = run(apart);
    assert.deepEqual([valid, details], [true, { notes: 3, compared: 1 }]);
    const differing = run({ ...apart, n3: [of('group-2', 'x')] });
    assert.equal(differing.valid, false);
    assert.deepEqual(titles(differing), ['Replicas of group-2 disagree about the entries up to slot 64']);
  });

  it('should be unknown if no node logs a digest', () => {
    assert.equal(run({ n1: [other('started')] }).valid, 'unknown');
    assert.equal(run({ n1: [other('applied', { index: 1 })] }).valid, 'unknown');
    assert.equal(run({ n1: [applied(1, 'a')] }).valid, true);
  });

  it('should be unknown if no two digests have the same index', () => {
    assert.equal(run({ n1: [applied(1, 'a')], n2: [applied(2, 'b')] }).valid, 'unknown');
    assert.equal(run({ n1: [applied(1, 'a')], n2: [applied(1, 'a'), applied(2, 'b')] }).examined?.judged, 2);
  });

  it('should accept any logs of one sequence, and reject them with one digest changed', async () => {
    const indices = fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1 });
    await fc.assert(
      fc.property(indices, indices, (one, two) => {
        const note = (index: number): LogEntry => applied(index, `d${index}`);
        const [first = 0] = one;
        assert.equal(run({ n1: one.map(note), n2: [...two, first].map(note) }).valid, true);
        assert.equal(run({ n1: one.map(note), n2: [...two.map(note), applied(first, 'x')] }).valid, false);
      }),
    );
  });
});

describe('validity in a log', () => {
  const valid = (...entries: Entry[]): unknown => run(AGREEING, entries).valid;
  const on = (key: Json): Readonly<Record<string, Json>> => ({ key });
  const asked = (f: string, value: Json, key: Json = 'x'): Entry => [0, 'invoke', f, value, on(key)];
  const read = (value: Json, key: Json = 'x'): Entry[] => [
    [1, 'invoke', 'read', null, on(key)],
    [1, 'ok', 'read', value, on(key)],
  ];

  it('should accept values that were requested, whole or item by item, even with an unknown outcome', () => {
    assert.equal(valid(asked('write', 7), ...read(7)), true);
    assert.equal(valid(asked('write', { a: 1 }), ...read({ a: 1 })), true);
    assert.equal(valid(asked('cas', [7, 8]), ...read(8)), true);
    assert.equal(valid(asked('append', 1), ...read([1])), true);
    assert.equal(valid(asked('write', [1, 2]), ...read([1, 2])), true);
    assert.equal(valid(...read(null), ...read([])), true);
  });

  it('should reject a value that was never requested under its key, and name it', () => {
    const verdict = run(AGREEING, [asked('write', 7), ...read(8)]);
    assert.deepEqual(
      [verdict.valid, titles(verdict)],
      [false, ['8 was read under "x", but no client had requested it']],
    );
    assert.deepEqual(verdict.problems[0]?.operations, [2]);
    assert.equal(valid(asked('append', 1), ...read([1, 2])), false);
    assert.equal(valid(asked('append', 1, 'y'), ...read([1])), false);
  });

  it('should reject a value that was requested only later', () => {
    assert.equal(valid(asked('append', 1), ...read([1, 2]), [2, 'invoke', 'append', 2, on('x')]), false);
    assert.equal(valid(asked('append', 1), [2, 'invoke', 'append', 2, on('x')], ...read([1, 2])), true);
  });

  it('should accept sums, which no client requests', () => {
    const counter = ['counter', 1];
    assert.equal(valid(asked('add', 1, counter), asked('add', 1, counter), ...read(2, counter)), true);
    assert.equal(valid(asked('add', 1, ['set', 1]), ...read([2], ['set', 1])), false);
  });

  it('should look into transactions', () => {
    const append: Entry = [0, 'invoke', 'txn', [['append', 5, 1]], on('g')];
    const reading = (list: Json): Entry[] => [
      [1, 'invoke', 'txn', [['r', 5, null]], on('g')],
      [1, 'ok', 'txn', [['r', 5, list]], on('g')],
    ];
    assert.equal(valid(append, ...reading([1])), true);
    assert.equal(valid(append, ...reading([1, 2])), false);
  });
});
