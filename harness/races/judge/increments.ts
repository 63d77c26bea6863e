/**
 * Corrects the cause of a race whose wrong value was only changed by atomic increments, which cannot lose an update. If
 * two copies of a webhook each read `event`, find nothing, and run `SET credits = credits + 500`, the cause is `stale
 * check [event]`.
 */
import type { Observation } from '../observation/observation.ts';
import { listUsedTables, reads, writes } from '../observation/statement.ts';
import type { Cause } from './cause.ts';
import type { Evidence } from './evidence.ts';
import { findStaleRead } from './stale-read.ts';

/** Returns the cause unchanged unless its wrong columns were only incremented. */
export function blameReadBeforeIncrement(cause: Cause, evidence: Evidence): Cause {
  if (!isOnlyIncremented(cause, evidence.trial)) return cause;
  const { row, column } = cause;
  const staleRead = findStaleRead(evidence, row);
  const readsWrongTable = staleRead !== undefined && reads(staleRead, row);
  if (staleRead !== undefined && !readsWrongTable) {
    const staleTable = listUsedTables(staleRead).at(0);
    if (staleTable !== undefined) return { kind: 'stale check', row, column, staleTable };
  }
  // `limit exceeded` is also right for increments: both have taken effect, and their sum is too large.
  if (cause.kind === 'limit exceeded') return cause;
  return { kind: readsWrongTable ? 'stale check' : 'inconsistent data', row, column };
}

/** Whether both requests write some of the wrong columns, and change all of those by atomic increments only. */
function isOnlyIncremented({ row, contestedColumns = [] }: Cause, trial: Observation): boolean {
  const writers = trial.sent.filter((statement) => writes(statement, row));
  const incremented = writers.flatMap(({ traits }) => traits.increments ?? []);
  // A Redis command sets a column without a name. The change log calls that column `value`.
  const overwritten = writers.flatMap(({ reading }) =>
    Object.keys(reading.sets ?? {}).map((column) => column || 'value'),
  );
  const isAtomic = (column: string): boolean => incremented.includes(column) && !overwritten.includes(column);
  return contestedColumns.length > 0 && contestedColumns.every((column) => isAtomic(column.toLowerCase()));
}
