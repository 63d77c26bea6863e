/**
 * Decides when a batch of entries can follow one that is not answered yet (Ongaro's dissertation, section
 * 10.2.2, batching and pipelining). A full batch can follow at once. An incomplete batch waits for an answer,
 * as in Nagle's algorithm (RFC 896), but at most `gatherMs`. So under load entries gather and share messages
 * and fsyncs, while a slow link carries several batches at a time. The cost is a delay of up to `gatherMs`
 * for a command that follows shortly after another.
 */
import { INFLIGHT_BYTES_MAX } from './flow.ts';
import type { LogOptions } from './options.ts';

/** The state of replication to one follower (Raft) or to all (Paxos). */
export interface Pipeline {
  /** Unanswered batches. */
  readonly inflight: number;
  /** The size of the unanswered batches. */
  readonly bytes: number;
  /** Entries not yet sent. */
  readonly waiting: number;
  /** When the last batch was sent, on the monotonic clock. */
  readonly sentAt: number;
}

/** True if a batch can be sent now. `now` is on the monotonic clock. */
export function mayFollow(
  { inflight, bytes, waiting, sentAt }: Pipeline,
  { maxInflight, maxBatch, gatherMs }: Pick<LogOptions, 'maxInflight' | 'maxBatch' | 'gatherMs'>,
  now: number,
): boolean {
  if (waiting === 0 || inflight >= maxInflight || bytes >= INFLIGHT_BYTES_MAX) return false;
  return inflight === 0 || waiting >= maxBatch || now - sentAt >= gatherMs;
}
