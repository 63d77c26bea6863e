/**
 * Flow control by bytes, for every replicated log. Counts of entries are not enough, because one command can have
 * megabytes: a message above 16 MiB crashes its sender, and a link drops whatever exceeds 16 MiB in its queue.
 */
import type { Json } from '../../../harness/base/json.ts';
import type { NodeClock } from '../../../harness/node/program.ts';
import { bytesOf, firstPiece, inPieces, isLarge, PIECE_BYTES_MAX } from '../sizes.ts';

/** A batch is much smaller than a message may be, because heartbeats wait behind it. */
const BATCH_BYTES_MAX = PIECE_BYTES_MAX / 4;
/** No further batch follows while this much is unanswered. */
export const INFLIGHT_BYTES_MAX = PIECE_BYTES_MAX;
/** The assumed speed at which a busy node sends, receives and stores large entries. */
const BYTES_PER_MS = 8000;

/** The time to allow for these entries beyond the usual timeouts; none for small ones. */
export function transferMs(entries: readonly Json[]): number {
  return entries.reduce<number>((ms, entry) => ms + (isLarge(entry) ? bytesOf(entry) / BYTES_PER_MS : 0), 0);
}

/** The first entries that fit into one message, and their size. A larger entry travels alone. */
export function batchOf<T extends Json>(entries: Iterable<T>): { entries: T[]; bytes: number } {
  const { items, bytes } = firstPiece(entries, bytesOf, BATCH_BYTES_MAX);
  return { entries: items, bytes };
}

export function batchesOf<T extends Json>(entries: readonly T[], countMax?: number): T[][] {
  return inPieces(entries, bytesOf, BATCH_BYTES_MAX, countMax);
}

/**
 * Slows down the repetition of large messages. Protocols repeat a message when its answer is late, but the answer to
 * megabytes is always late, and more copies would delay it further. Small entries are never held back.
 */
export class Repeats {
  readonly #clock: NodeClock;
  readonly #freeAt = new Map<string, number>();

  constructor(clock: NodeClock) {
    this.#clock = clock;
  }

  /** Whether a message with these entries may be sent now. If so, the next one of the same name has to wait. */
  allows(name: string, entries: readonly Json[]): boolean {
    const ms = transferMs(entries);
    if (ms === 0) return true;
    const now = this.#clock.monotonic();
    for (const [kind, freeAt] of this.#freeAt) if (freeAt <= now) this.#freeAt.delete(kind);
    if (this.#freeAt.has(name)) return false;
    this.#freeAt.set(name, now + ms);
    return true;
  }
}
