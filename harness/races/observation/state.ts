/** The data that a run has left, with its noise masked, and how two such states differ. */
import { addTo, getOrInsert, sum } from '../../base/collections.ts';
import type { Change } from '../../databases/change.ts';
import { hasMask, looksGenerated, splitWords } from './words.ts';

export interface Row extends Change {
  /** The same in each run that writes this row. Absent if its key is generated. */
  readonly id: string | undefined;
  /** The masked values that were written, by column: all of a new row, and none of a deleted row. */
  readonly cells: ReadonlyMap<string, string>;
  /** Equal for equal effects. */
  readonly text: string;
}

export type State = readonly Row[];
export type InTable = Pick<Change, 'service' | 'table'>;

/** A row of one state, and its counterpart in the other state. */
export interface Mismatch extends InTable {
  readonly found: Row | undefined;
  readonly expected: Row | undefined;
  /** The row that was found, or else the expected row. */
  readonly row: Row;
  /** Those that differ. Empty unless the row exists after both runs. */
  readonly columns: readonly string[];
}

export const nameTable = ({ service, table }: InTable): string => `${service}\n${table}`;
export const isSameTable = (a: InTable, b: InTable): boolean =>
  a.table === b.table && a.service === b.service;
export const hasTable = (rows: readonly InTable[], place: InTable): boolean =>
  rows.some((row) => isSameTable(row, place));
export const isInserted = ({ before }: Change): boolean => before === null;
export const isDeleted = ({ after }: Change): boolean => after === null;
export const isUpdated = (change: Change): boolean => !isInserted(change) && !isDeleted(change);
export const expires = ({ kind, before, after }: Change): boolean =>
  kind === 'key' && (after ?? before)?.['expires'] === true;
/** Whether the run has inserted a row that has no counterpart. */
export const isExtraRow = ({ row, expected }: Mismatch): boolean => expected === undefined && isInserted(row);

export function filterTable<Item extends InTable>(rows: readonly Item[], place: InTable): Item[] {
  return rows.filter((row) => isSameTable(row, place));
}

export function groupByTable<Item extends InTable>(rows: readonly Item[]): Item[][] {
  return [...Map.groupBy(rows, nameTable).values()];
}

/** The first row of each table. */
export function listTables<Item extends InTable>(rows: readonly Item[]): Item[] {
  return groupByTable(rows).map(([row]) => row);
}

/** Names the row alike in all starts of an application. So all new rows have one name, and all with a token as key. */
export function labelRow({ key, before }: Change): string {
  if (before === null) return 'new';
  const label = JSON.stringify(key.map((column) => before[column]));
  return splitWords(label).some(looksGenerated) ? 'old' : label;
}

const identify = (row: Row): string => `${nameTable(row)}\n${row.id}`;
const indexes = new WeakMap<State, Map<string, Row>>();

/** The same row as another run has left it. A row whose key is generated has no counterpart. */
export function findRow(state: State, row: Row): Row | undefined {
  if (row.id === undefined) return undefined;
  return getOrInsert(indexes, state, () => new Map(state.map((each) => [identify(each), each]))).get(
    identify(row),
  );
}

export function isSameState(a: State, b: State): boolean {
  return a.length === b.length && a.every((row, at) => row.text === b[at].text);
}

/** Sorted by table. */
export function listMismatches(found: State, expected: State): Mismatch[] {
  if (isSameState(found, expected)) return [];
  const missing = new Map<string, Row[]>();
  for (const row of subtract(expected, found)) addTo(missing, identify(row), row);
  const mismatches = subtract(found, expected).map((row) =>
    toMismatch(row, missing.get(identify(row))?.pop()),
  );
  for (const row of [...missing.values()].flat()) mismatches.push(toMismatch(undefined, row));
  return mismatches.sort((a, b) => Number(a.table > b.table) - Number(a.table < b.table));
}

export function measureDistance(mismatches: readonly Mismatch[]): number {
  return sum(mismatches.map(({ columns }) => (columns.length === 0 ? 1 : 1 - 1 / (1 + columns.length))));
}

function subtract(rows: State, others: State): Row[] {
  const unmatched = Map.groupBy(others, (row) => row.text);
  return rows.filter((row) => unmatched.get(row.text)?.pop() === undefined);
}

/** At least one of the rows is present. */
export function toMismatch(found: Row | undefined, expected?: Row): Mismatch {
  const row = (found ?? expected) as Row;
  const exists = [found, expected].every((side) => (side === undefined ? row.before : side.after) !== null);
  const written = new Set(exists ? [...(found?.cells.keys() ?? []), ...(expected?.cells.keys() ?? [])] : []);
  const columns = [...written].filter((column) => found?.cells.get(column) !== expected?.cells.get(column));
  return { service: row.service, table: row.table, found, expected, row, columns: columns.sort() };
}

/** Whether the run has left out a write, and has not only written something else. */
export function isMissing({ found, expected, columns }: Mismatch): boolean {
  if (found === undefined) return true;
  if (expected === undefined) return false;
  const isUnwritten = (column: string): boolean => (found.cells.get(column) ?? 'null') === 'null';
  return isDeleted(expected) || columns.some((column) => expected.cells.has(column) && isUnwritten(column));
}

/** Whether the run has only added a row, or counted one up. It has used nothing up, and moved no amount. */
export function isEntryOrCount({ found, expected, columns }: Mismatch): boolean {
  if (!found?.after) return false;
  const { after, before, cells } = found;
  const compared = expected === undefined ? before : expected.after;
  const isCount = (column: string): boolean =>
    Number(after[column]) === Number(compared?.[column] ?? NaN) + 1;
  return columns.every((column) => hasMask(cells.get(column) ?? '') || isCount(column));
}
