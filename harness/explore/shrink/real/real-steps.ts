/**
 * The stage of shrinking on real clusters (real.ts) for a run in *steps*. A step is a fault, a wait until some node
 * serves, and a few operations. Such a scenario loses steps, and keeps its load. Each run that fails suggests versions
 * with fewer steps (steps.ts), and this file decides in which order and how often they are tried. A run that has failed
 * before any fault also suggests lists of operations, which are tried last.
 */
import type { Scenario } from '../../../run/repro/scenario.ts';
import { tryFirstLists } from './real-recipe.ts';
import type { RealSession } from './real-session.ts';

const TRIES_PER_CANDIDATE = 3;
/**
 * A try costs its number of faults, but at least `least`, for the start of the cluster. A candidate without faults
 * seldom fails, so it is given a high cost to make it wait.
 */
const TRY_COST = { least: 4, withoutFaults: 12 };

interface StepTry {
  readonly scenario: Scenario;
  /** Counts the tries of this scenario, from 1. */
  readonly tryNumber: number;
}

export async function shrinkSteps(session: RealSession): Promise<void> {
  const stepGuesses = session.best.guesses.filter(({ operations }) => operations === undefined);
  // The first guess has just the steps that the failed run took. It has failed already, and needs no try.
  const [asItRan = session.best.scenario, ...candidates] = stepGuesses;
  session.restateBest(asItRan);
  for (const { scenario, tryNumber } of orderTries(candidates)) {
    if (session.isUnfinished) return;
    // The session counts the candidate's earlier misses, so this threshold allows exactly one more.
    const threshold = { failures: 1, misses: tryNumber };
    if (await session.acceptIfFailing(scenario, threshold)) return shrinkSteps(session);
  }
  await tryFirstLists(session);
}

/**
 * Every try of every candidate, in order. Small candidates are cheap, but a failure often needs luck, and more steps
 * give it more chances. So each size gets an equal share of the effort, and the candidates of one size take turns.
 */
function orderTries(candidates: readonly Scenario[]): StepTry[] {
  const bySize = Map.groupBy(candidates, ({ faults }) => faults.length);
  const tries = [...bySize].flatMap(([faultCount, sameSize]) => {
    const cost = faultCount === 0 ? TRY_COST.withoutFaults : Math.max(faultCount, TRY_COST.least);
    return Array.from({ length: TRIES_PER_CANDIDATE * sameSize.length }, (_, index) => ({
      scenario: sameSize[index % sameSize.length],
      tryNumber: 1 + Math.floor(index / sameSize.length),
      effortSoFar: (index + 1) * cost,
    }));
  });
  return tries.sort((a, b) => a.effortSoFar - b.effortSoFar);
}
