/**
 * Lists the data that a correct application may leave after two requests have overlapped. Besides the serial orders,
 * that is the data of one request alone, or no change at all, because an application may reject a request that meets a
 * conflict, such as a deadlock.
 */
import { isOk } from '../observation/observation.ts';
import type { State } from '../observation/state.ts';
import { type Evidence, hasSerialOutcome, otherPosition } from './evidence.ts';

export interface AllowedResult {
  readonly expected: State;
  /** For each position: whether that request succeeds in this result. */
  readonly succeeded: readonly boolean[];
  /** The positions of the requests that must have left no data, if the trial is to match this result. */
  readonly losers: readonly number[];
}

export function listAllowedResults(evidence: Evidence): AllowedResult[] {
  return [
    ...listSerialResults(evidence),
    ...listEmptyResults(evidence),
    ...listResultsOfOneRequest(evidence),
  ];
}

function listSerialResults({ trial, serialRuns, serialStates }: Evidence): AllowedResult[] {
  const areCopies = trial.requests[0] === trial.requests[1];
  return serialStates.flatMap((expected, index) => {
    const result = { expected, succeeded: serialRuns[index].outcomes.map(isOk), losers: [] };
    // Two copies of one request run in only one serial order, which stands for both orders.
    return areCopies ? [result, { ...result, succeeded: result.succeeded.toReversed() }] : [result];
  });
}

function listEmptyResults(evidence: Evidence): AllowedResult[] {
  if (evidence.trial.outcomes.some(isOk)) return [];
  const losers = [0, 1].filter((position) => !hasSerialOutcome(evidence, position));
  return [{ expected: [], succeeded: [false, false], losers }];
}

function listResultsOfOneRequest(evidence: Evidence): AllowedResult[] {
  const { trial, alone, aloneStates } = evidence;
  const hasSucceeded = trial.outcomes.map(isOk);
  const results: AllowedResult[] = [];
  for (const [position, expected] of aloneStates.entries()) {
    const loser = otherPosition(position);
    if (hasSucceeded[loser]) continue;
    // Two logins with wrong passwords are both refused, as in a serial order, and must count as two failed attempts.
    // So if neither request has succeeded, only a request that was rejected because of the race may leave nothing.
    if (!hasSucceeded[position] && hasSerialOutcome(evidence, loser)) continue;
    const succeeded = [false, false].with(position, isOk(alone[position].outcomes[0]));
    results.push({ expected, succeeded, losers: [loser] });
  }
  return results;
}
