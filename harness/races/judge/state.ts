/** The data that a run has left, with its noise masked, and how two such states differ. */
import { addTo, getOrInsert, sum } from '../../base/collections.ts';
import type { Change } from '../../external/databases/change.ts';
import { looksGenerated, splitWords } from './words.ts';

export interface Row extends Change {
  /** The same in each run that writes this row. Absent if its key is generated. */
  readonly id: string | undefined;
  /** The masked values that were written, by column: all of a new row, and none of a deleted one. */
  readonly cells: ReadonlyMap<string, string>;
  /** Equal for equal effects. */
  readonly text: string;
}

export type State = readonly Row[];

/** A row of one state, and its counterpart in the other. At least one is present. */
export interface Mismatch {
  readonly service: string;
  readonly table: string;
  readonly found: Row | undefined;
  readonly expected: Row | undefined;
  /** Those that differ. Empty unless the row exists after both runs. */
  readonly columns: readonly string[];
}

export type InTable = Pick<Change, 'service' | 'table'>;

export const nameTable = ({ service, table }: InTable): string => `${service}\n${table}`;

/** Names the row alike in all starts of an application. So all new rows have one name, and all with a token as key. */
export function labelRow({ key, before }: Change): string {
  if (before === null) return 'new';
  const label = JSON.stringify(key.map((column) => before[column]));
  return splitWords(label).some(looksGenerated) ? 'old' : label;
}

/** The first row of each table. */
export function listTables<One extends InTable>(rows: readonly One[]): One[] {
  return [...Map.groupBy(rows, nameTable).values()].map(([row]) => row);
}

const indexes = new WeakMap<State, Map<string, Row>>();

/** The same row as another run has left it. A row whose key is generated has no counterpart. */
export function findRow(state: State, row: Row): Row | undefined {
  const identify = (one: Row): string => `${nameTable(one)}\n${one.id}`;
  if (row.id === undefined) return undefined;
  return getOrInsert(indexes, state, () => new Map(state.map((one) => [identify(one), one]))).get(
    identify(row),
  );
}

export function isSameTable(a: InTable, b: InTable): boolean {
  return a.table === b.table && a.service === b.service;
}

export function isSameState(a: State, b: State): boolean {
  return a.length === b.length && a.every((row, at) => row.text === b[at].text);
}

export function isCall({ table }: Change | Mismatch): boolean {
  return /^[A-Z]+ \//.test(table);
}

export function isRedisKey({ key, before, after }: Change): boolean {
  return key[0] === 'key' && typeof (after ?? before)?.['expires'] === 'boolean';
}

export function expires(row: Change): boolean {
  return isRedisKey(row) && (row.after ?? row.before)?.['expires'] === true;
}

export function pickRow({ found, expected }: Pick<Mismatch, 'found' | 'expected'>): Row {
  return (found ?? expected) as Row;
}

/** Sorted by table. */
export function listMismatches(found: State, expected: State): Mismatch[] {
  if (isSameState(found, expected)) return [];
  const missing = new Map<string, Row[]>();
  const group = ({ service, table, id }: Row): string => JSON.stringify([service, table, id]);
  for (const row of subtract(expected, found)) addTo(missing, group(row), row);
  const mismatches = subtract(found, expected).map((row) => toMismatch(row, missing.get(group(row))?.pop()));
  for (const row of [...missing.values()].flat()) mismatches.push(toMismatch(undefined, row));
  return mismatches.sort((a, b) => Number(a.table > b.table) - Number(a.table < b.table));
}

export function measureDistance(mismatches: readonly Mismatch[]): number {
  return sum(mismatches.map(({ columns }) => (columns.length === 0 ? 1 : 1 - 1 / (1 + columns.length))));
}

function subtract(rows: State, others: State): Row[] {
  const left = Map.groupBy(others, (row) => row.text);
  return rows.filter((row) => left.get(row.text)?.pop() === undefined);
}

export function toMismatch(found: Row | undefined, expected: Row | undefined): Mismatch {
  const { service, table, before } = pickRow({ found, expected });
  const exists = [found, expected].every((row) => (row === undefined ? before : row.after) !== null);
  return { service, table, found, expected, columns: exists ? listColumns(found, expected) : [] };
}

function listColumns(a: Row | undefined, b: Row | undefined): string[] {
  const columns = new Set([...(a?.cells.keys() ?? []), ...(b?.cells.keys() ?? [])]);
  return [...columns].filter((column) => a?.cells.get(column) !== b?.cells.get(column)).sort();
}
