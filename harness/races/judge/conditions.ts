/** The longer conditions of the rules in exemptions.ts, which decide whether a difference in the data is harmless. */
import { type Observation, findBreakpointStatement, listStatements } from '../observation/observation.ts';
import {
  type TableRef,
  type Mismatch,
  type Row,
  type State,
  isExpiringKey,
  findRow,
  isInsertOrIncrement,
  isMissingWrite,
  listTables,
} from '../observation/state.ts';
import { isWrite, matchStatements, reads, writes } from '../observation/statement.ts';
import { overshoots } from './amounts.ts';

/**
 * Whether the mismatch is a Redis key that is absent after the trial, and that looks like a cache: the key expires, or
 * it is also absent after some serial order of the requests.
 */
export function isEmptyCache({ row, found }: Mismatch, serialStates: readonly State[]): boolean {
  // A run that has not written the key has left the key as it was before.
  const existsAfter = (written: Row | undefined): boolean =>
    (written === undefined ? row.before : written.after) !== null;
  if (row.kind !== 'key' || existsAfter(found)) return false;
  if (isExpiringKey(row)) return true;
  // A key with a generated name has no id, and cannot be looked up in another run.
  const hasFixedName = row.id !== undefined;
  return hasFixedName && serialStates.some((state) => !existsAfter(findRow(state, row)));
}

/** Whether each run has inserted a row with a generated key, such as a line of a log, but with different values. */
export function isDifferentNewRow({ found, expected, row }: Mismatch): boolean {
  const isWrittenInBothRuns = found !== undefined && expected !== undefined;
  const hasGeneratedKey = row.id === undefined;
  return isWrittenInBothRuns && hasGeneratedKey;
}

/**
 * Whether the requests never read the table, and write it only before their first read of `changedRows`. Such a write,
 * like the record of a visit, cannot depend on that data. False for a request that never reads that data.
 */
export function isWrittenBeforeReads(table: TableRef, run: Observation, changedRows: State): boolean {
  if (run.sent.some((statement) => reads(statement, table))) return false;
  if (!run.sent.some((statement) => writes(statement, table))) return false;
  const changedTables = listTables(changedRows);
  return run.requests.every((_, position) => {
    const statements = listStatements(run, position);
    const lastWriteIndex = statements.findLastIndex((statement) => writes(statement, table));
    if (lastWriteIndex < 0) return true;
    const firstReadIndex = statements.findIndex((statement) =>
      changedTables.some((changedTable) => reads(statement, changedTable)),
    );
    const readsChangedData = firstReadIndex >= 0;
    return readsChangedData && lastWriteIndex < firstReadIndex;
  });
}

/**
 * Whether a request seems to have recorded a fault in another service, as when a mail cannot be sent and is stored in
 * PostgreSQL for a retry. The service with the fault must differ only in calls or keys, and not in SQL rows.
 *
 * @param alone a run of the same request without the fault
 */
export function hasRecordedError(
  trial: Observation,
  alone: Observation,
  mismatches: readonly Mismatch[],
): boolean {
  const faultyService = findBreakpointStatement(trial)?.service;
  const isInOtherService = ({ service }: { readonly service: string }): boolean => service !== faultyService;
  const inFaultyService = mismatches.filter((mismatch) => !isInOtherService(mismatch));
  if (inFaultyService.length === 0 || inFaultyService.some(({ row }) => row.kind === 'row')) return false;
  const hasLeftRecord = mismatches.filter(isInOtherService).some((mismatch) => !isMissingWrite(mismatch));
  // The target's `ignore` may hide the table of that record, so an additional write statement counts too.
  const counterparts = matchStatements(trial.sent, alone.sent);
  const additionalStatements = trial.sent.filter((_, index) => counterparts[index] === undefined);
  return hasLeftRecord || additionalStatements.filter(isInOtherService).some(isWrite);
}

/**
 * Whether a mismatch in the data of a queue only records another attempt at a job. That holds for any Redis key. In an
 * SQL row, each number that has grown too far must be too high by exactly one, like `job.attempts`.
 */
export function isJobAttempt(mismatch: Mismatch): boolean {
  if (mismatch.row.kind === 'key') return true;
  const columnMismatches = mismatch.columns.map((column) => ({ ...mismatch, columns: [column] }));
  return columnMismatches.filter(overshoots).every(isInsertOrIncrement);
}
