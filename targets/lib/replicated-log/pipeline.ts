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

/** A leader accepts enough commands for this many round trips: the one in progress, and the next. */
const ROUND_TRIPS_MAX = 2;

/** The state of replication to one follower (Raft) or to all (Paxos). */
export interface Pipeline {
  readonly inflight: number;
  readonly bytes: number;
  readonly waiting: number;
  readonly sentAt: number;
}

export function mayFollow(
  { inflight, bytes, waiting, sentAt }: Pipeline,
  { maxInflight, maxBatch, gatherMs }: Pick<LogOptions, 'maxInflight' | 'maxBatch' | 'gatherMs'>,
  now: number,
): boolean {
  if (waiting === 0 || inflight >= maxInflight || bytes >= INFLIGHT_BYTES_MAX) return false;
  return inflight === 0 || waiting >= maxBatch || now - sentAt >= gatherMs;
}

/** Returns a function that runs `send` in a microtask. All calls until then share that run, and so one batch. */
export function coalesceCalls(send: () => void): () => void {
  let isQueued = false;
  return () => {
    if (isQueued) return;
    isQueued = true;
    queueMicrotask(() => {
      isQueued = false;
      send();
    });
  };
}

/** Returns a function that lets an incomplete batch wait for `gatherMs`. Calls during a wait have no effect. */
export function createBatchTimer(timers: NodeTimers, gatherMs: number, send: () => void): () => void {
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
 * Throws a Refusal if a leader has too many `unanswered` commands. Clients retry a request whose answer is late, and
 * each retry is a new entry. Behind a long queue every answer is late, so retries alone could keep the queue growing.
 */
export function requireRoom(
  unanswered: number,
  { maxInflight, maxBatch }: Pick<LogOptions, 'maxInflight' | 'maxBatch'>,
): void {
  const isBusy = unanswered >= ROUND_TRIPS_MAX * maxInflight * maxBatch;
  sometimes(isBusy, 'the log has no room for a command');
  if (isBusy) throw new Refusal(`busy: ${unanswered} commands wait for a majority; try again`);
}
