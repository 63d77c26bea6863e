/**
 * The guesses that need runs which repeat exactly. They work for every checker, and zoom in on the evidence in two
 * dimensions: which calls stay (the cited calls, all calls on their keys, or all calls), and how much time stays around
 * them.
 *
 * Each guess comes in two forms. *In place*, it keeps its seed, its times and all earlier faults. Random numbers depend
 * on the simulated moment (simulator/moment-random.ts), so such a run stays close to the failed run, and often fails at
 * its only try. *Moved* to time 0, it is a new run that fails only by chance, but is cheap enough for many seeds.
 */
import type { Scenario } from '../../../repro/run/scenario.ts';
import { withListedOperations } from '../../evaluate/recorded.ts';
import { endedAt, startedAt } from '../simplify/timeline.ts';
import { countListed, estimateCost } from '../size.ts';
import { type Clues, getEndMs } from './clues.ts';
import { listThinnerRecipes } from './recipes.ts';
import type { Guess } from './schedule.ts';

/** The zoom levels: the time that stays before the evidence, and after it if the moment of the damage is unknown. */
const ZOOM_MARGINS_MS = [500, 2000, 8000, 32_000, Infinity];
/** The time that stays after a violation, so that the operations in flight can end. */
const AFTER_VIOLATION_MS = 100;
/** A guess is worth a try if it has at most this share of the run's cost, or of the run's operations and faults. */
const GUESS_SHARE_MAX = 0.7;
/** One try of a guess in place fails about as often as `advantage` tries of a moved guess. */
const IN_PLACE = { tries: 1, advantage: 10 };
const MOVED = { tries: Infinity, advantage: 1 };

export function zoomIn(clues: Clues, excerpts: readonly Scenario[]): Guess[] {
  const { scenario, toMs } = clues;
  const fullRun = withListedOperations(clues);
  const zoomed = listZoomLevels(clues, fullRun);
  const untilViolation = endedAt(
    scenario,
    Math.min(scenario.timeLimitMs, Math.ceil(toMs + AFTER_VIOLATION_MS)),
  );
  const isUnderGeneratedLoad = scenario.operations === undefined && scenario.steps === undefined;
  const moved = [
    ...excerpts,
    ...zoomed.map(({ guess, startMs }) => startedAt(guess, startMs)),
    ...(isUnderGeneratedLoad ? listThinnerRecipes(clues, untilViolation) : []),
  ];

  const keepIfSmall = (guess: Scenario, { tries, advantage }: typeof IN_PLACE): Guess[] => {
    const cost = estimateCost(guess) / estimateCost(fullRun);
    const listsLittle =
      guess.operations !== undefined && countListed(guess) <= GUESS_SHARE_MAX * countListed(fullRun);
    if (cost <= GUESS_SHARE_MAX || listsLittle)
      return [{ scenario: guess, tries, cost, rank: cost / advantage }];
    return [];
  };
  return [
    ...zoomed.flatMap(({ guess }) => keepIfSmall(guess, IN_PLACE)),
    // The progress phase at the end of a run takes nodes away, which would be one more fault in the repro.
    ...moved.flatMap((guess) => keepIfSmall({ ...guess, progressLimitMs: 0 }, MOVED)),
    // The run until its violation nearly always fails, so it is the last resort.
    ...(scenario.steps === undefined ? [{ scenario: untilViolation, rank: Infinity }] : []),
  ];
}

/** A guess in place for each margin and each selection of calls, with the time before which it has no calls. */
function listZoomLevels(clues: Clues, fullRun: Scenario): { guess: Scenario; startMs: number }[] {
  const { hasTime, calls, focusCalls, sameKeyCalls, fromMs } = clues;
  if (!hasTime) return [];
  const focusStartMs = Math.min(focusCalls.at(0)?.at ?? fromMs, fullRun.timeLimitMs);
  return ZOOM_MARGINS_MS.flatMap((marginMs) => {
    const startMs = Math.max(0, Math.floor(focusStartMs - marginMs));
    const endMs = Math.min(fullRun.timeLimitMs, Math.ceil(findEndMs(clues, marginMs)));
    const shortened = endedAt(fullRun, endMs);
    return [focusCalls, sameKeyCalls, calls].map((selection) => {
      const keptCalls = selection.filter(({ at }) => at >= startMs && at < endMs);
      return { guess: { ...shortened, operations: keptCalls.map(({ operation }) => operation) }, startMs };
    });
  });
}

/**
 * When a guess ends: just after the violation, if the evidence has its time. A final read, after the time limit, only
 * shows damage that was done at some time after the other cited calls. The guess then ends `marginMs` after them.
 */
function findEndMs({ recorded, problem, focusCalls, toMs }: Clues, marginMs: number): number {
  // The culprit is the operation that went wrong. A problem that cites no operations has its time from the logs.
  const hasViolationTime = problem.culprit !== undefined || problem.operations === undefined;
  if (hasViolationTime && toMs < recorded.timeLimitMs) return toMs + AFTER_VIOLATION_MS;
  const lastCall = focusCalls.at(-1);
  return (lastCall === undefined ? toMs : getEndMs(lastCall)) + marginMs;
}
