/**
 * The stage of shrinking on real clusters (real.ts) for a *recipe*: a scenario that lets the workload generate its
 * operations (run/repro/recipe.ts). A short list of operations is the better repro, but some failures need load.
 *
 * Each run that fails suggests *guesses* (guesses.ts): short lists of operations, and shorter recipes. This stage
 * tries the lists first. As long as no list fails, it makes the recipe smaller, and tries the lists of the new run.
 * A *miss* is a run that does not show the failure.
 */
import { applyPass, toOffers } from './real-pass.ts';
import { type RealSession, type Threshold, EARLY_MEASUREMENT, INITIAL_TRIES } from './real-session.ts';
import { fewerFamilies, fewerFaults } from '../simplify/faults.ts';
import { listLighterLoads, shorterLoad } from '../simplify/load.ts';
import type { Pass } from '../simplify/pass.ts';
import { fewerPhases } from '../simplify/phases.ts';

const FAILS_SOON: Threshold = { failures: 1, misses: INITIAL_TRIES };
/** For less load, which makes a race rarer. One lucky failure must not replace a recipe that fails reliably. */
const ALWAYS_FAILS: Threshold = { failures: 3, misses: 1 };
/** A recipe gets less load only if at least this share of its reruns has failed. */
const RELIABLE_FAILURE_RATE = 0.5;

/** The share of the budget for the lists of operations that the original recipe, and each later recipe, suggests. */
const LISTS_BUDGET_SHARE = { original: 0.25, later: 0.1 };
/** A cluster can take ten seconds to start. So the original's lists get at least `ms`, up to a share of the budget. */
const ORIGINAL_LISTS_MIN = { ms: 60_000, budgetShare: 0.5 };

/** Ends when a list of operations has replaced the recipe, or when no smaller recipe fails. */
export async function shrinkRecipe(session: RealSession): Promise<void> {
  await tryFirstLists(session);
  while (session.isRecipe) {
    const acceptedBefore = session.acceptedCount;
    await reduceFaultsAndTime(session);
    await tryGuessedLists(session, LISTS_BUDGET_SHARE.later);
    const isReplacedByList = session.best.scenario.operations !== undefined;
    if (isReplacedByList) return;

    await session.measureEarly(EARLY_MEASUREMENT);
    const wasLucky = session.wasAcceptedByLuck(EARLY_MEASUREMENT.runsWithoutFailure);
    if (wasLucky) session.discardBest();
    const { fails } = session.best;
    if (fails.times >= RELIABLE_FAILURE_RATE * fails.of) await reduceLoad(session);

    const hasChanged = wasLucky || session.acceptedCount > acceptedBefore;
    if (!hasChanged) return;
  }
}

/** The first attempt to replace a recipe by a list of operations. It gets more time than later attempts. */
export function tryFirstLists(session: RealSession): Promise<void> {
  const leastShare = Math.min(ORIGINAL_LISTS_MIN.budgetShare, ORIGINAL_LISTS_MIN.ms / session.budgetMs);
  return tryGuessedLists(session, Math.max(leastShare, LISTS_BUDGET_SHARE.original));
}

async function reduceFaultsAndTime(session: RealSession): Promise<void> {
  // `applyPass` skips the guesses that are lists.
  const guessedRecipes: Pass = () => toOffers(session.best.guesses);
  for (const pass of [guessedRecipes, fewerFamilies, fewerFaults]) await applyPass(session, pass, FAILS_SOON);
}

async function reduceLoad(session: RealSession): Promise<void> {
  const lighterLoad: Pass = (best) => {
    const operationsPerSecond = (1000 * session.best.outcome.operations) / best.timeLimitMs;
    return toOffers(listLighterLoads(best, operationsPerSecond));
  };
  for (const pass of [shorterLoad, lighterLoad, fewerPhases]) await applyPass(session, pass, ALWAYS_FAILS);
}

/** Replaces the recipe by the first of its guessed lists that fails twice, if any does within this time. */
async function tryGuessedLists(session: RealSession, budgetShare: number): Promise<void> {
  const untilMs = session.now() + budgetShare * session.budgetMs;
  const lists = session.best.guesses.filter(({ operations }) => operations !== undefined);
  // Every list gets its first try before any list gets its second.
  for (let misses = 1; misses <= INITIAL_TRIES; misses++) {
    for (const list of lists) {
      if (session.isUnfinished || session.now() > untilMs) return;
      if (!(await session.acceptIfFailing(list, { failures: 1, misses }))) continue;
      // This measurement ends at its first failure. A list that does not fail again has won a race by luck.
      await session.measureEarly({ ...EARLY_MEASUREMENT, runs: 1 });
      if (!session.wasAcceptedByLuck(EARLY_MEASUREMENT.runs)) return;
      session.discardBest();
    }
  }
}
