/**
 * The guesses for a failure in the simulator. A *guess* is a small scenario around the checker's evidence (clues.ts),
 * which shrinking tries before it removes things one by one. These guesses work for every checker. They zoom in on the
 * evidence in two dimensions: which calls stay (the cited calls, all calls on their keys, or all calls), and how much
 * time stays around them.
 *
 * Each guess comes in two forms. *In place*, it keeps its seed, its times and all earlier faults. Random numbers depend
 * on the simulated moment (simulator/moment-random.ts), so such a run stays close to the failed run, and often fails at
 * the first try. *Moved* to time 0, it is a new run that needs luck. But it is cheap enough for many seeds.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Evidence } from '../evaluate/evaluate.ts';
import { withListedOperations, withActualFaultTimes } from '../evaluate/recorded.ts';
import { SHORT_GAP_MS, cutExcerpt } from './cut-excerpt.ts';
import {
  type Clues,
  type RecordedCall,
  getEndMs,
  listRecentCalls,
  pickTimedProblem,
  readClues,
} from './clues.ts';
import { withFaults } from './simplify/faults.ts';
import { endedAt, startedAt } from './simplify/times.ts';
import { countListed, estimateCost } from './size.ts';

/** The zoom levels: the time that stays before the evidence, and after it if the moment of the damage is unknown. */
const ZOOM_MARGINS_MS = [500, 2000, 8000, 32_000, Infinity];
/** The time that stays after a violation, so that the operations in flight can end. */
const AFTER_VIOLATION_MS = 100;
/** A guess with generated operations begins this long before the evidence. */
const GENERATED_MARGIN_MS = 2500;
/** The lengths of further generated guesses for a server, whose elections and timeouts may take seconds. */
const SERVER_LENGTHS_MS = [4000, 8000, 16_000];
/** The number of operations in a generated guess: a share of the failed run's operations, within limits. */
const GENERATED_OPERATIONS = { share: 0.05, least: 50, most: 300 };
/** A guess is worth a try if it has at most this share of the run's cost, or of the run's operations and faults. */
const GUESS_SHARE_MAX = 0.7;
/** One try of a guess in place fails about as often as this many tries of a moved guess. */
const IN_PLACE_ADVANTAGE = 10;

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
  const { scenario, history, problem, calls, sameKeyCalls, fromMs } = clues;
  const listed = withListedOperations(clues);
  const fullRun = withActualFaultTimes({ scenario: listed, history }) ?? listed;
  const focusCalls = findFocusCalls(clues);
  const focusStartMs = Math.min(focusCalls.at(0)?.at ?? fromMs, fullRun.timeLimitMs);

  const inPlace: Scenario[] = [];
  const moved = [
    ...cutExcerpt(clues, { calls: focusCalls, gapMaxMs: SHORT_GAP_MS }),
    ...cutExcerpt(clues, { calls: listRecentCalls(clues), gapMaxMs: SHORT_GAP_MS }),
  ];
  const problemHasTime = problem.window !== undefined || calls.length > 0;
  for (const marginMs of problemHasTime ? ZOOM_MARGINS_MS : []) {
    const startMs = Math.max(0, Math.floor(focusStartMs - marginMs));
    const endMs = Math.min(fullRun.timeLimitMs, Math.ceil(findEndMs(clues, focusCalls, marginMs)));
    const shortened = endedAt(fullRun, endMs);
    for (const selection of [focusCalls, sameKeyCalls, calls]) {
      const keptCalls = selection.filter(({ at }) => at >= startMs && at < endMs);
      const guess = { ...shortened, operations: keptCalls.map(({ operation }) => operation) };
      inPlace.push(guess);
      moved.push(startedAt(guess, startMs));
    }
  }
  if (scenario.operations === undefined && scenario.steps === undefined) moved.push(...guessGenerated(clues));

  // The progress phase takes nodes away, which would be one more fault in the repro.
  const movedWithoutProgress = moved.map((guess) => ({ ...guess, progressLimitMs: 0 }));
  return {
    inPlace: selectWorthwhile(inPlace, fullRun),
    moved: selectWorthwhile(movedWithoutProgress, fullRun),
    cost: estimateCost(fullRun),
  };
}

/** The cited calls. A problem in the nodes' logs cites none, and then began with a call that was in flight. */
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
  const hasViolationTime = problem.culprit !== undefined || problem.operations === undefined;
  if (hasViolationTime && toMs < recorded.timeLimitMs) return toMs + AFTER_VIOLATION_MS;
  const lastCall = focusCalls.at(-1);
  return (lastCall === undefined ? toMs : getEndMs(lastCall)) + marginMs;
}

/**
 * Short runs in which the workload still generates the operations. A listed operation is sent whatever the earlier
 * operations returned, so only a generator can follow a protocol such as "release the lock that you have acquired".
 */
function guessGenerated(clues: Clues): Scenario[] {
  const { operations = [] } = clues.recorded;
  const { share, least, most } = GENERATED_OPERATIONS;
  const operationCount = Math.min(most, Math.max(least, Math.ceil(share * operations.length)));
  // These two settings would extend a run in which few operations succeed.
  const { stallMs: _stallMs, overtimes: _overtimes, ...untilViolation } = cutAtViolation(clues);
  const endMs = untilViolation.timeLimitMs;

  /** The run from this time on, at a rate that makes about `operationCount` operations. */
  const thinOutFrom = (startMs: number): Scenario => {
    const tail = startedAt(untilViolation, Math.max(0, Math.floor(startMs)));
    const ratePerSecond = Math.ceil((1000 * operationCount) / tail.timeLimitMs);
    return { ...tail, rate: Math.min(tail.rate ?? Infinity, ratePerSecond) };
  };
  const firstOperationsEndMs = Math.min(endMs, Math.ceil(operations.at(operationCount)?.at ?? endMs));
  const beginningWithoutFaults = withFaults(endedAt(untilViolation, firstOperationsEndMs), []);
  return [
    beginningWithoutFaults,
    thinOutFrom(Math.min(clues.fromMs, endMs) - GENERATED_MARGIN_MS),
    ...(clues.kind === 'server' ? SERVER_LENGTHS_MS.map((lengthMs) => thinOutFrom(endMs - lengthMs)) : []),
    thinOutFrom(0),
  ];
}

/**
 * Yields the tries of these guesses, until they have cost as much as this many repetitions of the failed run. A guess
 * in place gets one early try. The moved guesses get equal effort, so a cheap guess is tried under many seeds before a
 * costly guess is tried at all (Levin's universal search).
 */
export function* scheduleTries(
  { inPlace, moved, cost }: ZoomGuesses,
  repetitions: number,
): Generator<Scenario> {
  // `rank` is the effort that the guess will have had after its next try. The lowest rank goes first.
  const queue = [
    ...inPlace.map((guess) => ({
      guess,
      tries: 0,
      rank: estimateCost(guess) / IN_PLACE_ADVANTAGE,
      isInPlace: true,
    })),
    ...moved.map((guess) => ({ guess, tries: 0, rank: estimateCost(guess), isInPlace: false })),
  ];
  let spentCost = 0;
  while (queue.length > 0 && spentCost < repetitions * cost) {
    const [next] = queue.sort((a, b) => a.rank - b.rank);
    const { guess, tries } = next;
    yield tries === 0 ? guess : { ...guess, seed: String(tries) };
    spentCost += estimateCost(guess);
    next.tries++;
    next.rank += estimateCost(guess);
    if (next.isInPlace) queue.shift();
  }
}
