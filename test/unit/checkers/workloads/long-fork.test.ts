/** Reads that disagree on the order of the writes. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { longFork } from '../../../../checkers/index.ts';
import type { Call } from '../../../../harness/history/operation.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { alone, type Entry } from '../histories.ts';
import { anyHistory, compare, getting, judged, resultOf, succeeded } from './any-history.ts';

type Shown = Readonly<Record<string, Json>>;

const write = (key: string, value: Json = 1): Entry[] => alone(0, 'write', [['w', key, value]]);
const operationsOn = (shown: Shown): Json => Object.entries(shown).map(([key, value]) => ['r', key, value]);
const read = (shown: Shown): Entry[] => alone(1, 'read', operationsOn(shown));
const valid = (...entries: readonly Entry[]): unknown => judged(longFork(), ...entries).valid;

describe('long-fork', () => {
  it('should reject two reads that disagree, and name them', () => {
    const writes = [...write('x'), ...write('y')];
    const { problems, ...forked } = judged(
      longFork(),
      ...writes,
      ...read({ x: 1, y: null }),
      ...read({ x: null, y: 1 }),
    );
    assert.equal(forked.valid, false);
    assert.deepEqual(
      problems.map(({ operations }) => operations),
      [[4, 5, 6, 7]],
    );
    assert.equal(
      valid(...writes, ...read({ x: 1, y: null }), ...read({ x: 1, y: 1 }), ...read({ x: null, y: null })),
      true,
    );
  });

  it('should find a fork that only three reads show together', () => {
    const reads = [
      { x: 1, y: null },
      { y: 1, z: null },
      { z: 1, x: null },
    ].map(read);
    assert.deepEqual([valid(...reads.flat()), valid(...reads.slice(1).flat())], [false, true]);
  });

  it('should reject a value that was not written, if writes are recorded', () => {
    assert.deepEqual(
      [1, 2].map((value) => valid(...write('x', 1), ...read({ x: value, y: null }))),
      [true, false],
    );
  });

  it('should be unknown without reads, or if they are not about whole groups', () => {
    const entries = [...write('x'), ...read({ x: 1, y: null })];
    assert.equal(valid(...write('x')), 'unknown');
    assert.deepEqual(
      [2, 3].map((group) => judged(longFork({ group }), ...entries).valid),
      [true, 'unknown'],
    );
    assert.throws(() => valid(...alone(0, 'read', null, 3)), {
      name: 'UsageError',
      message: /operation 1: .*micro-operations/,
    });
  });

  it('should agree with a comparison of all pairs of reads on the same keys', async () => {
    const value = fc.constantFrom(null, 1);
    const shown = fc.record({ x: value, y: value, z: value }).map(operationsOn);
    const shows = (call: Call): boolean[] =>
      (resultOf(call) as Json[][]).map((operation) => operation[2] !== null);
    await compare(anyHistory(getting('read', shown)), longFork(), (calls) => {
      const reads = succeeded(calls, 'read').map(shows);
      const isWithin = (one: boolean[], other: boolean[]): boolean =>
        one.every((is, key) => !is || other[key] === true);
      if (reads.length === 0) return 'unknown';
      return reads.every((one) => reads.every((other) => isWithin(one, other) || isWithin(other, one)));
    });
  });
});
