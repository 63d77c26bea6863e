/**
 * Compares the data that two runs have left. For example, if two concurrent deposits leave `balance` at 110, and a
 * serial run leaves 120, that row is a mismatch in the column `balance`.
 */
import assert from 'node:assert/strict';
import { sum } from '../../base/collections.ts';
import type { Change } from '../../databases/change.ts';
import { hasMask, looksGenerated, splitWords } from './words.ts';

/** A changed row, with its masked values. */
export interface Row extends Change {
  /** Identifies the row within its table, across runs. Undefined for a new row whose key is generated or missing. */
  readonly id: string | undefined;
  /** The masked values that were written, by column. A new row has all its columns here, and a deleted row none. */
  readonly cells: ReadonlyMap<string, string>;
  /** The table, `id` and `cells` as one text. Two rows have the same effect if their texts are equal. */
  readonly text: string;
}

/** The rows that one run has changed, sorted by `Row.text`. */
export type State = readonly Row[];
/** Names a table of one service. Every change, row and mismatch can be passed as a reference to its own table. */
export type TableRef = Pick<Change, 'service' | 'table'>;

export interface Mismatch extends TableRef {
  /** The row in the found state. Undefined if that run has not changed the row. */
  readonly found: Row | undefined;
  /** The row in the expected state. Undefined if that run has not changed the row. */
  readonly expected: Row | undefined;
  /** `found` if it is defined, and otherwise `expected`. */
  readonly row: Row;
  /** The columns that differ, sorted. Empty unless the row exists after both runs. */
  readonly columns: readonly string[];
}

export const toTableKey = ({ service, table }: TableRef): string => `${service}\n${table}`;
export const isSameTable = (a: TableRef, b: TableRef): boolean =>
  a.table === b.table && a.service === b.service;
export const hasTable = (items: readonly TableRef[], table: TableRef): boolean =>
  items.some((item) => isSameTable(item, table));
export const isInserted = ({ before }: Change): boolean => before === null;
export const isDeleted = ({ after }: Change): boolean => after === null;
export const isUpdated = (change: Change): boolean => !isInserted(change) && !isDeleted(change);
export const isExpiringKey = ({ kind, before, after }: Change): boolean =>
  kind === 'key' && (after ?? before)?.['expires'] === true;
export const isExtraRow = ({ row, expected }: Mismatch): boolean => expected === undefined && isInserted(row);

export function filterByTable<Item extends TableRef>(items: readonly Item[], table: TableRef): Item[] {
  return items.filter((item) => isSameTable(item, table));
}

export function groupByTable<Item extends TableRef>(items: readonly Item[]): Item[][] {
  return [...Map.groupBy(items, toTableKey).values()];
}

export function listTables<Item extends TableRef>(items: readonly Item[]): Item[] {
  return groupByTable(items).map(([first]) => first);
}

/**
 * Returns a label for the row that stays the same when the application starts again on fresh databases. The label is
 * the row's key, such as `[7]`. A generated key would differ after such a start, so all inserted rows share the label
 * `new`, and all existing rows whose key has a token or a time share the label `old`.
 */
export function labelRow({ key, before }: Change): string {
  if (before === null) return 'new';
  const label = JSON.stringify(key.map((column) => before[column]));
  return splitWords(label).some(looksGenerated) ? 'old' : label;
}

const toRowKey = (row: Row): string => `${toTableKey(row)}\n${row.id}`;
const rowIndexes = new WeakMap<State, Map<string, Row>>();

/** Looks up a row of another run in `state`. Returns undefined if `state` lacks the row, or if the row has no id. */
export function findRow(state: State, row: Row): Row | undefined {
  if (row.id === undefined) return undefined;
  const index = rowIndexes.getOrInsertComputed(
    state,
    () => new Map(state.map((each) => [toRowKey(each), each])),
  );
  return index.get(toRowKey(row));
}

export function isSameState(a: State, b: State): boolean {
  return a.length === b.length && a.every((row, index) => row.text === b[index].text);
}

/** Returns the rows in which the two states differ, sorted by table. Rows without an id are paired within a table. */
export function listMismatches(found: State, expected: State): Mismatch[] {
  if (isSameState(found, expected)) return [];
  const onlyFound = subtract(found, expected);
  const onlyExpectedByKey = Map.groupBy(subtract(expected, found), toRowKey);
  const mismatches: Mismatch[] = [];
  for (const row of onlyFound) {
    const counterpart = onlyExpectedByKey.get(toRowKey(row))?.pop();
    mismatches.push(toMismatch(row, counterpart));
  }
  // The expected rows that are left have no counterpart.
  for (const row of [...onlyExpectedByKey.values()].flat()) mismatches.push(toMismatch(undefined, row));
  return mismatches.sort((a, b) => Number(a.table > b.table) - Number(a.table < b.table));
}

/**
 * Measures how far apart two states are, so that the judge can pick the serial run that is nearest to a trial. An
 * extra or missing row counts 1. A row that differs in 1, 2, 3, … columns counts less: 1/2, 2/3, 3/4, …
 */
export function measureDistance(mismatches: readonly Mismatch[]): number {
  return sum(mismatches.map(({ columns }) => (columns.length === 0 ? 1 : 1 - 1 / (1 + columns.length))));
}

/** Returns the rows that have no equal row in `subtracted`. Each row of `subtracted` cancels only one row. */
function subtract(rows: State, subtracted: State): Row[] {
  const unmatched = Map.groupBy(subtracted, (row) => row.text);
  const remaining: Row[] = [];
  for (const row of rows) {
    const equalRow = unmatched.get(row.text)?.pop();
    if (equalRow === undefined) remaining.push(row);
  }
  return remaining;
}

/** Compares the two versions of one row. A version is undefined if its run has not changed the row. */
export function toMismatch(found: Row | undefined, expected?: Row): Mismatch {
  const row = found ?? expected;
  assert(row !== undefined, 'a mismatch has a row');
  // A run that has not changed the row has left it as it was in the starting state.
  const exists = (version: Row | undefined): boolean =>
    (version === undefined ? row.before : version.after) !== null;
  const columns = exists(found) && exists(expected) ? listDifferingColumns(found, expected) : [];
  return { service: row.service, table: row.table, found, expected, row, columns };
}

function listDifferingColumns(found: Row | undefined, expected: Row | undefined): string[] {
  const written = new Set([...(found?.cells.keys() ?? []), ...(expected?.cells.keys() ?? [])]);
  return [...written].filter((column) => found?.cells.get(column) !== expected?.cells.get(column)).sort();
}

/** Whether the found state lacks an expected write, as opposed to having another value or an extra row. */
export function isMissingWrite({ found, expected, columns }: Mismatch): boolean {
  if (found === undefined) return true;
  if (expected === undefined) return false;
  // A new row has a cell for each column, so there a column that was not written is NULL.
  const isUnwritten = (column: string): boolean => (found.cells.get(column) ?? 'null') === 'null';
  return isDeleted(expected) || columns.some((column) => expected.cells.has(column) && isUnwritten(column));
}

/**
 * Whether the found state only has an extra row, or counters that are higher by one, apart from masked values. A log
 * or a rate limiter differs in this way. Data that uses something up or moves an amount does not.
 */
export function isInsertOrIncrement({ found, expected, columns }: Mismatch): boolean {
  if (found === undefined || found.after === null) return false;
  const { after, before, cells } = found;
  const baseline = expected === undefined ? before : expected.after;
  const isIncremented = (column: string): boolean => {
    const oldValue = baseline?.[column] ?? null;
    return oldValue !== null && Number(after[column]) === Number(oldValue) + 1;
  };
  // An extra row has no differing columns, so it always passes.
  return columns.every((column) => hasMask(cells.get(column) ?? '') || isIncremented(column));
}
