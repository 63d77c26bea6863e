/**
 * Judges a *trial* in which two requests have overlapped. The data must match an *allowed result*, such as the data
 * that the requests leave when they run one after the other (comparison.ts lists these results). There are three tests:
 *
 * 1. Each table must match some allowed result. Each table that matches none gets its own anomaly, so that a known race
 *    in one table cannot hide a new race in another table.
 * 2. The remaining tables must all match the same allowed result.
 * 3. The responses must agree with that result (responses.ts).
 */
import { isOk } from '../observation/observation.ts';
import { toTableKey } from '../observation/state.ts';
import { type Comparison, compareWithAllowedResults, filterTables } from './comparison.ts';
import { type Evidence, type JudgedAnomaly, hasSerialOutcome } from './evidence.ts';
import { reportPartialCommit, reportWarnings, reportWrongData } from './pair-anomalies.ts';
import { judgeErrors } from './responses.ts';
import { judgeUnexplainedSuccess } from './unexplained-success.ts';

const isMatch = ({ mismatches }: Comparison): boolean => mismatches.length === 0;

/** The first anomaly in the result is the likeliest cause of the other anomalies. */
export function judgePair(evidence: Evidence): JudgedAnomaly[] {
  const comparisons = compareWithAllowedResults(evidence);
  const isDataRight = comparisons.some(isMatch);
  const winnerAlone = isDataRight ? undefined : findComparisonWithWinnerAlone(evidence, comparisons);
  if (winnerAlone !== undefined) return reportPartialCommit(evidence, winnerAlone, 'failure');

  const wrongTables = findTablesThatMatchNoResult(comparisons);
  const anomalies = isDataRight ? [] : reportWrongData(evidence, comparisons, wrongTables);
  const remaining = comparisons.map((comparison) =>
    filterTables(comparison, (table) => !wrongTables.has(table)),
  );
  const matching = remaining.filter(isMatch);
  if (matching.length > 0)
    anomalies.push(...judgeMatchingResults(evidence, matching, anomalies, isDataRight));
  // Without a wrong table, the first report is already about the remaining tables.
  else if (wrongTables.size > 0) anomalies.push(...reportMixedResults(evidence, remaining, anomalies));
  return [...anomalies, ...judgeErrors(evidence)];
}

/**
 * Returns the comparison with the winner's data alone, if one request has succeeded and the other request was rejected
 * only because of the race. Any difference from that data is a leftover of the loser.
 */
function findComparisonWithWinnerAlone(
  evidence: Evidence,
  comparisons: readonly Comparison[],
): Comparison | undefined {
  const losers = evidence.trial.outcomes.flatMap((outcome, position) => (isOk(outcome) ? [] : position));
  if (losers.length !== 1 || hasSerialOutcome(evidence, losers[0])) return undefined;
  return comparisons.find((comparison) => comparison.losers.includes(losers[0]));
}

/** Returns the tables as `toTableKey` names them. */
function findTablesThatMatchNoResult(comparisons: readonly Comparison[]): Set<string> {
  const differingTables = comparisons.map(({ mismatches }) => new Set(mismatches.map(toTableKey)));
  return differingTables.reduce((common, tables) => common.intersection(tables));
}

/**
 * Reports tables that match different results, as when `orders` looks as if `pay` came first, and `payment` looks as if
 * `cancel` came first. Reports nothing if one of these tables already has an anomaly.
 */
function reportMixedResults(
  evidence: Evidence,
  comparisons: readonly Comparison[],
  reported: readonly JudgedAnomaly[],
): JudgedAnomaly[] {
  const mixedTables = new Set(comparisons.flatMap(({ mismatches }) => mismatches.map(({ table }) => table)));
  const isReported = reported.some(({ table = '' }) => mixedTables.has(table));
  return isReported ? [] : reportWrongData(evidence, comparisons, new Set());
}

/**
 * Checks that some matching result explains every success in the trial. Also records that result's excuses.
 *
 * @param matching the comparisons that have no mismatch outside the tables of `reported`
 * @param isDataRight whether all tables match one result. Only then are differences that are warnings worth reporting.
 */
function judgeMatchingResults(
  evidence: Evidence,
  matching: readonly Comparison[],
  reported: readonly JudgedAnomaly[],
  isDataRight: boolean,
): JudgedAnomaly[] {
  const successes = evidence.trial.outcomes.flatMap((outcome, position) => (isOk(outcome) ? position : []));
  const explaining = matching.filter(({ succeeded }) => successes.every((position) => succeeded[position]));
  const candidates = explaining.length > 0 ? explaining : matching;
  const [closest] = candidates.toSorted((a, b) => a.excuses.size - b.excuses.size);
  for (const [table, rule] of closest.excuses) evidence.excuses.set(table, rule);
  if (explaining.length === 0) return judgeUnexplainedSuccess(evidence, closest.succeeded, reported);
  return isDataRight ? reportWarnings(evidence, explaining) : [];
}
