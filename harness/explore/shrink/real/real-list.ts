/**
 * The stage of shrinking on real clusters (real.ts) for a scenario that lists its operations. It first jumps to a
 * *guess*, a small excerpt around the checker's evidence (guesses.ts). It then goes through the few *passes* of
 * simplify/ that remove much. Each pass offers smaller scenarios, the *candidates*.
 *
 * A failure does not show in every run. How often the best scenario fails tells how many *misses*, runs without the
 * failure, it takes to rule out a candidate.
 */
import { countRunsToFail } from '../../../run/repro/recipe.ts';
import type { MeasuredFailureRate } from '../../../run/repro/repro.ts';
import { isMuchSmaller } from './real-compare.ts';
import { applyPass, toOffers } from './real-pass.ts';
import { type RealSession, type Threshold, EARLY_MEASUREMENT, INITIAL_TRIES } from './real-session.ts';
import { fewerFamilies, fewerFaults } from '../simplify/faults.ts';
import { fewerFunctions, fewerKeys, fewerOperations, oneKey } from '../simplify/operations.ts';
import type { Pass } from '../simplify/pass.ts';
import { fewerPhases } from '../simplify/phases.ts';
import { measureLengthMs } from '../simplify/timeline.ts';
import { earlierEnd, laterStart, lessIdle } from '../simplify/times.ts';

/** For later guesses. Every failure brings new guesses, and they resemble the guesses that have missed already. */
const SINGLE_TRY: Threshold = { failures: 1, misses: 1 };
/** The most tries that a measured rate gives a candidate, however rare the failure is. */
const TRIES_MAX = 6;
/** The accepted chance of rejecting a candidate that fails as often as the measured scenario does. */
const MISS_CHANCE = 0.15;
/** In a shorter run, cutting off the beginning or the end saves less time than the tries cost. */
const LONG_RUN_MS = 5000;

export async function shrinkList(session: RealSession): Promise<void> {
  const isOriginal = session.acceptedCount === 0;
  const guessThreshold = isOriginal ? { failures: 1, misses: INITIAL_TRIES } : SINGLE_TRY;
  await applyPass(session, createGuessesPass(session), guessThreshold);

  await session.measureEarly(EARLY_MEASUREMENT);
  const { fails } = session.best;
  const triesPerCandidate = fails.of > 0 ? countTriesNeeded(fails) : INITIAL_TRIES;
  await applyAllPasses(session, triesPerCandidate);
  // Few candidates are left by now, so each can have one more try.
  await applyAllPasses(session, triesPerCandidate + 1);
}

/** How many tries a candidate needs to show a failure that occurs at this rate. */
export function countTriesNeeded(fails: MeasuredFailureRate): number {
  return Math.min(TRIES_MAX, countRunsToFail(fails, MISS_CHANCE));
}

/** Goes through the passes again and again, until none of them finds a candidate that fails. */
async function applyAllPasses(session: RealSession, triesPerCandidate: number): Promise<void> {
  const guessedLists = createGuessesPass(session);
  // If there are guesses, one of them ends the run at its violation already.
  const earlierEndUnlessGuessed: Pass = (...args) =>
    session.best.guesses.length === 0 ? earlierEnd(...args) : [];
  const passes = [
    guessedLists,
    fewerFamilies,
    fewerFaults,
    fewerFunctions,
    guessedLists,
    fewerPhases,
    lessIdleUnlessDelayed,
    onlyForLongRuns(earlierEndUnlessGuessed),
    onlyForLongRuns(laterStart),
    oneKey,
    fewerKeys,
    fewerOperations,
  ];
  const threshold = { failures: 1, misses: triesPerCandidate };
  let acceptedBefore: number;
  do {
    acceptedBefore = session.acceptedCount;
    for (const pass of passes) await applyPass(session, pass, pass === guessedLists ? SINGLE_TRY : threshold);
  } while (session.acceptedCount > acceptedBefore);
}

/** A pass that offers the best scenario's guesses. A guess that keeps most of it is left to the other passes. */
function createGuessesPass(session: RealSession): Pass {
  return (best) => {
    const lists = session.best.guesses.filter(({ operations }) => operations !== undefined);
    return toOffers(lists.filter((list) => isMuchSmaller(list, best)));
  };
}

function onlyForLongRuns(pass: Pass): Pass {
  return (scenario, cursor, rules) =>
    measureLengthMs(scenario) > LONG_RUN_MS ? pass(scenario, cursor, rules) : [];
}

/** The gap after delayed requests is not idle time. If the delay ended sooner, the requests would race only by luck. */
const lessIdleUnlessDelayed: Pass = (scenario, cursor, rules) => {
  const hasDelay = scenario.faults.some(({ plan }) => plan.kind === 'delay');
  const pass = hasDelay ? onlyForLongRuns(lessIdle) : lessIdle;
  return pass(scenario, cursor, rules);
};
