/**
 * How much effort shrinking spends on which candidates. That depends on what a run costs: milliseconds in the
 * simulator, and seconds on a real cluster or in a guest.
 *
 * Each round removes smaller parts, or gives its candidates more tries, than the round before. It can afford that,
 * because the earlier rounds have made the runs short.
 */
import type { Scenario } from '../../repro/run/scenario.ts';
import type { Outcome } from '../evaluate/evaluate.ts';
import { failsAlike, failsSameCheck } from './same-failure.ts';
import { COARSE_PASSES, PASSES, type PassKind, type PassTable } from './simplify/index.ts';
import { listSetupOperations } from './simplify/operations.ts';
import { measureLengthMs } from './simplify/timeline.ts';
import { countListed, countPhases, isSimpler, isSmallGain } from './size.ts';

/** On a real cluster, a guess or a shorter run is worth its tries if it is below this share of the best scenario. */
const WORTHWHILE_SHARE = 0.75;

interface Round {
  /** The guesses before the passes may cost as much as this many repetitions of the scenario. */
  readonly guessEffort: number;
  readonly partsMax: number;
  /** By the kind of its pass: how many tries a candidate gets beyond the minimum. Default: 0. */
  readonly extraTries: Readonly<Partial<Record<PassKind, number>>>;
  /** The cosmetic passes skip a scenario that lists more operations and faults than this. */
  readonly cosmeticMax: number;
  /** Whether candidates that remove only a few operations, or a little time, wait for the next round. */
  readonly skipsSmallGains?: boolean;
}

export interface Effort {
  readonly passes: PassTable;
  readonly rounds: readonly Round[];
  /** The tries that each candidate gets at least, until it is measured how often the failure shows. */
  readonly triesMin: number;
  /** Whether a candidate gains enough. No endless series of candidates may meet this, so that shrinking ends. */
  readonly isWorthTrying: (candidate: Scenario, best: Scenario) => boolean;
  readonly isGuessWorthTrying: (guess: Scenario, best: Scenario) => boolean;
  readonly isSameFailure: (outcome: Outcome, original: { scenario: Scenario; outcome: Outcome }) => boolean;
}

/** The budget may last for only a few dozen long runs. The first round spends them on the largest removals. */
export const CHEAP_RUNS: Effort = {
  passes: PASSES,
  rounds: [
    { guessEffort: 4, partsMax: 8, extraTries: {}, cosmeticMax: 0, skipsSmallGains: true },
    { guessEffort: 16, partsMax: 16, extraTries: { coarse: 2 }, cosmeticMax: 0 },
    { guessEffort: 48, partsMax: 16, extraTries: { coarse: 12, fine: 4 }, cosmeticMax: 6 },
    { guessEffort: 0, partsMax: Infinity, extraTries: { coarse: 12 }, cosmeticMax: 6 },
    { guessEffort: 0, partsMax: Infinity, extraTries: { coarse: 12, fine: 4 }, cosmeticMax: 12 },
    {
      guessEffort: 0,
      partsMax: Infinity,
      extraTries: { coarse: 40, fine: 12, cosmetic: 2 },
      cosmeticMax: 30,
    },
    {
      guessEffort: 0,
      partsMax: Infinity,
      extraTries: { coarse: 100, fine: 40, cosmetic: 12 },
      cosmeticMax: Infinity,
    },
  ],
  triesMin: 1,
  isWorthTrying: isSimpler,
  isGuessWorthTrying: (guess, best) => isSimpler(guess, best) && !isSmallGain(guess, best),
  isSameFailure: (outcome, original) => failsAlike(outcome, original.outcome),
};

/** Few candidates are left after the first round, so each can have one more try. */
export const COSTLY_RUNS: Effort = {
  passes: COARSE_PASSES,
  rounds: [
    { guessEffort: Infinity, partsMax: Infinity, extraTries: {}, cosmeticMax: 0 },
    { guessEffort: Infinity, partsMax: Infinity, extraTries: { coarse: 1 }, cosmeticMax: 0 },
  ],
  triesMin: 2,
  isWorthTrying: isClearlySmaller,
  isGuessWorthTrying: isMuchSmallerList,
  isSameFailure: failsSameCheck,
};

/** A guest repeats exactly, so it never measures how often a failure shows, and has a fixed number of tries instead. */
export const GUEST_RUNS: Effort = { ...COSTLY_RUNS, triesMin: 3 };

function isClearlySmaller(candidate: Scenario, best: Scenario): boolean {
  // Without the operations that set the system up, a correct system could fail too.
  const losesSetup =
    listSetupOperations(candidate.operations).length < listSetupOperations(best.operations).length;
  // A run in steps is shrunk only by its guesses.
  if (losesSetup || best.steps !== undefined) return false;
  if (countListed(candidate) !== countListed(best)) return countListed(candidate) < countListed(best);
  return (
    isMuchShorter(candidate, best) ||
    countPhases(candidate) < countPhases(best) ||
    candidate.concurrency < best.concurrency ||
    (candidate.rate ?? Infinity) < (best.rate ?? Infinity)
  );
}

/** Any list of operations is a better repro than a recipe. */
function isMuchSmallerList(guess: Scenario, best: Scenario): boolean {
  if (guess.operations === undefined) return false;
  if (best.operations === undefined) return true;
  const listsMuchLess = countListed(guess) < WORTHWHILE_SHARE * countListed(best);
  return isClearlySmaller(guess, best) && (listsMuchLess || isMuchShorter(guess, best));
}

function isMuchShorter(candidate: Scenario, best: Scenario): boolean {
  return measureLengthMs(candidate) < WORTHWHILE_SHARE * measureLengthMs(best);
}
