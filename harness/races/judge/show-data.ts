/** Builds the tables of rows that a finding shows. Reports get published, so every value goes through redact.ts. */
import type { JsonObject } from '../../base/json.ts';
import type { Anomaly, RowDifference } from '../../history/external/races.ts';
import { type Mismatch, type State, filterByTable, groupByTable, isInserted } from '../observation/state.ts';
import type { Evidence } from './evidence.ts';
import { redactRow } from './redact.ts';

// These limits keep a finding short enough to read, and a report small, even after a bulk write.
const TABLES_MAX = 6;
const ROWS_PER_TABLE_MAX = 5;

/**
 * Returns the fields of an anomaly that show its data. `table` is that of the first mismatch, and `ignore` is the entry
 * with which the user could exclude that mismatch from comparisons. The tables in `rows` keep the order of the
 * mismatches. A mismatch that is given twice is shown once.
 */
export function showData(
  mismatches: readonly Mismatch[],
  expected: State,
  { trialState, profile }: Evidence,
): Pick<Anomaly, 'rows' | 'table' | 'ignore'> {
  const [{ table, columns, row }] = mismatches;
  const rows = groupByTable([...new Set(mismatches)])
    .slice(0, TABLES_MAX)
    .map((tableMismatches) => showTable(tableMismatches, trialState, expected));
  // A report must not suggest ignoring data that a request reads, because that would hide the bug.
  if (profile.mayBeRead(row)) return { rows, table };
  const isOneColumn = columns.length === 1 && row.kind === 'row';
  return { rows, table, ignore: isOneColumn ? `${table}.${columns[0]}` : table };
}

function showTable(mismatches: readonly Mismatch[], found: State, expected: State): RowDifference {
  const [{ service, table }] = mismatches;
  return {
    service,
    table,
    found: showRows(mismatches, 'found', found),
    expected: showRows(mismatches, 'expected', expected),
    columns: [...new Set(mismatches.flatMap(({ columns }) => columns))],
  };
}

/** Shows the mismatching rows of one table as one of the two runs has left them. `state` belongs to that run. */
function showRows(mismatches: readonly Mismatch[], side: 'found' | 'expected', state: State): JsonObject[] {
  const shown = mismatches.slice(0, ROWS_PER_TABLE_MAX);
  const rows = shown.flatMap((mismatch) => {
    // A run that has not written the row has left its old values. Null means that the row does not exist.
    const values = mismatch[side] === undefined ? mismatch.row.before : mismatch[side].after;
    return values === null ? [] : [redactRow(mismatch.row, values)];
  });
  const differOnlyInValues = shown.every(({ columns }) => columns.length > 0);
  if (differOnlyInValues) return rows;
  // A reader recognises a duplicate only beside the row that it repeats, so the other new rows are shown too.
  const mismatchingRows = new Set(mismatches.map((mismatch) => mismatch[side]));
  const otherNewRows = filterByTable(state, shown[0])
    .filter((row) => isInserted(row) && !mismatchingRows.has(row))
    .slice(0, ROWS_PER_TABLE_MAX - rows.length);
  return [...otherNewRows.map((row) => redactRow(row, row.after)), ...rows];
}
