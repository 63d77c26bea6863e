/**
 * Judges a request that has reported success, although the data matches a serial order in which it is refused. For
 * example, two users book the last seat at once and both get status 201, but only one booking is stored.
 */
import type { Anomaly } from '../../history/external/races.ts';
import { type Observation, isOk } from '../observation/observation.ts';
import { type Row, type State, filterByTable, toMismatch } from '../observation/state.ts';
import { nameCause } from './cause.ts';
import { describeMismatch } from './describe-mismatch.ts';
import { compareSuccesses } from './double-success.ts';
import type { Evidence, JudgedAnomaly } from './evidence.ts';
import { rankCauses } from './ranking.ts';
import { describePair } from './show.ts';
import { findDecidingStatement } from './stale-read.ts';

export const UNEXPLAINED_SUCCESS = 'unexplained success';

/**
 * Returns one failure, or nothing if the success is harmless or follows from a reported anomaly.
 *
 * @param succeededSerially for each request: whether it succeeds in the result that matches the data
 * @param reported the anomalies that were already found in the data
 */
export function judgeUnexplainedSuccess(
  fullEvidence: Evidence,
  succeededSerially: readonly boolean[],
  reported: readonly Anomaly[],
): JudgedAnomaly[] {
  const evidence = keepUnreportedData(fullEvidence, reported);
  const { trial, trialState, aloneStates, excuses } = evidence;
  // No row is wrong, so a cause can only be a row that both requests use up, such as the seat.
  const cause = rankCauses(evidence, []).at(0);
  // The reported anomalies account for the success, unless both requests also use up a row in another table.
  if (cause === undefined && reported.length > 0) return [];
  // Without a cause, any changed row names the anomaly. If the requests change nothing, no success can be wrong.
  const row = cause?.row ?? [...trialState, ...aloneStates.flat()].at(0);
  if (row === undefined) return [];
  const isHarmless =
    trial.outcomes.every(isOk) &&
    excuses.tryExcuse(row.table, 'doubleSuccess', compareSuccesses(evidence, row));
  if (isHarmless) return [];

  const did = describeRow(row, cause?.column, trialState);
  return [
    {
      severity: 'failure',
      kind: UNEXPLAINED_SUCCESS,
      origin: cause === undefined ? row.table : nameCause(cause).origin,
      sentence: describeSuccess(trial, succeededSerially, did),
      remedy:
        'If only one request may succeed, write with a condition (UPDATE … WHERE), and refuse if that changed no row.',
      rows: [],
      table: row.table,
      decidedBy: findDecidingStatement(evidence, row),
    },
  ];
}

/** Removes the tables that already have an anomaly, and bookkeeping such as access logs and rate limiters. */
function keepUnreportedData(evidence: Evidence, reported: readonly Anomaly[]): Evidence {
  const { trial, profile, trialState, aloneStates } = evidence;
  const filterState = (state: State): State => {
    const withoutBookkeeping = profile.bookkeeping.strip(state, trial.requests);
    // If the requests write nothing else, the counter of a rate limiter is the data under test.
    const rows = withoutBookkeeping.length > 0 ? withoutBookkeeping : state;
    return rows.filter((row) => !reported.some(({ table }) => table === row.table));
  };
  return { ...evidence, trialState: filterState(trialState), aloneStates: aloneStates.map(filterState) };
}

/** Says how the overlapping requests have left the row, which may come from another run. */
function describeRow(row: Row, column: string | undefined, trialState: State): string {
  const trialRow = filterByTable(trialState, row).find(({ id }) => id === row.id);
  // `describeMismatch` needs a difference: either the row's change is missing, or it is set against no change at all.
  const mismatch = trialRow === undefined ? toMismatch(undefined, row) : toMismatch(trialRow);
  return describeMismatch(mismatch, trialState, [], column).did;
}

/** @param did what the requests have done to the data, such as "left `seat.owner` at "ann"" */
function describeSuccess(trial: Observation, succeededSerially: readonly boolean[], did: string): string {
  const { requests, outcomes } = trial;
  const unexplained = requests.find(
    (_, position) => isOk(outcomes[position]) && !succeededSerially[position],
  );
  const haveBothSucceeded = outcomes.every(isOk);
  const successes = haveBothSucceeded ? 'both succeeded' : `let ${unexplained} succeed`;
  const loser = haveBothSucceeded && requests[0] === requests[1] ? 'the second request' : unexplained;
  return `${describePair(trial)} ${successes}, but ${did}, as if ${loser} had been turned away`;
}
