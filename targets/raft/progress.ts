/**
 * The leader's view of one follower: how far the logs match, what to send next, and how much is unanswered.
 * As in etcd's raft, there are three states. The leader probes with empty messages until it finds where the
 * logs match. It then replicates, several batches ahead of the answers (section 10.2.1). If the follower
 * needs compacted entries, it sends a snapshot.
 */
import type { LogOptions } from '../lib/replicated-log/options.ts';
import { mayFollow, type Pipeline } from '../lib/replicated-log/pipeline.ts';
import type { SnapshotSender } from './snapshot-transfer.ts';

type BatchLimits = Pick<LogOptions, 'maxInflight' | 'maxBatch' | 'gatherMs'>;

export class Progress {
  /** matchIndex: the follower has the leader's log up to here on disk. */
  match = 0;
  /** nextIndex: the next entry to send. */
  next: number;
  /** The latest round of messages that the follower answered (section 6.4). */
  round = 0;
  heardAt: number;
  installing: SnapshotSender | null = null;
  readonly #limits: BatchLimits;
  #probing = true;
  #inflight = 0;
  /** The last index and the size of each batch that the follower has not acknowledged. */
  #batches: { readonly last: number; readonly bytes: number }[] = [];
  #sentAt = 0;
  #heardSinceTick = false;

  constructor(next: number, now: number, limits: BatchLimits) {
    this.next = next;
    this.heardAt = now;
    this.#limits = limits;
  }

  mayAppend(lastIndex: number, now: number): boolean {
    return this.#replicates && mayFollow(this.#pipeline(lastIndex), this.#limits, now);
  }

  /** True if an incomplete batch waits for more entries, and can be sent after `gatherMs` even without an answer. */
  gathers(lastIndex: number): boolean {
    const afterGathering = Infinity;
    return this.#replicates && mayFollow(this.#pipeline(lastIndex), this.#limits, afterGathering);
  }

  get #replicates(): boolean {
    return !this.#probing && this.installing === null;
  }

  #pipeline(lastIndex: number): Pipeline {
    const bytes = this.#batches.reduce((sum, batch) => sum + batch.bytes, 0);
    return { inflight: this.#inflight, bytes, waiting: lastIndex - this.next + 1, sentAt: this.#sentAt };
  }

  /** Call this after sending `count` entries from `next` on. */
  appended(count: number, bytes: number, now: number): void {
    this.#inflight += 1;
    this.#sentAt = now;
    this.next += count;
    this.#batches.push({ last: this.next - 1, bytes });
  }

  /** Call this for every answer in the leader's term. */
  heard(now: number, round: number): void {
    this.heardAt = now;
    this.#heardSinceTick = true;
    this.round = Math.max(this.round, round);
  }

  /** The follower's log matches up to this index. */
  matched(index: number): void {
    this.match = Math.max(this.match, index);
    while (this.#batches.length > 0 && this.#batches[0].last <= this.match) this.#batches.shift();
    if (this.installing !== null && this.match < this.installing.snapshot.index) return;
    // While replicating, `next` is ahead of the answers and must stay there.
    this.next = this.#replicates ? Math.max(this.next, this.match + 1) : this.match + 1;
    const isAllAnswered = this.next === this.match + 1;
    this.#inflight = isAllAnswered ? 0 : Math.max(0, this.#inflight - 1);
    this.#probing = false;
    this.installing = null;
  }

  /**
   * The consistency check failed at `previousIndex`; the next probe starts at `hint`. Returns false for a
   * late answer, which changes nothing.
   */
  mismatched(previousIndex: number, hint: number): boolean {
    const late = this.#probing ? previousIndex !== this.next - 1 : previousIndex <= this.match;
    if (!late) this.#probe(Math.max(this.match + 1, Math.min(hint, previousIndex)));
    return !late;
  }

  /** Call this at each heartbeat. If the follower was silent since the last one, unanswered batches count as lost. */
  tick(): void {
    if (!this.#heardSinceTick) this.#probe(this.#probing ? this.next : this.match + 1);
    this.#heardSinceTick = false;
  }

  #probe(next: number): void {
    this.next = next;
    this.installing = null;
    this.#probing = true;
    this.#inflight = 0;
    this.#batches = [];
  }
}
