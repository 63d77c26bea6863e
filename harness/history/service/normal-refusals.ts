/**
 * Learns which refusals are normal for a system. A kind of refusal is normal if it has occurred without a fault that
 * could explain it.
 *
 * A permanent refusal, such as "sold out", may go on for ever. A transient one, such as "locked" under contention, ends
 * after a few attempts. If a key has returned a transient refusal ever since a fault, the key is stuck, although each
 * single refusal looks normal.
 */
import { describeErrorKind, isRefused } from '../errors.ts';
import type { Operation } from '../operation.ts';
import type { Streak, KeyTally } from './tally.ts';

/** A refusal counts as transient when successes on the same key have ended this many series of it. */
const ENDED_SERIES_MIN = 5;
/** A series of a transient refusal is too long at `factor` times the longest one that ended, and at least at `min`. */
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

  /**
   * Whether this refusal is transient, and some key has returned it for too long since a fault. If any long series
   * began without a fault, the refusal can be permanent too, and no key counts as stuck.
   */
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
