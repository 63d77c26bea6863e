/**
 * Decides how many anomalies a race between two requests gives. Most causes that ranking.ts offers are the same bug.
 * But a race that is listed as a known failure must not hide a second one, so each wrong table gets a cause of its own,
 * and so does each separate race within a table.
 */
import { type Mismatch, isSameTable, toTableKey } from '../observation/state.ts';
import type { Cause, CauseKind } from './cause.ts';
import type { Evidence } from './evidence.ts';
import { type RankedCause, rankCauses } from './ranking.ts';

/** One table can have several independent races of these kinds, each in its own row or column. */
const KINDS_WITH_SEPARATE_RACES = new Set<CauseKind>(['lost update', 'duplicate row']);

/**
 * Returns the likeliest cause overall, the likeliest cause in each wrong table, and the causes of separate races there.
 *
 * @param wrongTables the tables that match no correct result, as `toTableKey` names them
 */
export function selectCauses(
  evidence: Evidence,
  mismatches: readonly Mismatch[],
  wrongTables: ReadonlySet<string>,
): Cause[] {
  const [likeliest, ...lessLikely] = rankCauses(evidence, mismatches);
  const selected = [likeliest];
  for (const cause of lessLikely.filter(({ row }) => wrongTables.has(toTableKey(row)))) {
    const inSameTable = selected.filter(({ row }) => isSameTable(row, cause.row));
    if (inSameTable.length === 0 || isSeparateRace(cause, inSameTable, mismatches)) selected.push(cause);
  }
  return sortReadTablesFirst(selected, evidence);
}

/** A table that a check reads comes first, and then a table that the application reads at all. */
function sortReadTablesFirst(causes: readonly RankedCause[], { profile }: Evidence): Cause[] {
  return causes.toSorted(
    (a, b) =>
      Number(b.isReadByCheck) - Number(a.isReadByCheck) ||
      Number(profile.isRead(b.row)) - Number(profile.isRead(a.row)),
  );
}

/** Whether the cause has its own mismatch, in another row or column than the selected causes in its table. */
function isSeparateRace(cause: Cause, selected: readonly Cause[], mismatches: readonly Mismatch[]): boolean {
  if (!KINDS_WITH_SEPARATE_RACES.has(cause.kind)) return false;
  if (!mismatches.some(({ row }) => row === cause.row)) return false;
  const inSameRow = selected.filter(({ row }) => row.id === cause.row.id);
  return inSameRow.every(({ column }) => column !== undefined && column !== cause.column);
}
