/**
 * Judges a trial in which two requests have overlapped. There are three cases:
 *
 * 1. The data matches an allowed result. Then only the responses can be wrong.
 * 2. It matches none, and one request was rejected only because of the race. Its leftovers are a partial commit.
 * 3. It matches none for any other reason.
 */
import { isOk } from '../observation/observation.ts';
import { toTableKey } from '../observation/state.ts';
import { type Comparison, compareWithAllowedResults, filterTables } from './comparison.ts';
import { type Evidence, type JudgedAnomaly, hasSerialOutcome } from './evidence.ts';
import { reportWarnings, reportWrongData } from './pair-anomalies.ts';
import { reportPartialCommit } from './partial-commit.ts';
import { judgeErrors } from './responses.ts';
import { judgeUnexplainedSuccess } from './unexplained-success.ts';

const isMatch = ({ mismatches }: Comparison): boolean => mismatches.length === 0;

/** The first anomaly in the result is the likeliest cause of the other anomalies. */
export function judgePair(evidence: Evidence): JudgedAnomaly[] {
  const comparisons = compareWithAllowedResults(evidence);
  const matching = comparisons.filter(isMatch);
  if (matching.length > 0) return [...judgeRightData(evidence, matching), ...judgeErrors(evidence)];

  const withoutLoser = findComparisonWithoutLoser(evidence, comparisons);
  if (withoutLoser !== undefined) return reportPartialCommit(evidence, withoutLoser, 'failure');

  return [...judgeWrongData(evidence, comparisons), ...judgeErrors(evidence)];
}

/** Checks that the successes fit the data, and warns about differences that are only probably harmless. */
function judgeRightData(evidence: Evidence, matching: readonly Comparison[]): JudgedAnomaly[] {
  const { closest, explaining } = matchSuccesses(evidence, matching);
  evidence.excuses.addAll(closest.excuses);
  if (explaining.length === 0) return judgeUnexplainedSuccess(evidence, closest.succeeded, []);
  return reportWarnings(evidence, explaining);
}

/**
 * Returns the comparison with the data of the winner alone. Returns undefined unless one request has succeeded, and the
 * other request was rejected in a way that no serial order shows.
 */
function findComparisonWithoutLoser(
  evidence: Evidence,
  comparisons: readonly Comparison[],
): Comparison | undefined {
  const rejected = evidence.trial.outcomes.flatMap((outcome, position) => (isOk(outcome) ? [] : position));
  if (rejected.length !== 1 || hasSerialOutcome(evidence, rejected[0])) return undefined;
  return comparisons.find(({ losers }) => losers.includes(rejected[0]));
}

/**
 * Reports each table that matches no result, and then judges the remaining tables by themselves. That way, a known race
 * in one table cannot hide a new race in another table.
 */
function judgeWrongData(evidence: Evidence, comparisons: readonly Comparison[]): JudgedAnomaly[] {
  const wrongTables = findTablesThatMatchNoResult(comparisons);
  const reported = reportWrongData(evidence, comparisons, wrongTables);
  // Each table matches some result, but no result matches all tables. `reported` is already about that mixture.
  if (wrongTables.size === 0) return reported;
  const remaining = comparisons.map((comparison) =>
    filterTables(comparison, (table) => !wrongTables.has(table)),
  );
  return [...reported, ...judgeRemainingTables(evidence, remaining, reported)];
}

/** Returns the tables as `toTableKey` names them. */
function findTablesThatMatchNoResult(comparisons: readonly Comparison[]): Set<string> {
  const differingTables = comparisons.map(({ mismatches }) => new Set(mismatches.map(toTableKey)));
  return differingTables.reduce((common, tables) => common.intersection(tables));
}

/**
 * The remaining tables must all match the same result, and the successes must fit that result.
 *
 * @param remaining the comparisons without the tables that match no result
 * @param reported the anomalies for those tables
 */
function judgeRemainingTables(
  evidence: Evidence,
  remaining: readonly Comparison[],
  reported: readonly JudgedAnomaly[],
): JudgedAnomaly[] {
  const matching = remaining.filter(isMatch);
  if (matching.length === 0) return reportMixedResults(evidence, remaining, reported);
  const { closest, explaining } = matchSuccesses(evidence, matching);
  evidence.excuses.addAll(closest.excuses);
  return explaining.length === 0 ? judgeUnexplainedSuccess(evidence, closest.succeeded, reported) : [];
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
  if (reported.some(({ table }) => table !== undefined && mixedTables.has(table))) return [];
  const noWrongTables = new Set<string>();
  return reportWrongData(evidence, comparisons, noWrongTables);
}

interface SuccessMatch {
  /** The results in which every request succeeds that has succeeded in the trial. */
  readonly explaining: readonly Comparison[];
  /** The result with the fewest harmless differences. It is from `explaining`, unless that list is empty. */
  readonly closest: Comparison;
}

/** @param matching the comparisons that have no mismatch. There must be at least one. */
function matchSuccesses({ trial }: Evidence, matching: readonly Comparison[]): SuccessMatch {
  const successes = trial.outcomes.flatMap((outcome, position) => (isOk(outcome) ? position : []));
  const explaining = matching.filter(({ succeeded }) => successes.every((position) => succeeded[position]));
  const candidates = explaining.length > 0 ? explaining : matching;
  const [closest] = candidates.toSorted((a, b) => a.excuses.size - b.excuses.size);
  return { explaining, closest };
}
