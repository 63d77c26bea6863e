/** The entry point `splitbrain/workloads`, and the registry of the workloads that targets share. */
import type { Workload } from '../../harness/run/target/workload.ts';
import { append } from './append.ts';
import { backgroundJobs } from './application/background-jobs.ts';
import { convergence, pubSub } from './application/devices.ts';
import { oneHolder } from './application/one-holder.ts';
import { bank } from './bank.ts';
import { batch } from './batch.ts';
import { cached } from './cached.ts';
import { consensus } from './consensus.ts';
import { counter } from './counter.ts';
import { election } from './election.ts';
import { hotKeys } from './hot-keys.ts';
import { jobs } from './jobs.ts';
import { kv } from './kv.ts';
import { lock, optimistic } from './lock.ts';
import { logWorkloads } from './log.ts';
import { idempotent } from './messages/idempotent.ts';
import { queue } from './messages/queue.ts';
import { stream } from './messages/stream.ts';
import { readWriteLock } from './read-write-lock.ts';
import { readWrite } from './read-write.ts';
import { records } from './records.ts';
import { register } from './register.ts';
import { replicas } from './replicas.ts';
import { sessions } from './sessions.ts';
import { set } from './set.ts';
import { siblings } from './siblings.ts';
import { listAppend, rwRegister } from './transactions.ts';
import { transfer } from './transfer.ts';
import { trip, tripByEvents } from './trip.ts';
import { txn } from './txn.ts';
import { watches } from './watches.ts';
import { znodes } from './znodes.ts';

export { holderDied, lockContended } from '../lib/guarded-resource/claims.ts';
export type { LockProtocol } from '../lib/guarded-resource/outside-holders.ts';
export type { BackgroundJobsOptions } from './application/background-jobs.ts';
export type { ConvergenceOptions, DeviceOptions, PubSubOptions } from './application/devices.ts';
export type { OneHolderOptions } from './application/one-holder.ts';
export { randomOperations } from './application/random-operations.ts';
export { type ChangeFeed, changeFeed } from './feeds/change-feed.ts';
export { type LeaseProtocol, type RenewedLeases, renewedLeases } from './feeds/leases.ts';
export type { CachedOptions } from './cached.ts';
export type { FeedEvent, FeedProtocol } from './feeds/protocol.ts';
export type { SettleOptions } from './messages/common.ts';
export { type IdempotentOptions, requestKey, retriedAfterUnknown } from './messages/idempotent.ts';
export type { QueueOptions } from './messages/queue.ts';
export { type OutsideLock, outsideLock } from './outside-lock.ts';
export type { TransactionWorkload } from './transactions.ts';
export { type KeySettings, withKeys } from './variation.ts';
export {
  append,
  backgroundJobs,
  bank,
  batch,
  cached,
  consensus,
  convergence,
  counter,
  election,
  hotKeys,
  idempotent,
  jobs,
  kv,
  listAppend,
  lock,
  logWorkloads,
  oneHolder,
  optimistic,
  pubSub,
  queue,
  readWrite,
  readWriteLock,
  records,
  register,
  replicas,
  rwRegister,
  sessions,
  set,
  siblings,
  stream,
  transfer,
  trip,
  tripByEvents,
  txn,
  watches,
  znodes,
};

/** All built-in workloads, as `splitbrain list` shows them. */
// One line each, so that adding one changes one line.
// prettier-ignore
export const workloads: readonly Workload[] = [
  ...logWorkloads,
  readWrite,
  consensus,
  lock,
  optimistic,
  readWriteLock,
  election,
  znodes,
  sessions,
  watches,
  bank,
  listAppend,
  rwRegister,
  trip,
  tripByEvents,
  transfer,
  siblings,
  replicas,
  cached,
  hotKeys,
  records,
  batch,
  jobs,
  stream,
  queue,
  idempotent,
  backgroundJobs,
  oneHolder,
  convergence,
  pubSub,
];
