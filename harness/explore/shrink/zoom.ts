/**
 * The guesses for a failure in the simulator. A *guess* is a small scenario around the checker's evidence (clues.ts),
 * which shrinking tries before it removes things one by one. These guesses work for every checker. They zoom in on the
 * evidence in two dimensions: which calls stay (the cited calls, all calls on their keys, or all calls), and how much
 * time stays around them.
 *
 * Each guess comes in two forms. *In place*, it keeps its seed, its times and all earlier faults. Random numbers depend
 * on the simulated moment (simulator/moment-random.ts), so such a run stays close to the failed run, and often fails at
 * the first try. *Moved* to time 0, it is a new run that needs luck. But it is cheap enough for many seeds.
 * zoom-schedule.ts decides the order of the tries.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Evidence } from '../evaluate/evaluate.ts';
import { withListedOperations } from '../evaluate/recorded.ts';
import { type Clues, type RecordedCall, getEndMs, listRecentCalls, readClues } from './clues.ts';
import { SHORT_GAP_MS, cutExcerpt } from './cut-excerpt.ts';
import { guessGenerated } from './guess-generated.ts';
import { pickTimedProblem } from './pick-problem.ts';
import { endedAt, startedAt } from './simplify/timeline.ts';
import { countListed, estimateCost } from './size.ts';

/** The zoom levels: the time that stays before the evidence, and after it if the moment of the damage is unknown. */
const ZOOM_MARGINS_MS = [500, 2000, 8000, 32_000, Infinity];
/** The time that stays after a violation, so that the operations in flight can end. */
const AFTER_VIOLATION_MS = 100;
/** A guess is worth a try if it has at most this share of the run's cost, or of the run's operations and faults. */
const GUESS_SHARE_MAX = 0.7;

export interface ZoomGuesses {
  readonly inPlace: readonly Scenario[];
  readonly moved: readonly Scenario[];
  /** The estimated cost (size.ts) of the failed run from which the guesses come. */
  readonly cost: number;
}

/** Undefined if the failed check names no problem. */
export function guessFromEvidence(
  scenario: Scenario,
  { problems, startedMs, kind, ...run }: Evidence,
): ZoomGuesses | undefined {
  const problem = pickTimedProblem(problems, startedMs);
  return problem && zoomIn(readClues({ ...run, scenario, problem, accesses: [] }, kind));
}

export function zoomIn(clues: Clues): ZoomGuesses {
  const { scenario } = clues;
  const fullRun = withListedOperations(clues);
  const focusCalls = findFocusCalls(clues);
  const zoomed = listZoomLevels(clues, fullRun, focusCalls);
  const isUnderGeneratedLoad = scenario.operations === undefined && scenario.steps === undefined;

  const inPlace = zoomed.map(({ guess }) => guess);
  const moved = [
    ...cutExcerpt(clues, { calls: focusCalls, gapMaxMs: SHORT_GAP_MS }),
    ...cutExcerpt(clues, { calls: listRecentCalls(clues), gapMaxMs: SHORT_GAP_MS }),
    ...zoomed.map(({ guess, startMs }) => startedAt(guess, startMs)),
    ...(isUnderGeneratedLoad ? guessGenerated(clues, cutAtViolation(clues)) : []),
  ];
  // The progress phase at the end of a run takes nodes away, which would be one more fault in the repro.
  const movedWithoutProgress = moved.map((guess) => ({ ...guess, progressLimitMs: 0 }));
  return {
    inPlace: selectWorthwhile(inPlace, fullRun),
    moved: selectWorthwhile(movedWithoutProgress, fullRun),
    cost: estimateCost(fullRun),
  };
}

/**
 * A guess in place for each margin of time and each selection of calls, with the time before which it has no calls.
 * Empty if the problem has no time around which to zoom.
 */
function listZoomLevels(
  clues: Clues,
  fullRun: Scenario,
  focusCalls: readonly RecordedCall[],
): { guess: Scenario; startMs: number }[] {
  const { problem, calls, sameKeyCalls, fromMs } = clues;
  if (problem.window === undefined && calls.length === 0) return [];
  const focusStartMs = Math.min(focusCalls.at(0)?.at ?? fromMs, fullRun.timeLimitMs);
  return ZOOM_MARGINS_MS.flatMap((marginMs) => {
    const startMs = Math.max(0, Math.floor(focusStartMs - marginMs));
    const endMs = Math.min(fullRun.timeLimitMs, Math.ceil(findEndMs(clues, focusCalls, marginMs)));
    const shortened = endedAt(fullRun, endMs);
    return [focusCalls, sameKeyCalls, calls].map((selection) => {
      const keptCalls = selection.filter(({ at }) => at >= startMs && at < endMs);
      return { guess: { ...shortened, operations: keptCalls.map(({ operation }) => operation) }, startMs };
    });
  });
}

/**
 * The calls on which to zoom in: the calls that the problem cites. A problem in the nodes' logs cites none, so the
 * calls that were in flight when it began stand in.
 */
function findFocusCalls({ citedCalls, calls, fromMs }: Clues): readonly RecordedCall[] {
  return citedCalls.length > 0
    ? citedCalls
    : calls.filter((call) => call.at <= fromMs && getEndMs(call) >= fromMs);
}

/** The guesses that are clearly smaller than the full run, each once. */
function selectWorthwhile(guesses: readonly Scenario[], fullRun: Scenario): Scenario[] {
  const isCheap = (guess: Scenario): boolean =>
    estimateCost(guess) <= GUESS_SHARE_MAX * estimateCost(fullRun);
  const listsLittle = (guess: Scenario): boolean =>
    guess.operations !== undefined && countListed(guess) <= GUESS_SHARE_MAX * countListed(fullRun);
  const small = guesses.filter((guess) => isCheap(guess) || listsLittle(guess));
  return small.filter(
    (guess, index) => small.findIndex((earlier) => isDeepStrictEqual(earlier, guess)) === index,
  );
}

/** The scenario until just after its violation. It nearly always fails, so it is the guess of last resort. */
export function cutAtViolation({ scenario, toMs }: Clues): Scenario {
  return endedAt(scenario, Math.min(scenario.timeLimitMs, Math.ceil(toMs + AFTER_VIOLATION_MS)));
}

/**
 * When a guess ends: just after the violation, if the evidence has its time. A final read, after the time limit, only
 * shows damage that was done at some time after the other cited calls. The guess then ends `marginMs` after them.
 */
function findEndMs(
  { recorded, problem, toMs }: Clues,
  focusCalls: readonly RecordedCall[],
  marginMs: number,
): number {
  // The culprit is the operation that went wrong. A problem that cites no operations has its time from the logs.
  const hasViolationTime = problem.culprit !== undefined || problem.operations === undefined;
  if (hasViolationTime && toMs < recorded.timeLimitMs) return toMs + AFTER_VIOLATION_MS;
  const lastCall = focusCalls.at(-1);
  return (lastCall === undefined ? toMs : getEndMs(lastCall)) + marginMs;
}
