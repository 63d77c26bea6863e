/**
 * Arranges the changes of a run by cell, so that noise.ts can compare equal runs. A row is identified by `labelRow`,
 * which is the same in all runs. All new rows of a table share one label, so a cell may have several values.
 */
import { addTo } from '../../base/collections.ts';
import type { Json } from '../../base/json.ts';
import type { Change } from '../../databases/change.ts';
import { labelRow, toTableKey } from '../observation/state.ts';
import { renderValue } from '../observation/words.ts';

export interface WrittenCell {
  /** One of the changed rows. */
  readonly change: Change;
  readonly column: string;
  readonly values: readonly Json[];
}

export const toRowKey = (change: Change): string => `${toTableKey(change)}\n${labelRow(change)}`;
export const toCellKey = (rowKey: string, column: string): string => `${rowKey}\n${column}`;

export function groupByCell(changes: readonly Change[]): Map<string, WrittenCell> {
  const cells = new Map<string, WrittenCell>();
  for (const [rowKey, rows] of Map.groupBy(changes, toRowKey))
    for (const column of new Set(rows.flatMap(({ after }) => Object.keys(after ?? {})))) {
      const values = rows.map(({ after }) => after?.[column] ?? null);
      cells.set(toCellKey(rowKey, column), { change: rows[0], column, values });
    }
  return cells;
}

/** Returns the strings and numbers in the JSON values as texts, by their path, such as `.items[].id`. */
export function groupTextsByPath(values: readonly Json[]): Map<string, string[]> {
  const textsByPath = new Map<string, string[]>();
  // `renderValue` serves only to walk through the value, so that the paths are the same as in masking.
  for (const value of values)
    renderValue(value, (text, path) => {
      addTo(textsByPath, path, text);
      return '';
    });
  return textsByPath;
}
