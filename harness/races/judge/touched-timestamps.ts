/**
 * Keeps a race from being named after a column such as `updated_at`. If both requests set a masked column that was
 * null, contested-rows.ts suggests the cause `used twice`, which is right only for a column such as `used_at`. So if no
 * query checks the column, the cause is doubtful, and is dropped when something else explains the race.
 */
import { isSameTable } from '../observation/state.ts';
import { isRead, mayRead, reads } from '../observation/statement.ts';
import { hasMask } from '../observation/words.ts';
import type { Cause } from './cause.ts';
import type { Evidence } from './evidence.ts';
import { findStaleRead } from './stale-read.ts';

/**
 * @param ranked all causes, with the likeliest first
 * @param contested the causes in `ranked` that come from contested-rows.ts
 */
export function dropTouchedTimestamps(
  ranked: readonly Cause[],
  contested: readonly Cause[],
  evidence: Evidence,
): readonly Cause[] {
  const masked = contested.filter(isAboutMaskedColumn);
  if (masked.length === 0) return ranked;
  const doubtful = masked.filter((cause) => !isColumnChecked(cause, evidence));
  const dropped = listBetterExplained(doubtful, ranked, evidence);
  const kept = ranked.filter((cause) => !dropped.includes(cause));
  if (kept.length === 0) return ranked;
  return kept.map((cause) => (isColumnAmbiguous(cause, doubtful) ? { ...cause, column: undefined } : cause));
}

function isAboutMaskedColumn({ row, column }: Cause): boolean {
  const value = column === undefined ? undefined : row.cells.get(column);
  return value !== undefined && hasMask(value);
}

/** Whether a query of the race uses the column as an operand, as in `WHERE used_at IS NULL`. */
function isColumnChecked({ row, column }: Cause, { trial }: Evidence): boolean {
  if (column === undefined) return false;
  const queries = trial.sent.filter((statement) => isRead(statement) && reads(statement, row));
  return queries.some(({ traits }) => traits.operands?.includes(column.toLowerCase()));
}

/** Returns the doubtful causes whose row has a better cause, or whose table is not the one with the outdated read. */
function listBetterExplained(
  doubtful: readonly Cause[],
  ranked: readonly Cause[],
  evidence: Evidence,
): Cause[] {
  const staleRead = findStaleRead(evidence);
  const strongerCauses = ranked.filter((cause) => !doubtful.includes(cause));
  return doubtful.filter(({ row }) => {
    if (staleRead !== undefined && !mayRead(staleRead, row)) return true;
    return strongerCauses.some((cause) => isSameTable(cause.row, row) && cause.row.id === row.id);
  });
}

/** Nothing tells `used_at` from `updated_at` if the requests set both. The name of the race then has no column. */
function isColumnAmbiguous(cause: Cause, doubtful: readonly Cause[]): boolean {
  return doubtful.includes(cause) && doubtful.filter(({ row }) => row === cause.row).length > 1;
}
