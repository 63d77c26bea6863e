/**
 * Repros of failures on real clusters, whose timing differs in every run. Some races need load, and a list of thousands
 * of operations repeats them no better than a recipe does. Such a repro fails only in some runs, so this file also
 * computes how often it must be repeated.
 */
import type { History } from '../../history/operation.ts';
import type { Recipe } from '../../store/reporter.ts';
import type { MeasuredFailureRate } from './repro.ts';
import type { Scenario } from './scenario.ts';
import { toRealReplay } from './recorded-scenario.ts';

/** A run with more operations than this is stored as a recipe. */
export const LISTED_OPERATIONS_MAX = 1000;
/** The accepted chance that all repetitions of a repro pass although its bug is still there. */
const ACCEPTED_MISS_CHANCE = 0.05;
/** Real runs are slow, so a very rare failure gets only this many repetitions, at a higher chance of a miss. */
const REPEATS_MAX = 30;
const MS_PER_TENTH_SECOND = 100;

export function hasShortOperationList({ operations }: Scenario): boolean {
  return operations !== undefined && operations.length <= LISTED_OPERATIONS_MAX;
}

/** Returns the scenario to store as the repro of a real run: a list of its operations if they are few, or a recipe. */
export function asListOrRecipe(scenario: Scenario, history: History): Scenario {
  const replay = toRealReplay(scenario, history);
  // A scenario that came with a list, or whose steps choose the operations, has no plain generator to fall back on.
  const canBeRecipe = scenario.operations === undefined && scenario.steps === undefined;
  return canBeRecipe && !hasShortOperationList(replay) ? scenario : replay;
}

/** Returns the numbers by which reports describe a recipe. Undefined if the scenario lists its operations. */
export function summarizeRecipe(scenario: Scenario): Recipe | undefined {
  const { operations, workload, concurrency: clients, rate = null, timeLimitMs, faults } = scenario;
  if (operations !== undefined) return undefined;
  return {
    workload,
    clients,
    rate,
    seconds: Math.round(timeLimitMs / MS_PER_TENTH_SECOND) / 10,
    faults: faults.length,
    ...(scenario.steps && { isInSteps: true }),
  };
}

/**
 * Returns how many runs it takes until the chance that all of them pass is at most `missChance`. For example, a repro
 * that failed in 3 of 10 runs needs 8 runs for a `missChance` of 0.05.
 */
export function countRunsToFail(
  { times: failures, of: runs }: MeasuredFailureRate,
  missChance: number,
): number {
  // The extra half failure in one extra run keeps a few measured runs from counting as "always" or "never".
  const failureChance = (failures + 0.5) / (runs + 1);
  return Math.ceil(Math.log(missChance) / Math.log(1 - failureChance));
}

/** Returns how often a repro must pass before its bug counts as fixed. `failureRate` is undefined if not measured. */
export function countRepeats(failureRate: MeasuredFailureRate | undefined, repeatsMin: number): number {
  if (failureRate === undefined) return repeatsMin;
  return Math.max(repeatsMin, Math.min(REPEATS_MAX, countRunsToFail(failureRate, ACCEPTED_MISS_CHANCE)));
}
