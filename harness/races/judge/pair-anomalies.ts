/**
 * Builds the anomalies for the wrong data that two overlapping requests have left: their names, sentences, remedies and
 * rows. pair.ts decides which of these functions applies.
 *
 * A *comparison* lists the rows (*mismatches*) in which the data differs from one result that would be correct, such as
 * that of a *serial order*, in which the requests run one after the other. A *cause* is the pattern after which an
 * anomaly is named, such as a lost update of `item.stock`.
 */
import type { Anomaly } from '../../history/external/races.ts';
import { isOk, listStatements } from '../observation/observation.ts';
import {
  type Mismatch,
  filterByTable,
  isSameTable,
  measureDistance,
  toTableKey,
} from '../observation/state.ts';
import { type Cause, type CauseKind, addFormerCauses, nameCause } from './cause.ts';
import { type Comparison, filterTables } from './comparison.ts';
import { type Evidence, type JudgedAnomaly, groupReadTablesFirst, otherPosition } from './evidence.ts';
import { findFailedTable } from './failed-table.ts';
import { rankCauses } from './ranking.ts';
import { HANDLE_CONFLICT, USE_ONE_TRANSACTION, suggestRemedy } from './remedies.ts';
import { describeMismatch, describeOldValue, describeOutcome, describePair, showData } from './show.ts';
import { findDecidingStatement } from './stale-read.ts';

/** One table can have several independent races of these kinds, each in its own row or column. */
const KINDS_WITH_SEPARATE_RACES = new Set<CauseKind>(['lost update', 'duplicate row']);

/**
 * Returns a failure for the likeliest cause, and further failures for the wrong tables. Each failure compares the data
 * with the serial order that is nearest to it.
 *
 * @param wrongTables the tables that match no correct result, as `toTableKey` names them
 */
export function reportWrongData(
  evidence: Evidence,
  comparisons: readonly Comparison[],
  wrongTables: ReadonlySet<string>,
): JudgedAnomaly[] {
  const [nearest] = comparisons
    .filter(({ expected }) => evidence.serialStates.includes(expected))
    .sort((a, b) => measureDistance(a.mismatches) - measureDistance(b.mismatches));
  const causes = selectCauses(rankCauses(evidence, nearest.mismatches), wrongTables, nearest.mismatches);
  // A table that a check reads comes first, and then a table that the application reads at all.
  const { profile } = evidence;
  causes.sort(
    (a, b) =>
      Number(b.isReadBeforeRefusal) - Number(a.isReadBeforeRefusal) ||
      Number(profile.isRead(b.row)) - Number(profile.isRead(a.row)),
  );
  return causes.map((cause, index) => {
    // The first anomaly shows the rows of all tables, and each further anomaly shows only its own table.
    const table = toTableKey(cause.row);
    const showsOneTable = index > 0 && wrongTables.has(table);
    const comparison = showsOneTable ? filterTables(nearest, (name) => name === table) : nearest;
    return reportCause(evidence, comparison, cause);
  });
}

/** Selects the likeliest cause, the best cause in each wrong table, and the causes of separate races there. */
function selectCauses(
  ranked: readonly Cause[],
  wrongTables: ReadonlySet<string>,
  mismatches: readonly Mismatch[],
): Cause[] {
  const [likeliest, ...lessLikely] = ranked;
  const selected = [likeliest];
  for (const cause of lessLikely.filter(({ row }) => wrongTables.has(toTableKey(row)))) {
    const inSameTable = selected.filter(({ row }) => isSameTable(row, cause.row));
    if (inSameTable.length === 0 || isSeparateRace(cause, inSameTable, mismatches)) selected.push(cause);
  }
  return selected.with(0, addFormerCauses(likeliest, listFormerOrphanCauses(ranked, selected)));
}

/** Whether the cause has its own mismatch, in another row or column than the selected causes in its table. */
function isSeparateRace(cause: Cause, selected: readonly Cause[], mismatches: readonly Mismatch[]): boolean {
  if (!KINDS_WITH_SEPARATE_RACES.has(cause.kind)) return false;
  if (!mismatches.some(({ row }) => row === cause.row)) return false;
  const inSameRow = selected.filter(({ row }) => row.id === cause.row.id);
  return inSameRow.every(({ column }) => column !== undefined && column !== cause.column);
}

/**
 * Returns the unselected causes whose names users may list as known failures. Earlier releases miss some orphaned rows,
 * and name such a race after the next cause. They also take some rows for orphans that are not.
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

function reportCause(evidence: Evidence, { expected, mismatches }: Comparison, cause: Cause): JudgedAnomaly {
  const { trial, trialState } = evidence;
  const orderedMismatches = groupReadTablesFirst(mismatches, evidence).flat();
  // The sentence describes the mismatch that is closest to the cause.
  const described =
    mismatches.find(({ row }) => row === cause.row) ??
    filterByTable(mismatches, cause.row).at(0) ??
    orderedMismatches[0];
  const { did, instead, verb } = describeMismatch(described, trialState, expected, cause.column);
  const decidedBy = findDecidingStatement(evidence, cause.row, cause.staleTable);
  const premise = trial.outcomes.every(isOk) ? describePremise(cause, described) : '';
  return {
    severity: 'failure',
    ...nameCause(cause),
    sentence: `${describePair(trial)} ${premise}${did}; one after the other, they ${verb} ${instead}`,
    remedy: suggestRemedy(cause, decidedBy, evidence),
    ...showData([described, ...orderedMismatches], expected, evidence),
    table: cause.row.table,
    formerNames: (cause.formerCauses ?? []).map(nameCause),
    decidedBy,
  };
}

/**
 * The data on which the requests have acted may look right, while only a consequence in another table is wrong. The
 * sentence then begins with that data: "both acted on `voucher.used` at false, and so ". Otherwise this returns ''.
 */
function describePremise({ row, column, staleTable }: Cause, described: Mismatch): string {
  if (staleTable !== undefined) return `both acted on the same read of \`${staleTable.table}\`, and so `;
  return isSameTable(row, described) ? '' : `both acted on ${describeOldValue(row, column)}, and so `;
}

/**
 * Reports the differences that are probably harmless, such as a log entry of a refused request. Reports nothing if the
 * data matches some result without such differences.
 *
 * @param matching the comparisons without mismatches whose results also agree with the responses
 */
export function reportWarnings(evidence: Evidence, matching: readonly Comparison[]): JudgedAnomaly[] {
  if (matching.some(({ warnings }) => warnings.length === 0)) return [];
  const chosen = matching.find(({ losers }) => losers.length > 0) ?? matching[0];
  const comparison = { ...chosen, mismatches: chosen.warnings };
  if (chosen.losers.length > 0) return reportPartialCommit(evidence, comparison, 'warning');
  const cause: Cause = { kind: 'inconsistent data', row: chosen.warnings[0].row };
  return [{ ...reportCause(evidence, comparison, cause), severity: 'warning' }];
}

/**
 * Returns an anomaly for each table in which a request has left data, although it was refused or has failed.
 *
 * @param comparison the comparison with a result in which that request, the loser, has no part
 */
export function reportPartialCommit(
  evidence: Evidence,
  { expected, mismatches, losers }: Comparison,
  severity: Anomaly['severity'],
): Anomaly[] {
  const { trial, trialState, aloneStates } = evidence;
  const [loser] = losers;
  const loserOutcome = `${trial.requests[loser]} ${describeOutcome(trial.outcomes[loser])}`;
  const winner = losers.length === 1 ? trial.requests[otherPosition(loser)] : undefined;
  const failedTable =
    severity === 'failure'
      ? findFailedTable(listStatements(trial, loser), [...aloneStates[loser], ...trialState])
      : undefined;
  const mismatchesByTable = groupReadTablesFirst(mismatches, evidence);
  return mismatchesByTable.map((tableMismatches, index) => {
    const [mismatch] = tableMismatches;
    const { did, instead, verb } = describeMismatch(mismatch, trialState, expected);
    const contrast = winner === undefined ? '' : `; ${winner} alone ${verb}s ${instead}`;
    // The first failure is named after the table at which the loser has failed, and shows the rows of all tables.
    const isFirst = index === 0;
    const originIfFirst = failedTable ?? mismatch.table;
    const origin = isFirst ? originIfFirst : mismatch.table;
    // Earlier releases take the tables in alphabetical order, which is the order of `mismatches`.
    const formerOrigin = mismatch === mismatches[0] ? originIfFirst : mismatch.table;
    return {
      severity,
      kind: 'partial commit',
      origin,
      sentence: `${describePair(trial)} ${did}, although ${loserOutcome}${contrast}`,
      remedy: `${USE_ONE_TRANSACTION} ${HANDLE_CONFLICT}`,
      ...showData(isFirst ? mismatchesByTable.flat() : tableMismatches, expected, evidence),
      formerNames: formerOrigin === origin ? [] : [{ kind: 'partial commit', origin: formerOrigin }],
    };
  });
}
