/** The entries of PostgreSQL's log. */
import type { JsonObject } from '../../../../base/json.ts';
import { parseExactly } from '../../exact-json.ts';
import type { Effect } from '../../rows.ts';

export interface Row {
  readonly relation: number;
  /** PostgreSQL's own text of the row, which is exact. */
  readonly text: string;
  readonly json: string;
}

export interface Entry extends Row {
  /**
   * The text of a `sequence` is its last value, and that of an `excess` the number of rows that were not fetched. That
   * of the others without a row names what was found.
   */
  readonly kind: 'added' | 'removed' | 'sequence' | 'database' | 'ddl' | 'rewrite' | 'excess';
  /** The row's `ctid`. */
  readonly place: string;
}

/** The entries whose undo has this effect. Their places put the added rows after all others, in their own order. */
export function invert({ added, removed }: Effect<Entry>): Entry[] {
  const moveToEnd = (place: string): string => place.replace(/\d+/, (page) => String(Number(page) + 2 ** 31));
  return [
    ...removed.map((entry): Entry => ({ ...entry, kind: 'added' })),
    ...added.map((entry): Entry => ({ ...entry, kind: 'removed', place: moveToEnd(entry.place) })),
  ];
}

export const parseRow = ({ json }: Row): JsonObject => parseExactly(json) as JsonObject;
