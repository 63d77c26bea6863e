/**
 * Shrinks a failing scenario (the description of a run) on real clusters. Unlike in the simulator (shrink.ts), one run
 * costs seconds, and a failure does not show every time. The stages are:
 *
 * 1. A run in steps (a fault, a wait, a few operations) loses steps (real-steps.ts). If it needs no fault, a short list
 *    of operations may replace it. Any other *recipe*, a scenario whose workload generates the operations, is replaced
 *    by such a list, or else gets shorter and lighter (real-recipe.ts).
 * 2. A scenario that lists its operations loses operations and faults (real-list.ts).
 * 3. This file measures how often the result fails, and goes back to the previous scenario if the result never does.
 *
 * Only failures on fresh clusters count. So the best scenario so far is a true result whenever the user interrupts.
 */
import { defined } from '../../../base/json.ts';
import { countPerformed, hasDoneLess } from '../performed.ts';
import { shrinkList } from './real-list.ts';
import { shrinkRecipe } from './real-recipe.ts';
import { type FailingScenario, type RealOptions, FINAL_MEASUREMENT, RealSession } from './real-session.ts';
import { shrinkSteps } from './real-steps.ts';
import type { Shrunk } from '../shrink.ts';
import { withFaults } from '../simplify/faults.ts';
import type { Trier } from './try-runner.ts';

/** Resolves with the smallest failing scenario that was found within the budget. */
export async function shrinkReal(
  original: FailingScenario,
  trier: Trier,
  options: RealOptions,
): Promise<Shrunk> {
  const session = new RealSession(original, trier, options);
  options.progress?.(session.state);
  if (original.scenario.steps !== undefined) await shrinkSteps(session);
  else if (session.isRecipe) await shrinkRecipe(session);
  if (!session.isRecipe) await shrinkList(session);
  await measureResult(session);
  return buildResult(session);
}

async function measureResult(session: RealSession): Promise<void> {
  // The operations of a recipe vary from run to run, so a recipe always gets the larger number of reruns.
  const { runsWithoutFailure } = FINAL_MEASUREMENT;
  const runs = session.isRecipe ? runsWithoutFailure : FINAL_MEASUREMENT.runs;
  await session.measure({ runs, runsWithoutFailure });
  while (session.wasAcceptedByLuck(runsWithoutFailure)) {
    session.discardBest();
    // The previous scenario has candidates that were never tried.
    session.isUnfinished = true;
    await session.measure(FINAL_MEASUREMENT);
  }
}

function buildResult(session: RealSession): Shrunk {
  const { original, best } = session;
  const finished = !session.isUnfinished;
  // The counts of a recipe vary from run to run, so they prove nothing. But only a lighter recipe is ever accepted.
  const hasShrunk = session.isRecipe
    ? session.acceptedCount > 0
    : hasDoneLess(best, original.scenario, countPerformed(original));
  return {
    ...session.state,
    finished,
    needsEachFault: finished && needsEachFault(session),
    ...(!hasShrunk && { unchanged: true }),
    ...(best.fails.of > 0 && { fails: best.fails }),
    ...defined({ harnessFailure: session.runner.reasonForGivingUp }),
  };
}

/** Whether the best scenario was tried without each of its faults, and did not fail then. */
function needsEachFault(session: RealSession): boolean {
  const { scenario, fails } = session.best;
  // Shrinking may add a delay to widen a race (guess-real.ts). The original run has failed without that fault.
  const originalFamilies = session.original.outcome.families;
  const hasAddedFault =
    originalFamilies !== undefined &&
    scenario.faults.some(({ plan }) => !originalFamilies.includes(plan.family));
  if (hasAddedFault) return false;
  // If the scenario itself does not always fail, a few passes without a fault may be chance.
  const failsReliably = fails.times > 0 && (!session.isRecipe || fails.times === fails.of);
  const passesWithout = (index: number): boolean =>
    session.hasMissed(withFaults(scenario, scenario.faults.toSpliced(index, 1)));
  return failsReliably && [...scenario.faults.keys()].every(passesWithout);
}
