/**
 * A recipe is a repro for real clusters that lists no operations: its workload generates them. Some races need load,
 * and a list of thousands of operations repeats them no better, because their timing differs in every run.
 */
import type { History } from '../../history/operation.ts';
import type { Recipe } from '../../store/reporter.ts';
import type { Share } from './repro.ts';
import { type Scenario, asItRan } from './scenario.ts';

/** The longest list of operations that replaces a recipe. */
export const LISTED_MAX = 1000;
/** The accepted chance that all repetitions miss a bug, and the most repetitions. */
const REPEATS = { miss: 0.05, most: 30 };

export function isShortList({ operations }: Scenario): boolean {
  return operations !== undefined && operations.length <= LISTED_MAX;
}

/** The repro of a real run: its operations if they are few, or if it had no generator. */
export function asListOrRecipe(scenario: Scenario, history: History): Scenario {
  const listed = asItRan(scenario, history);
  return isShortList(listed) || (scenario.operations ?? scenario.steps) !== undefined ? listed : scenario;
}

/** Undefined if the scenario lists its operations. */
export function summarizeRecipe(scenario: Scenario): Recipe | undefined {
  const { operations, workload, concurrency: clients, rate = null, timeLimitMs, faults } = scenario;
  if (operations !== undefined) return undefined;
  return {
    workload,
    clients,
    rate,
    seconds: Math.round(timeLimitMs / 100) / 10,
    faults: faults.length,
    ...(scenario.steps && { isInSteps: true }),
  };
}

/** The runs that all miss a failure only by this chance. A few measured runs never count as always, or as never. */
export function countRunsToFail({ times, of }: Share, miss: number): number {
  return Math.ceil(Math.log(miss) / Math.log(1 - (times + 0.5) / (of + 1)));
}

/** How often a repro must pass before its bug counts as fixed. */
export function countRepeats(fails: Share | undefined, least: number): number {
  if (fails === undefined) return least;
  return Math.max(least, Math.min(REPEATS.most, countRunsToFail(fails, REPEATS.miss)));
}
