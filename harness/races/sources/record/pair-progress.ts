/**
 * The progress of a search with one pair of recorded requests. Tests may send a pair in many places, and it is raced
 * again only where its score (scores.ts) is higher than before.
 */
import type { UnknownReason } from '../../../history/external/races.ts';
import type { Pair } from '../../planning/starting-state.ts';
import type { SegmentId } from './recorder.ts';

/** After so many failed attempts, a pair is given up. Otherwise it would cost time in every test that sends it. */
const FAILED_ATTEMPTS_MAX = 3;
const POSTPONED_REASON: UnknownReason = {
  requests: [],
  sentence: 'Some slow pairs were postponed, and a failure or the end of the search came before them',
};

interface OpenState {
  /** The segment in which a rerun can find the pair. */
  readonly segment: SegmentId;
  /** What the report says if the pair is still open at the end. */
  readonly unknownReasons: readonly UnknownReason[];
  /** Whether the pair is open only because there was no time for it. */
  readonly isPostponed: boolean;
}

export class PairProgress {
  readonly pair: Pair;
  /** The score of the latest complete race. Undefined if there was none. */
  #racedScore: number | undefined;
  #attemptsLeft = FAILED_ATTEMPTS_MAX;
  #open: OpenState | undefined;

  constructor(pair: Pair) {
    this.pair = pair;
  }

  get open(): OpenState | undefined {
    return this.#open;
  }

  isWorthRacing(score: number): boolean {
    return this.#attemptsLeft > 0 && (this.#racedScore === undefined || score > this.#racedScore);
  }

  allowOneMoreAttempt(): void {
    this.#attemptsLeft = 1;
  }

  /** The pair was left out to save time. If it is open already, it keeps its earlier reason. */
  markPostponed(segment: SegmentId): void {
    this.#open ??= toPostponedState(segment);
  }

  /** The segment's data cannot be restored. If the pair is open already, it keeps its earlier reason. */
  markLost(segment: SegmentId, unknownReasons: readonly UnknownReason[]): void {
    this.#open ??= { segment, unknownReasons, isPostponed: false };
  }

  /** One of the requests does not work on this segment's data, so a rerun of the segment would be of no use. */
  markUnworkable(segment: SegmentId, { isFinal }: { isFinal: boolean }): void {
    this.#attemptsLeft = isFinal ? 0 : this.#attemptsLeft - 1;
    if (this.#open?.segment.end === segment.end) this.#open = undefined;
  }

  /** The race has ended without a verdict. */
  markUnknown(segment: SegmentId, unknownReasons: readonly UnknownReason[]): void {
    this.#attemptsLeft--;
    this.#open = { segment, unknownReasons, isPostponed: false };
  }

  /** Only the likeliest interleavings were tried, and the other interleavings are postponed. */
  markPartlyRaced(segment: SegmentId): void {
    this.#open = toPostponedState(segment);
  }

  markRaced(score: number): void {
    this.#racedScore = score;
    this.#open = undefined;
  }
}

function toPostponedState(segment: SegmentId): OpenState {
  return { segment, unknownReasons: [POSTPONED_REASON], isPostponed: true };
}
