/**
 * Mutual exclusion of lock holders: no two processes hold a lock at the same time, each by its own knowledge. For a
 * read-write lock: unless both hold it as readers. For an election: no two processes lead.
 *
 * An `acquire`, `campaign` or `renew` returns `{ token, untilMs, mode? }`. Its process certainly holds the lock
 *
 * - from the return of the operation,
 * - until `untilMs` milliseconds after its invocation, because until then the client considers the lease valid. The
 *   client counts from a later moment, so this never overstates the hold. Without `untilMs`, the process holds the
 *   lock until it releases it,
 * - but no longer than until it next invokes `release` or `resign`.
 *
 * A process that continues to work after its lease has expired holds nothing. The resource must refuse its
 * requests, which `fencing`, `lost-update` and `reader-isolation` check.
 */
import type { Checker } from '../../harness/history/checker.ts';
import type { Named } from '../../harness/history/tag.ts';
import { endOfLease, findOverlaps } from './holds.ts';
import { overlapVerdict } from './overlaps.ts';

/**
 * Fails if two processes certainly held a lock at the same time, unless both were readers. `unknown` if no process was
 * granted one.
 */
export const mutualExclusion: Checker & Named<'mutual-exclusion'> = {
  name: 'mutual-exclusion',
  prefixClosed: true,
  needsNoFinal: true,
  check: (history) => overlapVerdict('lock', history, findOverlaps(history, endOfLease)),
};
