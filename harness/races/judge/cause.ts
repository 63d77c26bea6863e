/** The cause of a race: a known pattern at a row. It gives a finding its name, as in `lost update [item.stock]`. */
import type { Anomaly } from '../../history/external/races.ts';
import type { TableRef, Row } from '../observation/state.ts';

/** The patterns, from the most specific to the least specific. docs/reference/races.md defines each of them. */
export const CAUSE_KINDS = [
  'orphaned row',
  'used twice',
  'stale check',
  'lost update',
  'limit exceeded',
  'phantom row',
  'duplicate row',
  'write skew',
  'repeated call',
  'inconsistent data',
] as const;
export type CauseKind = (typeof CAUSE_KINDS)[number];

export interface Cause {
  readonly kind: CauseKind;
  /** The row, Redis key or call to a mock that shows the pattern. */
  readonly row: Row;
  /** Absent if the pattern concerns the whole row, or several columns. */
  readonly column?: string | undefined;
  /** For a lost update or an exceeded limit: the wrong columns that both requests write. */
  readonly contestedColumns?: readonly string[];
  /** For an orphaned row: the column that refers to the deleted row. */
  readonly referenceColumn?: string | undefined;
  /**
   * Present if `row` was written atomically, but the decision to write came from an outdated read of this other table.
   * The finding is then named after this table.
   */
  readonly staleTable?: TableRef;
}

/** Returns the two parts of a finding's name. The origin is a table, or `table.column`. */
export function nameCause({ kind, row, column, staleTable }: Cause): Pick<Anomaly, 'kind' | 'origin'> {
  if (staleTable !== undefined) return { kind, origin: staleTable.table };
  const hasColumn = column !== undefined && row.kind === 'row';
  return { kind, origin: hasColumn ? `${row.table}.${column}` : row.table };
}
