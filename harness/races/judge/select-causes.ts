/**
 * Decides how many anomalies a race between two requests gives, for pair-anomalies.ts. A *cause* is a pattern, such as
 * a lost update of `item.stock`, and ranking.ts offers one for nearly every *mismatch*, or wrong row. Most of them are
 * the same bug. But if a user lists one race as a known failure, a second race must still fail the search. So each
 * wrong table gets a cause of its own, and so does each separate race within a table.
 */
import { type Mismatch, isSameTable, toTableKey } from '../observation/state.ts';
import { type Cause, type CauseKind, addFormerCauses } from './cause.ts';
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
  const ranked = rankCauses(evidence, mismatches);
  const [likeliest, ...lessLikely] = ranked;
  const selected = [likeliest];
  for (const cause of lessLikely.filter(({ row }) => wrongTables.has(toTableKey(row)))) {
    const inSameTable = selected.filter(({ row }) => isSameTable(row, cause.row));
    if (inSameTable.length === 0 || isSeparateRace(cause, inSameTable, mismatches)) selected.push(cause);
  }
  const likeliestWithFormer = addFormerCauses(likeliest, listFormerOrphanCauses(ranked, selected));
  return sortReadTablesFirst(selected.with(0, likeliestWithFormer), evidence);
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

/**
 * Returns the unselected causes under which earlier releases report this race, so that users' known failures still
 * match. Those releases miss some orphaned rows, and then name the race after the best cause of another kind. They also
 * take some rows for orphans that are not.
 */
function listFormerOrphanCauses(ranked: readonly Cause[], selected: readonly Cause[]): Cause[] {
  const isOrphan = ({ kind }: Cause): boolean => kind === 'orphaned row';
  const bestNonOrphan = ranked.find((cause) => !isOrphan(cause));
  const unselected = ranked.filter((cause) => !selected.includes(cause));
  return [
    ...unselected.filter((cause) => cause === bestNonOrphan),
    ...unselected.flatMap((cause) => cause.formerCauses?.filter(isOrphan) ?? []),
  ];
}
