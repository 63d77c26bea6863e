/**
 * Reports a partial commit: a request was rejected in a race, but some of its writes have stayed. For example, a
 * checkout takes the stock, fails on a duplicate key in `cart`, and does not give the stock back. The first failure is
 * named after the table where the request failed, because the race is there. The others are named after their tables.
 */
import type { Anomaly } from '../../history/external/races.ts';
import { listStatements } from '../observation/observation.ts';
import type { Mismatch } from '../observation/state.ts';
import type { Comparison } from './comparison.ts';
import { describeMismatch } from './describe-mismatch.ts';
import { type Evidence, groupReadTablesFirst, otherPosition } from './evidence.ts';
import { findFailedTable } from './failed-table.ts';
import { HANDLE_CONFLICT, USE_ONE_TRANSACTION } from './remedies.ts';
import { showData } from './show-data.ts';
import { describeOutcome, describePair } from './show.ts';

/**
 * Returns one anomaly for each table with leftovers. The first anomaly shows the rows of all tables.
 *
 * @param comparison the comparison with a result in which the loser has no part
 */
export function reportPartialCommit(
  evidence: Evidence,
  comparison: Comparison,
  severity: Anomaly['severity'],
): Anomaly[] {
  const { trial, trialState, aloneStates } = evidence;
  const { expected, mismatches, losers } = comparison;
  const [loser] = losers;
  const failedTable =
    severity === 'failure'
      ? findFailedTable(listStatements(trial, loser), [...aloneStates[loser], ...trialState])
      : undefined;

  const mismatchesByTable = groupReadTablesFirst(mismatches, evidence);
  return mismatchesByTable.map((tableMismatches, index) => {
    const [mismatch] = tableMismatches;
    const isFirst = index === 0;
    return {
      severity,
      kind: 'partial commit',
      origin: isFirst ? (failedTable ?? mismatch.table) : mismatch.table,
      sentence: describeLeftover(mismatch, comparison, evidence),
      remedy: `${USE_ONE_TRANSACTION} ${HANDLE_CONFLICT}`,
      ...showData(isFirst ? mismatchesByTable.flat() : tableMismatches, expected, evidence),
    };
  });
}

/** For example: "pay and pay at once left 2 rows in `payment`, although pay failed; pay alone leaves 1". */
function describeLeftover(
  mismatch: Mismatch,
  { expected, losers }: Comparison,
  { trial, trialState }: Evidence,
): string {
  const [loser] = losers;
  const { did, instead, verb } = describeMismatch(mismatch, trialState, expected);
  const loserOutcome = `${trial.requests[loser]} ${describeOutcome(trial.outcomes[loser])}`;
  const sentence = `${describePair(trial)} ${did}, although ${loserOutcome}`;
  const hasWinner = losers.length === 1;
  return hasWinner
    ? `${sentence}; ${trial.requests[otherPosition(loser)]} alone ${verb}s ${instead}`
    : sentence;
}
