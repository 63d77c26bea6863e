/**
 * Decides when a batch of entries can follow one that is not answered yet (Ongaro's dissertation, section
 * 10.2.2, batching and pipelining). A full batch can follow at once. An incomplete batch waits for an answer,
 * as in Nagle's algorithm (RFC 896), but at most `gatherMs`. So under load entries gather and share messages
 * and fsyncs, while a slow link carries several batches at a time. The cost is a delay of up to `gatherMs`
 * for a command that follows shortly after another. The same limits decide how many commands of clients can wait.
 */
import { sometimes } from '../../../harness/node/assertions.ts';
import { Refusal, type NodeTimers } from '../../../harness/node/program.ts';
import { INFLIGHT_BYTES_MAX } from './flow.ts';
import type { LogOptions } from './options.ts';

/** A leader takes the commands for this many round trips: those under way, and the next ones. */
const ROUND_TRIPS_MAX = 2;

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

/** Returns a function that lets an incomplete batch wait for `gatherMs`. Calls during a wait have no effect. */
export function gatherer(timers: NodeTimers, gatherMs: number, send: () => void): () => void {
  let isGathering = false;
  return () => {
    if (isGathering) return;
    isGathering = true;
    timers.after(gatherMs, () => {
      isGathering = false;
      send();
    });
  };
}

/**
 * Throws a Refusal if the `unanswered` commands of a leader leave no room for a client's. Clients repeat a request
 * whose answer is late, and each copy is a new entry. Behind a long line of entries every answer is late, so the copies
 * alone could keep the line growing for ever.
 */
export function requireRoom(
  unanswered: number,
  { maxInflight, maxBatch }: Pick<LogOptions, 'maxInflight' | 'maxBatch'>,
): void {
  const isBusy = unanswered >= ROUND_TRIPS_MAX * maxInflight * maxBatch;
  sometimes(isBusy, 'the log has no room for a command');
  if (isBusy) throw new Refusal(`busy: ${unanswered} commands wait for a majority; try again`);
}
