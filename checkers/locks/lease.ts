/**
 * Leases: locks that expire, so that a dead client does not keep them for ever. Two clients must never hold a lease
 * at once. Linearizability of acquire and release cannot detect that, because no operation marks the end of a
 * lease.
 *
 * The check fails only if two clients must have held the lease at once, whatever happened inside the service. A
 * client certainly holds it
 *
 * - from the return of its acquire or renew, because the lease may have been granted only then,
 * - until the lease expires. The time is counted from the invocation of that acquire or renew, because the lease
 *   may have been granted already then, and by a clock that is fast by `drift`: invocation + ttl (1 - drift),
 * - but no longer than until it next invokes a release, whatever the outcome: a client that asks to release the
 *   lease has stopped using it.
 *
 * Each grant counts by itself. If a renew came in time, the two holds overlap and form one. If it came late, it is
 * unknown whether the lease was still there, and the time between the two holds does not count.
 */
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import type { Checker } from '../../harness/history/checker.ts';
import { type History, requireNumber } from '../../harness/history/operation.ts';
import { findOverlaps, type HoldFindings } from './holds.ts';
import { overlapVerdict } from './overlaps.ts';

/** The lease terms that the service guarantees. */
export interface LeaseTerms {
  /** Duration of a lease in nanoseconds, by the service's clock. */
  readonly ttlNanos: number;
  /** How much faster than real time the service's clock may run. 0.01 means one percent. */
  readonly drift: number;
}

/** Finds overlapping holds of different processes, separately for each lock (the operations' key). */
export function checkLease(history: History, { ttlNanos, drift }: LeaseTerms): HoldFindings {
  for (const entry of history) requireNumber(entry, 'time');
  return findOverlaps(history, ({ invoke }) => invoke.time + ttlNanos * (1 - drift));
}

/**
 * Checks leases (`acquire`, `renew` and `release`), separately for each key. Fails if two processes must
 * have held a lease at once. `unknown` if no process was granted one. An operation that returns `false` granted
 * nothing.
 *
 * @example lease({ ttlMs: 2000, drift: 0.01 })
 */
export function lease({ ttlMs, drift = 0 }: { readonly ttlMs: number; readonly drift?: number }): Checker {
  return {
    name: 'lease',
    prefixClosed: true,
    check: (history) =>
      overlapVerdict('lease', history, checkLease(history, { ttlNanos: ttlMs * NANOS_PER_MS, drift })),
  };
}
