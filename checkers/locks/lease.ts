/**
 * Leases: locks that expire. Linearizability cannot check them, because no operation marks the end of a lease. This
 * check fails only if two clients must have held the lease at once. A client certainly holds it
 *
 * - from the return of its acquire or renew, because the lease may have been granted only then,
 * - until invocation + ttl (1 - drift), because it may have been granted at once, by a clock that runs fast,
 * - but no longer than until it next invokes a release, whatever the outcome.
 *
 * Each grant counts by itself. So if a renew came late, the time between the two holds does not count.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import type { Checker, Verdict } from '../../harness/history/checker.ts';
import { type Call, type History, pairCalls, requireNumber } from '../../harness/history/operation.ts';
import { undecided } from '../common/findings.ts';
import { findOverlaps, isGrant, type HoldFindings } from './holds.ts';
import { overlapVerdict } from './overlaps.ts';

/** The lease terms that the service guarantees. */
export interface LeaseTerms {
  /** Duration of a lease in nanoseconds, by the service's clock. */
  readonly ttlNanos: number;
  /** How much faster than real time the service's clock may run. 0.01 means one percent. */
  readonly drift: number;
}

function findExpiry({ invoke }: Call, { ttlNanos, drift }: LeaseTerms): number {
  return invoke.time + ttlNanos * (1 - drift);
}

/** Finds the times at which two processes held the same lease, separately for each key. */
export function checkLease(history: History, terms: LeaseTerms): HoldFindings {
  for (const entry of history) requireNumber(entry, 'time');
  return findOverlaps(history, (grant) => findExpiry(grant, terms));
}

function judge(history: History, terms: LeaseTerms): Verdict {
  const verdict = overlapVerdict('lease', history, checkLease(history, terms));
  const wasHeld = (call: Call): boolean =>
    isGrant(call) && (call.completion?.time ?? Infinity) < findExpiry(call, terms);
  if (verdict.valid !== true || pairCalls(history).some(wasHeld)) return verdict;
  const remedy = 'No two holders could overlap. Check that `ttlMs` is in milliseconds, or use longer leases.';
  return undecided('Every lease may have expired before its grant returned', remedy, verdict.details);
}

/**
 * Checks leases (`acquire`, `renew` and `release`), separately for each key. Fails if two processes must
 * have held a lease at once. `unknown` if no process was granted one before it expired. An operation that returns
 * `false` granted nothing.
 *
 * @example lease({ ttlMs: 2000, drift: 0.01 })
 */
export function lease({ ttlMs, drift = 0 }: { readonly ttlMs: number; readonly drift?: number }): Checker {
  // Targets run without a type check. With invalid terms, no lease would ever be held, and so none could overlap.
  if (!(ttlMs > 0)) throw new UsageError(`lease: ttlMs: expected a positive number, got ${ttlMs}`);
  if (!(drift < 1))
    throw new UsageError(`lease: drift: expected a share below 1, such as 0.01, got ${drift}`);
  const terms = { ttlNanos: ttlMs * NANOS_PER_MS, drift };
  return { name: 'lease', prefixClosed: true, check: (history) => judge(history, terms) };
}
