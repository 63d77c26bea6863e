/**
 * Looks in a run's data for a time at which a queue may deliver an unfinished job again, such as the end of a lease.
 * With such a deadline, a job that has not come back counts as untested. Without one, it may be reported as stuck.
 */
import type { Json } from '../../base/json.ts';
import type { Change } from '../../databases/change.ts';
import { type TableRef, hasTable, isExpiringKey } from '../observation/state.ts';
import { writes } from '../observation/statement.ts';
import { listTimes } from '../observation/words.ts';
import type { ProfileData } from './data.ts';
import { listPolledTableNames } from './polls.ts';
import type { AppProfile } from './profile.ts';

/** @param afterMs in SQL, only times after this count, in milliseconds since 1970. Default: all times count. */
export function hasDeadline(changes: readonly Change[], profile: AppProfile, afterMs = 0): boolean {
  // A Redis stream keeps its leases in the consumer group, which the changes do not show. But a worker that polls with
  // XAUTOCLAIM or XPENDING looks for leases that have ended.
  const hasHiddenLeases = profile.data.queues.polls.some(({ traits }) => traits.reclaimsWork);
  return (
    hasHiddenLeases ||
    changes.some((change) =>
      change.kind === 'key'
        ? isKeyWithDeadline(change, profile)
        : isRowWithDeadline(change, profile, afterMs),
    )
  );
}

/** Redis has no columns that would tell the purpose of a time, so any time in a key of the queue counts. */
function isKeyWithDeadline(change: Change, { data, queues }: AppProfile): boolean {
  if (change.after === null) return false;
  const hasTime = containsTime(change.after);
  // A queue's key with an expiry may be a job's lock, which ends by itself.
  if (queues.isQueueTable(change)) return hasTime || isExpiringKey(change);
  // A transient key, such as a list of the jobs in progress, stays changed only while a job is unfinished.
  return hasTime && hasTable(data.queues.transient, change);
}

/** In SQL, `locked_until` is a deadline, because workers set or compare it. A `created_at` that only sorts is not. */
function isRowWithDeadline(change: Change, { data, queues }: AppProfile, afterMs: number): boolean {
  if (change.after === null || !queues.isPolled(change)) return false;
  const workerColumns = listWorkerColumns(change, data);
  return Object.entries(change.after)
    .filter(([column]) => workerColumns.includes(column.toLowerCase()))
    .some(([, value]) => containsTime(value, afterMs));
}

/** Returns the columns of the table that polls and jobs set or compare, in lower case. */
function listWorkerColumns(table: TableRef, { queues, typicalRuns }: ProfileData): string[] {
  const polls = queues.polls.filter((poll) => listPolledTableNames(poll).includes(table.table));
  const jobWrites = [...typicalRuns.values()]
    .flatMap(({ sent }) => sent)
    .filter((statement) => statement.isJob && writes(statement, table));
  return [...polls, ...jobWrites].flatMap(({ traits }) => traits.operands ?? []);
}

function containsTime(value: Json, afterMs = -Infinity): boolean {
  return listTimes(JSON.stringify(value)).some((timeMs) => timeMs > afterMs);
}
