/** Builds the anomalies for the wrong data that two overlapping requests have left: names, sentences and rows. */
import { isOk } from '../observation/observation.ts';
import {
  type Mismatch,
  filterByTable,
  isSameTable,
  measureDistance,
  toTableKey,
} from '../observation/state.ts';
import { type Cause, nameCause } from './cause.ts';
import { type Comparison, filterTables } from './comparison.ts';
import { describeMismatch, describeOldValue } from './describe-mismatch.ts';
import { type Evidence, type JudgedAnomaly, groupReadTablesFirst } from './evidence.ts';
import { reportPartialCommit } from './partial-commit.ts';
import { suggestRemedy } from './remedies.ts';
import { selectCauses } from './select-causes.ts';
import { showData } from './show-data.ts';
import { describePair } from './show.ts';
import { findDecidingStatement } from './stale-read.ts';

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
  const isSerialOrder = ({ expected }: Comparison): boolean => evidence.serialStates.includes(expected);
  const [nearest] = comparisons
    .filter(isSerialOrder)
    .sort((a, b) => measureDistance(a.mismatches) - measureDistance(b.mismatches));
  const causes = selectCauses(evidence, nearest.mismatches, wrongTables);
  return causes.map((cause, index) => {
    // The first anomaly shows the rows of all tables, and each further anomaly shows only its own table.
    const table = toTableKey(cause.row);
    const showsOneTable = index > 0 && wrongTables.has(table);
    const comparison = showsOneTable ? filterTables(nearest, (name) => name === table) : nearest;
    return reportCause(evidence, comparison, cause);
  });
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
  const premise = trial.outcomes.every(isOk) ? describePremise(cause, described) : undefined;
  const events = premise === undefined ? did : `${premise}, and so ${did}`;
  return {
    severity: 'failure',
    ...nameCause(cause),
    sentence: `${describePair(trial)} ${events}; one after the other, they ${verb} ${instead}`,
    remedy: suggestRemedy(cause, decidedBy, evidence),
    ...showData([described, ...orderedMismatches], expected, evidence),
    table: cause.row.table,
    decidedBy,
  };
}

/**
 * The data on which the requests have acted may look right, while only a consequence in another table is wrong. The
 * sentence then begins with that data: "both acted on `voucher.used` at false". Otherwise this returns undefined.
 */
function describePremise({ row, column, staleTable }: Cause, described: Mismatch): string | undefined {
  if (staleTable !== undefined) return `both acted on the same read of \`${staleTable.table}\``;
  return isSameTable(row, described) ? undefined : `both acted on ${describeOldValue(row, column)}`;
}

/**
 * Reports the differences that are probably harmless, such as a log entry of a refused request. Reports nothing if the
 * data matches some result without such differences.
 *
 * @param matching the comparisons without mismatches whose results also agree with the responses
 */
export function reportWarnings(evidence: Evidence, matching: readonly Comparison[]): JudgedAnomaly[] {
  if (matching.some(({ warnings }) => warnings.length === 0)) return [];
  // A result has losers if a request was rejected. Blaming the differences on that request is the better explanation.
  const chosen = matching.find(({ losers }) => losers.length > 0) ?? matching[0];
  const comparison = { ...chosen, mismatches: chosen.warnings };
  if (chosen.losers.length > 0) return reportPartialCommit(evidence, comparison, 'warning');
  const cause: Cause = { kind: 'inconsistent data', row: chosen.warnings[0].row };
  return [{ ...reportCause(evidence, comparison, cause), severity: 'warning' }];
}
