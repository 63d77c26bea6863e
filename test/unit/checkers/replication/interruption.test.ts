/**
 * The longest interruption of a key: which times count, and which do not.
 */
import assert from 'node:assert/strict';
import { interruption } from '../../../../checkers/index.ts';
import type { Verdict } from '../../../../harness/history/checker.ts';
import type { Operation, OperationType } from '../../../../harness/history/operation.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { NANOS_PER_MS } from '../../../../harness/base/time.ts';

/** Milliseconds, process, type, key, and optionally the error. */
type Moment = readonly [ms: number, process: number, type: OperationType, key: string, error?: string];

/** Checks a history in which the keys x and y were served before. */
function check(...moments: readonly Moment[]): Verdict {
  const before = ['x', 'y'].flatMap((key): Moment[] => [
    [-5000, 9, 'invoke', key],
    [-5000, 9, 'ok', key],
  ]);
  return checkAll(...before, ...moments);
}

function checkAll(...moments: readonly Moment[]): Verdict {
  const history = moments.map(([ms, process, type, key, error], index): Operation => {
    const why = error === undefined ? {} : { error };
    return { index, time: ms * NANOS_PER_MS, process, type, f: 'read', value: null, key, ...why };
  });
  return interruption.check(history, { logs: {}, timeoutMs: 1000 }) as Verdict;
}

/** The key, the moment and the length. */
const longest = (...moments: readonly Moment[]): Json[] => {
  const { key = null, atMs = null, lengthMs = null } = check(...moments).details ?? {};
  return [key, atMs, lengthMs];
};

describe('interruption', () => {
  it('should name the key that clients asked for longest without an answer, and never fail', () => {
    const verdict = check(
      [0, 0, 'invoke', 'x'],
      [10, 0, 'ok', 'x'],
      [20, 1, 'invoke', 'y'],
      [70, 1, 'ok', 'y'],
    );
    assert.equal(verdict.valid, true);
    assert.deepEqual(verdict.details, { key: 'y', atMs: 20, lengthMs: 50, neverServed: [] });
    assert.match(verdict.summary, /was 50 ms: clients asked for key "y" from 0\.02 s on/);
  });

  it('should count from the last answer to any client, even if one client waited longer', () => {
    const slow: Moment = [0, 0, 'invoke', 'x'];
    const others: Moment[] = [
      [40, 1, 'invoke', 'x'],
      [45, 1, 'ok', 'x'],
    ];
    const end: Moment = [100, 0, 'ok', 'x'];
    assert.deepEqual(longest(slow, ...others, end), ['x', 45, 55]);
    assert.deepEqual(longest(slow, end), ['x', 0, 100]);
  });

  it('should not count time in which no client asked', () => {
    const first: Moment[] = [
      [0, 0, 'invoke', 'x'],
      [5, 0, 'ok', 'x'],
    ];
    assert.deepEqual(longest(...first, [5000, 0, 'invoke', 'x'], [5010, 0, 'ok', 'x']), ['x', 5000, 10]);
  });

  it('should continue through refusals while clients ask again soon', () => {
    const refused: Moment[] = [
      [0, 0, 'invoke', 'x'],
      [5, 0, 'fail', 'x', 'moved'],
    ];
    assert.deepEqual(longest(...refused, [50, 0, 'invoke', 'x'], [60, 0, 'ok', 'x']), ['x', 0, 60]);
    assert.deepEqual(longest(...refused, [900, 0, 'invoke', 'x'], [910, 0, 'ok', 'x']), ['x', 900, 10]);
  });

  it('should count a failure that the state of the key explains as an answer', () => {
    const story = (error: string): Json =>
      longest([0, 0, 'invoke', 'x'], [5, 0, 'fail', 'x', error], [6, 0, 'invoke', 'x'], [10, 0, 'ok', 'x']);
    assert.deepEqual(story('cas-mismatch'), ['x', 0, 5]);
    assert.deepEqual(story('moved'), ['x', 0, 10]);
  });

  it('should not count time before the first answer, and name keys without one', () => {
    const start: Moment[] = [
      [0, 0, 'invoke', 'x'],
      [400, 0, 'ok', 'x'],
      [500, 0, 'invoke', 'x'],
      [520, 0, 'ok', 'x'],
    ];
    assert.deepEqual(checkAll(...start).details, { key: 'x', atMs: 500, lengthMs: 20, neverServed: [] });
    const verdict = checkAll([0, 0, 'invoke', 'y'], [400, 0, 'fail', 'y', 'down']);
    assert.deepEqual([verdict.valid, verdict.details], [true, { neverServed: ['y'] }]);
    assert.equal(verdict.summary, 'No key was interrupted. 1 keys never got a response.');
  });
});
