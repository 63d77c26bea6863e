/**
 * Learns which refusals are normal for a system, for the record of service (record.ts). A kind of
 * refusal is normal if it has occurred where no fault can explain it. There are two sorts:
 *
 * - A *lasting* refusal, such as "sold out", may go on for ever.
 * - A *passing* refusal, such as "locked" under contention, ends after a few attempts. If a key has given it ever since
 *   a fault, that key is stuck, although each single refusal looks normal.
 */
import { describeErrorKind, isRefused } from '../errors.ts';
import type { Operation } from '../operation.ts';
import type { Streak, KeyTally } from './tally.ts';

/** A refusal counts as passing when successes on the same key have ended this many series of it. */
const ENDED_SERIES_MIN = 5;
/** A series is too long for a passing refusal at `factor` times the longest series that has ended, or else at `min`. */
const LONG_SERIES = { factor: 10, min: 20 };
/** A series that a fault has caused may begin with this many normal refusals, by chance. */
const UNPROVOKED_MAX = 1;

interface EndedSeries {
  count: number;
  longest: number;
}

export class NormalRefusals {
  /** The kinds are those of `describeErrorKind`. */
  readonly #kinds = new Set<string>();
  readonly #endedByKind = new Map<string, EndedSeries>();

  /** Takes a refusal that no fault can explain. */
  add(refusal: Operation): void {
    this.#kinds.add(describeErrorKind(refusal));
  }

  /** Takes the failures in a row on one key that a success has just ended. */
  addEndedSeries({ latest: { completion: last }, faultFreeCount }: Streak): void {
    if (!isRefused(last)) return;
    const ended = this.#endedByKind.getOrInsert(describeErrorKind(last), { count: 0, longest: 0 });
    ended.count++;
    ended.longest = Math.max(ended.longest, faultFreeCount);
  }

  /** Whether the series has only kinds of refusal that have occurred where no fault can explain them. */
  explains({ firstByMessage }: Streak): boolean {
    return firstByMessage.values().every((failure) => this.#kinds.has(describeErrorKind(failure)));
  }

  /** @param keys the records of all keys for the failure's operation */
  has(failure: Operation, keys: Iterable<KeyTally>): boolean {
    const kind = describeErrorKind(failure);
    return isRefused(failure) && this.#kinds.has(kind) && !this.#hasStuckKeys(kind, keys);
  }

  /** One long series that began without a fault shows that the refusal can be lasting too, and excuses all others. */
  #hasStuckKeys(kind: string, keys: Iterable<KeyTally>): boolean {
    const ended = this.#endedByKind.get(kind);
    if (ended === undefined || ended.count < ENDED_SERIES_MIN) return false;
    const lengthMin = Math.max(LONG_SERIES.min, LONG_SERIES.factor * ended.longest);
    // Other errors do not count: under contention, a long series of "locked" may end with "sold out" by chance.
    const isLong = ({ latest, faultFreeByKind }: Streak): boolean =>
      describeErrorKind(latest.completion) === kind && (faultFreeByKind.get(kind) ?? 0) >= lengthMin;
    const longSeries = [...keys].flatMap(({ failing }) => failing ?? []).filter(isLong);
    return (
      longSeries.length > 0 && longSeries.every(({ unprovokedCount }) => unprovokedCount <= UNPROVOKED_MAX)
    );
  }
}
