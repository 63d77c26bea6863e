/** Judges what the requests have responded, once their data has been compared (pair.ts). */
import type { Json } from '../../base/json.ts';
import type { Anomaly } from '../../history/external/races.ts';
import { type Experiment, isOk, listStatements } from '../observation/observation.ts';
import {
  type Row,
  type State,
  filterTable,
  isInserted,
  isSameState,
  toMismatch,
} from '../observation/state.ts';
import { type ObservedStatement, hasFailed, mayWrite, tookEffect } from '../observation/statement.ts';
import { FRESH, UNKNOWN, isNumber, isTime, maskTimes } from '../observation/words.ts';
import { findFailedTable, listCauses, nameCause } from './cause.ts';
import { type Evidence, type JudgedAnomaly, hasSerialOutcome, listSerialOutcomes } from './evidence.ts';
import type { Subjects } from './exemptions.ts';
import { HANDLE_CONFLICT } from './remedies.ts';
import { describeMismatch, describeOutcome, describePair, showMessage } from './show.ts';
import { findDecision } from './stale-read.ts';

/**
 * For a trial whose data is that of an order in which one of its successes is a refusal.
 *
 * @param succeeded which requests succeed in that order
 * @param reported the anomalies in the data. They may account for the successes.
 */
export function judgeSuccesses(
  whole: Evidence,
  succeeded: readonly boolean[],
  reported: readonly Anomaly[],
): JudgedAnomaly[] {
  const { trial, profile, excuses } = whole;
  const narrow = (state: State): State => {
    const data = profile.bookkeeping.strip(state, trial.requests);
    // If there is nothing else, a counter is the data under test.
    return (data.length > 0 ? data : state).filter(
      (row) => !reported.some(({ table }) => table === row.table),
    );
  };
  const evidence = { ...whole, found: narrow(whole.found), aloneStates: whole.aloneStates.map(narrow) };
  const { found, aloneStates } = evidence;
  const cause = listCauses(evidence, []).at(0);
  const row = cause?.row ?? (reported.length > 0 ? undefined : [...found, ...aloneStates.flat()].at(0));
  if (row === undefined) return [];
  const haveBothSucceeded = trial.outcomes.every(isOk);
  if (haveBothSucceeded && excuses.grant(row.table, 'doubleSuccess', compareSuccesses(evidence, row)))
    return [];
  const left = filterTable(found, row).find(({ id }) => id === row.id);
  const { did } = describeMismatch(
    left === undefined ? toMismatch(undefined, row) : toMismatch(left),
    found,
    [],
    cause?.column,
  );
  const overruled = trial.requests.find(
    (_, position) => isOk(trial.outcomes[position]) && !succeeded[position],
  );
  const successes = haveBothSucceeded ? 'both succeeded' : `let ${overruled} succeed`;
  const loser =
    trial.requests[0] === trial.requests[1] && haveBothSucceeded ? 'the second request' : overruled;
  const kind = 'unexplained success';
  const causes = cause === undefined ? [] : [cause, ...(cause.formerly ?? [])].map(nameCause);
  return [
    {
      severity: 'failure',
      kind,
      origin: cause === undefined ? row.table : nameCause(cause).origin,
      sentence: `${describePair(trial)} ${successes}, but ${did}, as if ${loser} had been turned away`,
      remedy:
        'If only one request may succeed, write with a condition (UPDATE … WHERE), and refuse if that changed no row.',
      rows: [],
      table: row.table,
      // Other schedules of the same race spoil the data, and releases have failed only those.
      formerNames: [...causes, ...causes.slice(1).map(({ origin }) => ({ kind, origin }))],
      decidedBy: findDecision(evidence, row),
    },
  ];
}

/** @param claimed the row that decides. An amount elsewhere only follows it, as a count of comments does. */
function compareSuccesses({ trial, aloneStates }: Evidence, claimed: Row): Subjects['doubleSuccess'] {
  const [firstResult, secondResult] = trial.results.map(maskTimes);
  const isAmount = (value: Json | undefined): boolean =>
    typeof value !== 'object' && isNumber(String(value)) && !isTime(String(value));
  const columns = [...claimed.cells.keys()].filter((column) => claimed.roles?.[column] !== 'reference');
  const hasToken = ({ cells }: Row): boolean =>
    [FRESH, UNKNOWN].some((mask) => [...cells.values()].join().includes(mask));
  const tokenRows = aloneStates[0].filter((row) => !isInserted(row) && hasToken(row));
  const [fewer, more] = [0, 1]
    .map((position) =>
      listStatements(trial, position).filter((statement) =>
        tokenRows.some((row) => mayWrite(statement, row)),
      ),
    )
    .sort((a, b) => a.length - b.length);
  const hasStopped = fewer.length < more.length && !fewer.some(tookEffect);
  return {
    areAlike: firstResult === secondResult && isSameState(aloneStates[0], aloneStates[1]),
    takesAmount: columns.some((column) => isAmount(claimed.before?.[column])),
    setsToken: tokenRows.length > 0,
    hasSecondStopped: trial.requests[0] === trial.requests[1] && hasStopped,
  };
}

/** Warns about an error that no serial order has, also if the application passes it on as a refusal. */
export function judgeErrors(evidence: Evidence): Anomaly[] {
  const { trial, found, aloneStates } = evidence;
  return trial.outcomes.flatMap((outcome, position): Anomaly[] => {
    const statements = listStatements(trial, position);
    const isValid = listSerialOutcomes(evidence, position).every(isOk);
    const isLeaked = outcome.type === 'refused' && isValid && statements.some(hasFailed);
    const isNewError = outcome.type === 'failed' && !hasSerialOutcome(evidence, position);
    if (!isLeaked && !isNewError) return [];
    const table = findFailedTable(statements, [...aloneStates[position], ...found]);
    const ending = `with ${describePair(trial)}, ${trial.requests[position]} ${describeOutcome(outcome)}`;
    const anomaly = {
      severity: 'warning',
      kind: isLeaked ? 'concurrent refusal' : 'concurrent error',
      origin: table ?? trial.requests[position],
      sentence: isLeaked
        ? `${ending} after an error of the database; one after the other, it succeeds`
        : `${ending}; one after the other, it does not`,
      remedy: isLeaked
        ? 'The request was valid. Retry it after the error, or write with INSERT … ON CONFLICT.'
        : HANDLE_CONFLICT,
      rows: [],
    } as const;
    return [nameByError(table === undefined ? anomaly : { ...anomaly, table }, statements)];
  });
}

/** Warns about a request that fails whenever it follows the other. The comparison with serial orders accepts that. */
export function judgeSerialError({ schedule, trial, alone }: Experiment): Anomaly[] {
  const { requests, outcomes } = trial;
  if (schedule.order.length === 1) return [];
  const [first, second] = schedule.order;
  if (outcomes[second].type !== 'failed' || alone[second].outcomes[0].type === 'failed') return [];
  const name = requests[second];
  const anomaly: Anomaly = {
    severity: 'warning',
    kind: 'serial error',
    origin: name,
    sentence: `after ${requests[first]}, ${name} ${describeOutcome(outcomes[second])}; alone, it does not`,
    remedy: `Let ${name} expect the data that ${requests[first]} leaves, and refuse with a 4xx if need be.`,
    rows: [],
  };
  return [nameByError(anomaly, listStatements(trial, second))];
}

/**
 * A duplicate key and a serialization failure in one table need different fixes, so each is a warning of its own.
 *
 * @param statements those of the request that has failed. It has got over all its errors but the last.
 */
export function nameByError(warning: Anomaly, statements: readonly ObservedStatement[]): JudgedAnomaly {
  const failed = statements.findLast(({ reply }) => reply.errorCode !== undefined);
  if (failed?.reply.errorCode === undefined) return warning;
  const { kind, origin, sentence } = warning;
  const { errorCode } = failed.reply;
  return {
    ...warning,
    origin: `${origin}, ${errorCode}`,
    sentence: `${sentence}. The database replied with ${showMessage(failed.outcome)}`,
    errorCode,
    formerNames: [{ kind, origin }],
  };
}
