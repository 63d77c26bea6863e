/**
 * Flow control by bytes, for every log. Counts of entries are not enough, because one command can have megabytes: a
 * node dies of a message above 16 MiB, and its link drops whatever exceeds 16 MiB in the queue.
 */
import { textBytes, textBytesAtMost, type Json } from '../../../harness/base/json.ts';
import { Refusal, type NodeClock } from '../../../harness/node/program.ts';
import { malformed } from '../requests.ts';
import { PIECE_BYTES_MAX } from '../sizes.ts';

/** A batch is much smaller than a message may be, because heartbeats wait behind it. */
const BATCH_BYTES_MAX = PIECE_BYTES_MAX / 4;
/** No further batch follows while this much is unanswered. */
export const INFLIGHT_BYTES_MAX = PIECE_BYTES_MAX;
/** The largest command. It fits into a link's queue behind the unanswered batches. */
const COMMAND_BYTES_MAX = 2 * PIECE_BYTES_MAX;
/** A node refuses commands while this much waits to be committed. */
const BACKLOG_BYTES_MAX = 12 * PIECE_BYTES_MAX;
/** Up to this size, a cheap upper bound stands in for the exact size. */
const SMALL_BYTES = 4096;
/** How fast a busy node is taken to send, receive and store large entries. */
const BYTES_PER_MS = 8000;

/** A large entry is measured once, however many replicas it goes to. Entries never change. */
const measured = new WeakMap<object, number>();

/** The size of an entry as JSON. For a small entry it is an upper bound. */
export function bytesOf(entry: Json): number {
  const bound = textBytesAtMost(entry);
  if (bound <= SMALL_BYTES) return bound;
  if (typeof entry !== 'object' || entry === null) return textBytes(entry);
  const bytes = measured.get(entry) ?? textBytes(entry);
  measured.set(entry, bytes);
  return bytes;
}

export function isLarge(entry: Json): boolean {
  return bytesOf(entry) > SMALL_BYTES;
}

/** The time to allow for these entries beyond the usual timeouts; none for small ones. */
export function transferMs(entries: readonly Json[]): number {
  return entries.reduce<number>((ms, entry) => ms + (isLarge(entry) ? bytesOf(entry) / BYTES_PER_MS : 0), 0);
}

/** The first entries that fit into one message, and their size. A larger entry travels alone. */
export function batchOf<T extends Json>(entries: Iterable<T>): { entries: T[]; bytes: number } {
  const batch = { entries: [] as T[], bytes: 0 };
  for (const entry of entries) {
    const bytes = batch.bytes + bytesOf(entry);
    if (bytes > BATCH_BYTES_MAX && batch.entries.length > 0) break;
    batch.entries.push(entry);
    batch.bytes = bytes;
  }
  return batch;
}

/** All entries, in as many messages as they need. */
export function* batchesOf<T extends Json>(all: readonly T[], countMax = Infinity): Iterable<T[]> {
  for (let at = 0; at < all.length;) {
    const { entries } = batchOf(all.slice(at, at + countMax));
    at += entries.length;
    yield entries;
  }
}

/** The commands for which clients wait at one node. Without a limit they would fill the memory of a cut-off leader. */
export class Backlog {
  #bytes = 0;

  /** Calls `propose`, and counts the command until it is answered. Throws a Refusal if there is no room for it. */
  admit<T>(command: Json, propose: () => Promise<T>): Promise<T> {
    const bytes = bytesOf(command);
    if (bytes > COMMAND_BYTES_MAX) throw malformed('body', `must have at most ${COMMAND_BYTES_MAX} bytes`);
    if (this.#bytes + bytes > BACKLOG_BYTES_MAX)
      throw new Refusal('busy: too many commands wait to be committed; try again');
    const answer = propose();
    this.#bytes += bytes;
    const release = (): number => (this.#bytes -= bytes);
    answer.then(release, release);
    return answer;
  }
}

/**
 * Slows down the repetition of large messages. Protocols repeat a message when its answer is late, but the answer to
 * megabytes is always late, and more copies would delay it further. Small entries are never held back.
 */
export class Repeats {
  readonly #clock: NodeClock;
  /** When each kind of message may be sent again, on the monotonic clock. */
  readonly #freeAt = new Map<string, number>();

  constructor(clock: NodeClock) {
    this.#clock = clock;
  }

  /** Whether a message with these entries may be sent now. If so, the next one of the same name has to wait. */
  allows(name: string, entries: readonly Json[]): boolean {
    const ms = transferMs(entries);
    if (ms === 0) return true;
    const now = this.#clock.monotonic();
    for (const [earlier, freeAt] of this.#freeAt) if (freeAt <= now) this.#freeAt.delete(earlier);
    if (this.#freeAt.has(name)) return false;
    this.#freeAt.set(name, now + ms);
    return true;
  }
}
