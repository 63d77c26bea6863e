/** Runs without a verdict: each reason is listed once, with its first seeds and the parts that were never tested. */
import assert from 'node:assert/strict';
import { OUT_OF_MEMORY } from '../../../../harness/base/threads/memory.ts';
import type { Outcome } from '../../../../harness/explore/evaluate/evaluate.ts';
import type { Scenario } from '../../../../harness/repro/run/scenario.ts';
import {
  type UnknownRunSummary,
  UnknownRunTally,
  hasEnoughVerdicts,
} from '../../../../harness/explore/unknown-runs.ts';
import { madeUp, outcomeOf } from './scenarios.ts';

const SCENARIO = madeUp('1');
const RIGHT = outcomeOf(SCENARIO, undefined);
const WRONG = outcomeOf(SCENARIO, 'linearizable');
const unknown = (reason: string): Outcome => ({ ...RIGHT, valid: 'unknown', unknown: reason });

/** The state after runs with these seeds and outcomes. */
function after(
  runs: readonly (readonly [seed: number, outcome: Outcome])[],
  more: Partial<Scenario> = {},
): UnknownRunSummary {
  const unjudged = new UnknownRunTally();
  for (const [seed, outcome] of runs) unjudged.add({ ...SCENARIO, ...more, seed: `${seed}` }, outcome);
  return unjudged.state;
}

const times = (count: number, outcome: Outcome): (readonly [number, Outcome])[] =>
  Array.from({ length: count }, (_, index) => [index, outcome] as const);

describe('runs without a verdict', () => {
  it('should be counted apart from those with one', () => {
    const { runs, reasons } = after([[1, RIGHT], [2, unknown('out of time')], [3, WRONG]]); // prettier-ignore
    assert.equal(runs, 1);
    assert.deepEqual(reasons, [{ reason: 'out of time', runs: 1, seeds: ['2'] }]);
  });

  it('should leave a search without a pass if a single check ran out of memory', () => {
    assert.equal(hasEnoughVerdicts(100, after([[1, unknown('nothing succeeded')]])), true);
    assert.equal(hasEnoughVerdicts(100, after([[1, unknown(OUT_OF_MEMORY)]])), false);
  });

  it('should be counted by reason', () => {
    const thin = { ...unknown('nothing succeeded'), thin: true };
    const failed = { ...unknown('no room'), harnessFailed: true };
    const state = after([[1, thin], [2, thin], [3, failed], [4, unknown('out of time')]]); // prettier-ignore
    assert.deepEqual([state.runs, state.thin, state.harnessFailures], [4, 2, 1]);
  });

  it('should list each reason once, the most frequent first, whatever numbers and lists it contains', () => {
    const { reasons } = after([
      [1, unknown('no append succeeded')],
      [2, unknown('a fault at 6.8 s on n1>n2, n2>n1 was not seen')],
      [3, unknown('a fault at 727 ms on n3>n1 was not seen')],
    ]);
    assert.deepEqual(reasons, [
      { reason: 'a fault at 6.8 s on n1>n2, n2>n1 was not seen', runs: 2, seeds: ['2', '3'] },
      { reason: 'no append succeeded', runs: 1, seeds: ['1'] },
    ]);
  });

  it('should be described in the same words in whatever order they end', () => {
    const runs = [30, 4, 5, 100, 6, 7, 2].map((seed) => [seed, unknown(`${seed} of 200 lost`)] as const);
    const expected = [{ reason: '2 of 200 lost', runs: 7, seeds: ['2', '4', '5', '6', '7'] }];
    assert.deepEqual(after(runs).reasons, expected);
    assert.deepEqual(after(runs.toReversed()).reasons, expected);
  });

  it('should show what was never tested because of them: a workload, and fault families', () => {
    const parts = ['the workload register', 'faults of type partition', 'faults of type kill'];
    const { untested } = after(times(10, unknown('out of time')));
    assert.deepEqual(untested.map(({ part }) => part).sort(), parts.sort());
    for (const { runs, seeds } of untested) assert.deepEqual([runs, seeds], [10, ['0', '1', '2', '3', '4']]);
    assert.deepEqual(after([...times(10, unknown('out of time')), [11, WRONG]]).untested, []);
    const alone = after(times(10, unknown('out of time')), { faults: [] }).untested;
    assert.deepEqual(
      alone.map(({ part }) => part),
      ['the workload register'],
    );
  });

  it('should hide nothing if there were few runs', () => {
    assert.deepEqual(after(times(9, unknown('out of time'))).untested, []);
  });
});
