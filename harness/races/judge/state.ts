/** The data that a run has left, with its noise masked, and how two such states differ. */
import { addTo, sum } from '../../base/collections.ts';
import type { Change } from '../../external/databases/change.ts';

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

/** Looking for the most similar row takes quadratic time, so only this many are looked at. */
const CANDIDATES_MAX = 20;

export function isSameTable(a: Change | Mismatch, b: Change | Mismatch): boolean {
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

export function pickRow({ found, expected }: Pick<Mismatch, 'found' | 'expected'>): Row {
  return (found ?? expected) as Row;
}

/** Sorted by table. */
export function listMismatches(found: State, expected: State): Mismatch[] {
  const missing = new Map<string, Row[]>();
  const group = ({ service, table, id }: Row): string => JSON.stringify([service, table, id]);
  for (const row of subtract(expected, found)) addTo(missing, group(row), row);
  const mismatches = subtract(found, expected).map((row) => {
    const others = missing.get(group(row)) ?? [];
    const distances = others.slice(0, CANDIDATES_MAX).map((other) => listColumns(row, other).length);
    return toMismatch(row, others.splice(distances.indexOf(Math.min(...distances)), 1).at(0));
  });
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

function toMismatch(found: Row | undefined, expected: Row | undefined): Mismatch {
  const { service, table, before } = pickRow({ found, expected });
  const exists = [found, expected].every((row) => (row === undefined ? before : row.after) !== null);
  return { service, table, found, expected, columns: exists ? listColumns(found, expected) : [] };
}

function listColumns(a: Row | undefined, b: Row | undefined): string[] {
  const columns = new Set([...(a?.cells.keys() ?? []), ...(b?.cells.keys() ?? [])]);
  return [...columns].filter((column) => a?.cells.get(column) !== b?.cells.get(column)).sort();
}
