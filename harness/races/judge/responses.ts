/** Warns about requests that end in an error only because of another request, even if the data is right. */
import type { Anomaly } from '../../history/external/races.ts';
import { type Experiment, isOk, listStatements } from '../observation/observation.ts';
import { type ObservedStatement, hasFailed } from '../observation/statement.ts';
import { type Evidence, type JudgedAnomaly, hasSerialOutcome, listSerialOutcomes } from './evidence.ts';
import { findFailedTable } from './failed-table.ts';
import { redactMessage } from './redact.ts';
import { HANDLE_CONFLICT } from './remedies.ts';
import { describeOutcome, describePair } from './show.ts';

/** For each kind of warning about overlapping requests: how its sentence ends, and the fix. */
const WORDING = {
  'concurrent error': { ending: '; one after the other, it does not', remedy: HANDLE_CONFLICT },
  'concurrent refusal': {
    ending: ' after an error of the database; one after the other, it succeeds',
    remedy: 'The request was valid. Retry it after the error, or write with INSERT … ON CONFLICT.',
  },
};

/** Returns a warning for each of two overlapping requests that has met an error that no serial order has. */
export function judgeErrors(evidence: Evidence): Anomaly[] {
  const { trial, trialState, aloneStates } = evidence;
  return trial.outcomes.flatMap((outcome, position) => {
    const kind = classifyError(evidence, position);
    if (kind === undefined) return [];
    const request = trial.requests[position];
    const statements = listStatements(trial, position);
    const table = findFailedTable(statements, [...aloneStates[position], ...trialState]);
    const { ending, remedy } = WORDING[kind];
    const warning: Anomaly = {
      severity: 'warning',
      kind,
      origin: table ?? request,
      sentence: `with ${describePair(trial)}, ${request} ${describeOutcome(outcome)}${ending}`,
      remedy,
      rows: [],
    };
    return nameByError(table === undefined ? warning : { ...warning, table }, statements);
  });
}

/** Returns undefined if the outcome of the request deserves no warning. */
function classifyError(evidence: Evidence, position: number): keyof typeof WORDING | undefined {
  const { trial } = evidence;
  const { type } = trial.outcomes[position];
  if (type === 'failed') return hasSerialOutcome(evidence, position) ? undefined : 'concurrent error';
  if (type !== 'refused') return undefined;
  // An application may pass a database error on as a refusal, as when it responds to a deadlock with status 409.
  const isValidRequest = listSerialOutcomes(evidence, position).every(isOk);
  const hasDatabaseError = listStatements(trial, position).some(hasFailed);
  return isValidRequest && hasDatabaseError ? 'concurrent refusal' : undefined;
}

/**
 * Judges a trial that is itself a serial order, and warns if its second request fails there but not alone. No other
 * check would show that error, because the serial orders define what is correct.
 */
export function judgeSerialError({ schedule, trial, alone }: Experiment): Anomaly[] {
  const { requests, outcomes } = trial;
  if (schedule.order.length === 1) return [];
  const [firstPosition, secondPosition] = schedule.order;
  const outcome = outcomes[secondPosition];
  if (outcome.type !== 'failed' || alone[secondPosition].outcomes[0].type === 'failed') return [];
  const first = requests[firstPosition];
  const second = requests[secondPosition];
  const warning: Anomaly = {
    severity: 'warning',
    kind: 'serial error',
    origin: second,
    sentence: `after ${first}, ${second} ${describeOutcome(outcome)}; alone, it does not`,
    remedy: `Let ${second} expect the data that ${first} leaves, and refuse with a 4xx if need be.`,
    rows: [],
  };
  return [nameByError(warning, listStatements(trial, secondPosition))];
}

/**
 * Adds the code of the database's error to the name of a warning: `concurrent error [entry, SQLSTATE 40001]`. A
 * duplicate key and a serialization failure in one table need different fixes, so they must be different findings.
 *
 * @param statements the statements of the failed request. Only their last error counts, because the request has gone on
 *   after any earlier error.
 */
export function nameByError(warning: Anomaly, statements: readonly ObservedStatement[]): JudgedAnomaly {
  const failed = statements.findLast(({ reply }) => reply.errorCode !== undefined);
  if (failed?.reply.errorCode === undefined) return warning;
  const { origin, sentence } = warning;
  const { errorCode } = failed.reply;
  return {
    ...warning,
    origin: `${origin}, ${errorCode}`,
    sentence: `${sentence}. The database replied with ${redactMessage(failed.outcome)}`,
    errorCode,
  };
}
