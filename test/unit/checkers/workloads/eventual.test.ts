/** Reads may be stale, but the final read of every node must be right. */
import assert from 'node:assert/strict';
import { eventualCounter, eventualSet } from '../../../../checkers/index.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { formatProofTable } from '../../../../reports/proof-table.ts';
import { buildScene } from '../../../../reports/scene.ts';
import { alone, history, type Entry } from '../histories.ts';
import { judged, verdictOf } from './any-history.ts';

const add = (value: number, end: 'ok' | 'fail' | 'info' = 'ok'): Entry[] => [
  [100 + value, 'invoke', 'add', value],
  [100 + value, end, 'add', value],
];
const read = (value: Json): Entry[] => alone(1, 'read', null, value);
const finals = (...values: Json[]): Entry[] =>
  values.flatMap((value, node) => alone(2, 'final-read', `n${node}`, value));

describe('eventual-set', () => {
  const kinds = (...entries: Entry[][]): unknown[] =>
    judged(eventualSet, ...add(1), ...entries.flat()).problems.map(({ kind, title }) => kind ?? title);

  it('should reject a node that lags in the end, even if a later read is complete', () => {
    const [{ kind, culprit, operations }] = judged(eventualSet, ...add(1), ...finals([], [1])).problems;
    assert.deepEqual([kind, culprit, operations], ['missing element', 2, [0, 1, 2, 3]]);
    assert.deepEqual(kinds(read([]), finals([1], [1, 1])), []);
  });

  it('should require an element whose add crashed only once it was read', () => {
    assert.deepEqual(kinds(add(2, 'info'), read([2]), finals([1])), ['lost element']);
    assert.deepEqual(kinds(add(2, 'info'), read([]), finals([1])), []);
  });

  it('should reject an element whose add failed', () => {
    assert.deepEqual(kinds(add(2, 'fail'), read([2]), finals([1])), ['unexpected element']);
    assert.deepEqual(kinds(add(2, 'info'), read([2]), finals([1, 2])), []);
  });

  it('should be unknown without elements, or without the final read of a node', async () => {
    assert.equal(judged(eventualSet, ...finals([])).valid, 'unknown');
    assert.deepEqual(kinds(read([1])), ['Nothing was judged']);
    assert.deepEqual(kinds(finals([1]), [[3, 'invoke', 'final-read', 'n1']]), [
      'No final read succeeded on n1',
    ]);
    const context = { logs: { n0: [], n1: [] }, timeoutMs: 1000 };
    assert.equal((await eventualSet.check(history(...add(1), ...finals([1])), context)).valid, 'unknown');
  });

  it('should need no final read on a node that serves no clients', async () => {
    const check = (logs) =>
      eventualSet.check(history(...add(1), ...finals([1])), {
        logs,
        nodesWithoutClients: ['relay'],
        timeoutMs: 1000,
      });
    assert.equal((await check({ n0: [], relay: [] })).valid, true);
    assert.equal((await check({ n0: [], n1: [], relay: [] })).valid, 'unknown');
  });

  it('should blame the node that was read, and not that of the client, and show what it lacks', () => {
    const entries = history(...add(40), ...finals([], [40])).map((entry) => ({ ...entry, node: 'n1' }));
    const [problem] = verdictOf(eventualSet, entries).problems;
    assert.equal(problem.title, 'Element 40 is missing on n0');
    const table = formatProofTable(buildScene(problem, { history: entries, results: {} }), 100, 5);
    assert.match(table.join('\n'), /n1 +add 40\n✗.* n0 +final-read: n0 lacks 40$/);
  });

  it('should measure how long reads lacked an element', () => {
    const entries = history(...add(1), ...add(2), ...add(3), ...read([1]), ...finals([1, 2, 3]));
    const { details } = verdictOf(
      eventualSet,
      entries.map((entry) => ({ ...entry, time: entry.index * 1e6 })),
    );
    assert.deepEqual(details?.['stableLatency'], { medianMs: 1, maxMs: 3 });
  });
});

describe('eventual-counter', () => {
  it('should reject one node with a wrong sum', () => {
    const { problems } = judged(eventualCounter, ...add(2), ...add(3), ...finals(2, 5));
    assert.deepEqual(
      problems.map(({ culprit, mismatch }) => [culprit, mismatch]),
      [[4, { expected: '5', got: '2' }]],
    );
    assert.equal(judged(eventualCounter, ...add(2), ...add(3), ...read(2), ...finals(5, 5)).valid, true);
  });

  it('should accept exactly the sums that crashed additions allow', () => {
    const adds = [...add(10), ...add(1, 'fail'), ...add(5, 'info'), ...add(-3, 'info')];
    const sums = Array.from({ length: 40 }, (_, halves) => halves / 2);
    const accepted = sums.filter((sum) => judged(eventualCounter, ...adds, ...finals(sum)).valid === true);
    assert.deepEqual(accepted, [7, 10, 12, 15]);
  });

  it('should check the bounds of huge sums', () => {
    assert.equal(judged(eventualCounter, ...add(1e12, 'info'), ...finals(1e12 + 1)).valid, false);
    assert.equal(judged(eventualCounter, ...add(1e12, 'info'), ...finals(1e12)).valid, true);
  });
});
