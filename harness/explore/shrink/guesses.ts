/**
 * Where shrinking begins. A single repetition of a long run can use up the budget, so shrinking starts from the first
 * *guess* that fails in the same way. A guess is a small scenario built around the checker's evidence (clues.ts). For a
 * lost write, the first guess is just the write, the kill that followed it, and the read that missed it.
 *
 * This file picks the sources of guesses that suit the system and the runtime. The guesses go from small and unlikely
 * to large and safe.
 */
import type { Runtime } from '../../cluster/cluster.ts';
import { RECOVERY } from '../../history/recovery.ts';
import type { Kind } from '../../run/kind.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type FailedRun, readClues } from './clues.ts';
import { guessForApplication } from './guess-application.ts';
import { guessForRealCluster } from './guess-real.ts';
import { listRealStepTries } from './steps.ts';
import { scheduleTries } from './zoom-schedule.ts';
import { cutAtViolation, zoomIn } from './zoom.ts';

/** The guesses of zoom.ts may together cost as much as this many repetitions of the run. */
const ZOOM_REPETITIONS = 4;

/** The guesses for a failed run on this runtime, each once, in the order in which to try them. */
export function listGuesses(run: FailedRun, kind: Kind['name'], runtime: Runtime): Scenario[] {
  const clues = readClues(run, kind);
  // Only continued load shows that a system does not recover, so a few listed calls cannot repeat that failure.
  const needsLoad = run.checker === RECOVERY;
  if (run.scenario.steps !== undefined && !runtime.simulates) {
    // Steps attack whichever node leads, but a list names its nodes. So lists are guessed only if no fault came first.
    const unstepped = needsLoad || clues.faults.length > 0 ? [] : guessForRealCluster(clues, runtime);
    return [...listRealStepTries(clues), ...unstepped.filter(({ operations }) => operations !== undefined)];
  }
  const guesses = kind === 'application' && !needsLoad ? guessForApplication(clues, runtime) : [];
  if (runtime.simulates)
    guesses.push(...scheduleTries(zoomIn(clues), ZOOM_REPETITIONS), cutAtViolation(clues));
  else if (!needsLoad) guesses.push(...guessForRealCluster(clues, runtime));
  return [...new Map(guesses.map((guess) => [JSON.stringify(guess), guess])).values()];
}
