/**
 * Sends a snapshot from a leader to a follower, with several chunks in flight at once. With a round trip for each
 * chunk, a follower on a slow link would need the next snapshot by the time it had this one.
 */
import { INFLIGHT_BYTES_MAX } from '../lib/replicated-log/flow.ts';
import type { SnapshotChunk } from './messages.ts';
import type { Snapshot } from './storage.ts';

const INFLIGHT_CHUNKS_MAX = 16;
/** The longest form of a character in JSON. */
const CHARACTER_BYTES_MAX = 6;

export type Chunk = Pick<SnapshotChunk, 'offset' | 'text' | 'last'>;

export class SnapshotSender {
  readonly snapshot: Snapshot;
  /** When the transfer last advanced or was retried, on the monotonic clock. */
  activeAt = 0;
  readonly #size: number;
  /** The length of the text that the follower has, and of the text that was sent. */
  #acknowledged = 0;
  #sent = 0;

  constructor(snapshot: Snapshot, size: number) {
    this.snapshot = snapshot;
    this.#size = size;
  }

  /** The first chunk that the follower lacks. It travels alone, because the link may be down or full. */
  probe(now: number): Chunk {
    this.activeAt = now;
    this.#sent = this.#acknowledged;
    return this.#nextChunk();
  }

  /** Takes the follower's offset, which falls if it has restarted. Returns the chunks that may be sent now. */
  acknowledge(offset: number, now: number): Chunk[] {
    const isFurther = offset > this.#acknowledged;
    this.#acknowledged = offset;
    if (!isFurther) return [];
    this.activeAt = now;
    this.#sent = Math.max(this.#sent, offset);
    const window = Math.min(INFLIGHT_CHUNKS_MAX * this.#size, INFLIGHT_BYTES_MAX / CHARACTER_BYTES_MAX);
    const chunks: Chunk[] = [];
    while (this.#sent < Math.min(offset + window, this.snapshot.state.length)) chunks.push(this.#nextChunk());
    return chunks;
  }

  #nextChunk(): Chunk {
    const { state } = this.snapshot;
    const offset = this.#sent;
    this.#sent += this.#size;
    return { offset, text: state.slice(offset, this.#sent), last: this.#sent >= state.length };
  }
}

export class SnapshotReceiver {
  /** Names the leader, its term and the snapshot. */
  readonly id: string;
  /** The text up to the first gap. */
  text = '';
  /** The chunks after a gap, by offset. */
  readonly #early = new Map<number, Chunk>();

  constructor(id: string) {
    this.id = id;
  }

  add(chunk: Chunk): boolean {
    if (chunk.offset >= this.text.length) this.#early.set(chunk.offset, chunk);
    for (;;) {
      const next = this.#early.get(this.text.length);
      if (next === undefined) return false;
      this.#early.delete(next.offset);
      this.text += next.text;
      if (next.last) return true;
    }
  }
}
