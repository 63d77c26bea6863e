/**
 * Recognises the pattern of a race, such as a lost update or a duplicate row, in each wrong row. These heuristics only
 * choose the name and the remedy of a finding. `inconsistent data` is the name if no pattern fits.
 */
import {
  type Mismatch,
  type Row,
  filterByTable,
  findRow,
  hasTable,
  isDeleted,
  isExtraRow,
  isInserted,
  isSameTable,
} from '../observation/state.ts';
import { reads } from '../observation/statement.ts';
import type { Cause } from './cause.ts';
import type { RaceEvidence } from './checks.ts';
import { considerOrphan } from './orphans.ts';
import { sampleRows } from './sample-rows.ts';

/**
 * Matches a cell, in its quotes, that holds a serial number such as `7` or `INV-0007`. If two new rows share a longer
 * text, they have probably just copied the same old value.
 */
const SERIAL_NUMBER = /^"[\w/-]{0,20}\d"$/;

export function classifyMismatches(mismatches: readonly Mismatch[], race: RaceEvidence): Cause[] {
  return absorbRenumberedRows(sampleRows(mismatches).map((mismatch) => classifyMismatch(mismatch, race)));
}

/**
 * If a row is inserted twice into a ranked list, the other rows of the list are also renumbered twice. That looks like
 * an exceeded limit, but only follows from the duplicate.
 */
function absorbRenumberedRows(causes: readonly Cause[]): Cause[] {
  const duplicates = causes.filter(({ kind }) => kind === 'duplicate row');
  const isRenumbered = ({ kind, row }: Cause): boolean =>
    kind === 'limit exceeded' && duplicates.some((duplicate) => isSameTable(duplicate.row, row));
  return causes.filter((cause) => !isRenumbered(cause));
}

function classifyMismatch(mismatch: Mismatch, race: RaceEvidence): Cause {
  const { row } = mismatch;
  if (row.kind === 'call') return { kind: isExtraRow(mismatch) ? 'repeated call' : 'inconsistent data', row };
  const cause = isExtraRow(mismatch) ? classifyExtraRow(row, race) : classifyWrongValues(mismatch, race);
  return considerOrphan(mismatch, cause, race);
}

function classifyExtraRow(row: Row, race: RaceEvidence): Cause {
  const { aloneStates, hasBypassedCheck, checks } = race;
  const hasCountedRows = checks.some((check) => check.traits.aggregates && reads(check, row));
  if (hasBypassedCheck && hasCountedRows) return { kind: 'limit exceeded', row };
  if (hasMirrorRow(row, race)) return { kind: 'write skew', row };
  // One request clears the table, and has missed the new row of the other request.
  const deletesFromTable = aloneStates.some((state) => hasTable(state.filter(isDeleted), row));
  if (deletesFromTable) return { kind: 'phantom row', row };
  return { kind: exceedsListedRows(row, race) ? 'limit exceeded' : 'duplicate row', row };
}

/**
 * Whether another row has the same values in different columns, such as "A depends on B" and "B depends on A". No
 * unique constraint forbids that.
 */
function hasMirrorRow(row: Row, { trialState }: RaceEvidence): boolean {
  const joinSortedValues = ({ cells }: Row): string => [...cells.values()].sort().join();
  return filterByTable(sampleRows(trialState), row).some(
    (candidate) => candidate.text !== row.text && joinSortedValues(candidate) === joinSortedValues(row),
  );
}

/**
 * An application may check a limit by listing the rows, without count(*). If different requests have then inserted
 * different rows, those rows are not duplicates, and a unique constraint would not help.
 */
function exceedsListedRows(row: Row, { trial, trialState, checks }: RaceEvidence): boolean {
  const hasListedRows = checks.some((check) => Number(check.reply.rows) > 1 && reads(check, row));
  const insertedRows = filterByTable(sampleRows(trialState), row).filter(isInserted);
  const haveDifferentValues = new Set(insertedRows.map(({ text }) => text)).size > 1;
  const areDifferentRequests = new Set(trial.requests).size > 1;
  return hasListedRows && haveDifferentValues && areDifferentRequests;
}

/** Classifies any mismatch other than an extra row. */
function classifyWrongValues(mismatch: Mismatch, race: RaceEvidence): Cause {
  const { row, columns } = mismatch;
  const isNewRowWithGeneratedKey = row.id === undefined;
  if (isNewRowWithGeneratedKey)
    return { kind: repeatsSerialNumber(mismatch, race) ? 'duplicate row' : 'inconsistent data', row };
  const aloneRows = race.aloneStates.flatMap((state) => findRow(state, row) ?? []);
  const isWrittenByBoth = aloneRows.length >= 2;
  // In a write skew, each request writes its own row, and together they break a rule such as "one doctor stays on
  // call". An update and a deletion can break the same rule, so the name has no column.
  if (!isWrittenByBoth) return { kind: race.hasBypassedCheck ? 'write skew' : 'inconsistent data', row };
  const existsAfterOnlyOneRun = columns.length === 0;
  return existsAfterOnlyOneRun
    ? { kind: 'inconsistent data', row }
    : classifySharedRow(mismatch, aloneRows, race);
}

/** @param aloneRows the wrong row, as each of the two requests leaves it alone */
function classifySharedRow(
  { row, found, columns }: Mismatch,
  aloneRows: readonly Row[],
  { hasBypassedCheck }: RaceEvidence,
): Cause {
  const contestedColumns = columns.filter((column) => aloneRows.every(({ cells }) => cells.has(column)));
  // For example, one request has set `paid_at` and the other `cancelled_at`, although either should stop the other.
  const hasWritesOfBoth =
    contestedColumns.length === 0 && columns.every((column) => found?.cells.has(column));
  if (hasWritesOfBoth) return { kind: 'stale check', row };

  // A value that neither request leaves alone, such as a stock of -1, has the effects of both. No update was lost.
  const hasCombinedValue = contestedColumns.some((column) =>
    aloneRows.every(({ cells }) => cells.get(column) !== found?.cells.get(column)),
  );
  const kind = hasBypassedCheck && hasCombinedValue ? 'limit exceeded' : 'lost update';
  // If several columns are saved together, the lost columns vary between trials. One race must still have one name.
  const column = columns.length === 1 ? contestedColumns.at(0) : undefined;
  return { kind, row, column, contestedColumns };
}

/** Whether another new row has the same number in a wrong column, as when two invoices both get `INV-0007`. */
function repeatsSerialNumber({ row, found, columns }: Mismatch, { trialState }: RaceEvidence): boolean {
  const numberColumns = columns.filter((column) => SERIAL_NUMBER.test(row.cells.get(column) ?? ''));
  const otherNewRows = filterByTable(trialState, row).filter(
    (sibling) => sibling !== found && isInserted(sibling),
  );
  return otherNewRows.some(({ cells }) =>
    numberColumns.some((column) => cells.get(column) === row.cells.get(column)),
  );
}
