/**
 * Picks the sources of guesses that suit the system and the runtime. A single repetition of a long run can use up the
 * budget, so shrinking jumps to the first guess that fails in the same way. For a lost write, the first guess is just
 * the write, the kill that followed it, and the read that missed it.
 */
import type { Runtime } from '../../../cluster/cluster.ts';
import { RECOVERY } from '../../../history/recovery.ts';
import { hasShortOperationList } from '../../../repro/run/recipe.ts';
import type { Scenario } from '../../../repro/run/scenario.ts';
import { isChaotic } from '../rules.ts';
import { endedAt } from '../simplify/timeline.ts';
import { isLong } from '../size.ts';
import { guessForApplication } from './application.ts';
import { type Clues, EVIDENCE_MARGIN_MS } from './clues.ts';
import { listExcerpts } from './excerpts.ts';
import { guessStepsInGuest } from '../../../steps/shrink/guest-guesses.ts';
import { listShorterRecipes } from './recipes.ts';
import type { Guess } from './schedule.ts';
import { guessFewerSteps } from '../../../steps/shrink/guesses.ts';
import { zoomIn } from './zoom.ts';

export function listGuesses(clues: Clues, runtime: Runtime): Guess[] {
  const inSteps = runtime.isOpaque ? guessStepsInGuest(clues) : guessFewerSteps(clues, runtime);
  const others = isChaotic(runtime) ? guessForCostlyRuns(clues, runtime) : guessForSimulator(clues, runtime);
  const bySameScenario = Map.groupBy([...inSteps, ...others], ({ scenario }) => JSON.stringify(scenario));
  return [...bySameScenario.values()].map(([first]) => first);
}

function guessForSimulator(clues: Clues, runtime: Runtime): Guess[] {
  const requests = guessRequests(clues, runtime).map((scenario) => ({ scenario, rank: 0 }));
  return [...requests, ...zoomIn(clues, listExcerpts(clues, runtime))];
}

/** There is no time to remove operations one by one, so the guesses go from the smallest to the whole run. */
function guessForCostlyRuns(clues: Clues, runtime: Runtime): Guess[] {
  const { scenario, recorded, checker, calls, faults, toMs } = clues;
  if (checker === RECOVERY) return [];
  // Steps attack whichever node leads, but a list of operations names fixed nodes. So a run in steps becomes a list
  // only if no fault came before the violation.
  const isInSteps = scenario.steps !== undefined;
  if (isInSteps && faults.length > 0) return [];
  const endMs = Math.min(recorded.timeLimitMs, Math.ceil(toMs + EVIDENCE_MARGIN_MS));
  let guesses = [...guessRequests(clues, runtime), ...listExcerpts(clues, runtime), endedAt(recorded, endMs)];
  const isRecipe = scenario.operations === undefined;
  if (isRecipe) guesses = guesses.filter(hasShortOperationList);
  if (isRecipe && !isInSteps && calls.length > 0) guesses.push(...listShorterRecipes(clues));
  // Once the scenario is short, its guesses resemble those that have passed already, and get only one try.
  const tries = isLong(scenario) ? 2 : 1;
  return guesses.map((guess) => ({ scenario: guess, rank: 1, tries }));
}

/** Only continued load shows that a system does not recover, so a few listed requests cannot repeat that failure. */
function guessRequests(clues: Clues, runtime: Runtime): Scenario[] {
  const isUseful = clues.kind === 'application' && clues.accesses !== undefined && clues.checker !== RECOVERY;
  return isUseful ? guessForApplication(clues, runtime) : [];
}
