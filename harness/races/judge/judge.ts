/**
 * Judges a trial by the data that it has left. Responses only give warnings: demanding that they match a serial order
 * too flags twice as many pairs, and no further harmful one.
 */
import { messageTemplate } from '../../history/failure-name.ts';
import type { Anomaly, RequestOutcome } from '../../history/external/races.ts';
import type { Observation, SerialRuns } from '../observation.ts';
import {
  findCause,
  findFailedTable,
  formatOrigin,
  suggestRemedy,
  type Cause,
  type Evidence,
} from './cause.ts';
import type { Noise } from './noise.ts';
import { describeMismatch, describeOutcome, showRows, toLine } from './show.ts';
import {
  isRedisKey,
  isSameState,
  isSameTable,
  listMismatches,
  measureDistance,
  pickRow,
  type Mismatch,
  type Row,
  type State,
} from './state.ts';

/** Data that a trial may leave, with the requests that have succeeded in leaving it. */
interface Explanation {
  readonly state: State;
  readonly succeeded: readonly boolean[];
}

const HANDLE_CONFLICT =
  'Handle the conflict: retry after a deadlock or a serialization failure, and respond to a duplicate with a 4xx.';
const ONE_TRANSACTION =
  'Write everything in one transaction. Make a call to another service safe to repeat, or use an outbox.';

const isOk = ({ type }: RequestOutcome): boolean => type === 'ok';
const namePair = ({ requests }: Observation): string => `${requests[0]} and ${requests[1]} at once`;

/** Judges two requests that ran at once. */
export function judgeSchedule(trial: Observation, serial: SerialRuns, noise: Noise): Anomaly | undefined {
  const [found, first, second, ...orders] = noise.mask([trial, ...serial.alone, ...serial.orders]);
  const evidence = { trial, orders: serial.orders, found, alone: [first, second], mismatches: [] };
  const matching = listExplanations(evidence, serial, orders).filter(({ state }) =>
    isSameState(state, found),
  );
  if (matching.length === 0) {
    const loser = trial.outcomes.findIndex((one, at) => !isOk(one) && !isUsual(evidence, at));
    const isPartial = loser >= 0 && isOk(trial.outcomes[1 - loser]);
    return toLines(isPartial ? reportPartialCommit(evidence, loser) : reportWrongData(evidence, orders));
  }
  if (!matching.some(({ succeeded }) => trial.outcomes.every((one, at) => !isOk(one) || succeeded[at])))
    return toLines(reportSuccess(evidence));
  const failed = trial.outcomes.findIndex(({ type }, at) => type === 'failed' && !isUsual(evidence, at));
  return failed < 0 ? undefined : toLines(reportError(evidence, failed));
}

function listExplanations(evidence: Evidence, serial: SerialRuns, orders: readonly State[]): Explanation[] {
  const { requests, outcomes } = evidence.trial;
  const explanations = orders.flatMap((state, at) => {
    const succeeded = serial.orders[at].outcomes.map(isOk);
    const mirrored = requests[0] === requests[1] ? [{ state, succeeded: succeeded.toReversed() }] : [];
    return [{ state, succeeded }, ...mirrored];
  });
  if (!outcomes.some(isOk)) explanations.push({ state: [], succeeded: [false, false] });
  for (const [at, state] of evidence.alone.entries()) {
    // Two wrong passwords must count two attempts. A request that only the race has turned away need not count one.
    if (isOk(outcomes[1 - at]) || (!isOk(outcomes[at]) && isUsual(evidence, 1 - at))) continue;
    explanations.push({ state, succeeded: [false, false].with(at, isOk(serial.alone[at].outcomes[0])) });
  }
  return explanations;
}

/** Whether the request fails in a serial order too, or is refused there for the same reason. */
function isUsual({ trial, orders }: Evidence, at: number): boolean {
  const summarize = ({ type, message = '' }: RequestOutcome): string =>
    type === 'refused' ? `${type} ${messageTemplate(message)}` : type;
  return orders
    .flatMap(({ outcomes }) => outcomes.filter((_, each) => trial.requests[each] === trial.requests[at]))
    .some((outcome) => summarize(outcome) === summarize(trial.outcomes[at]));
}

function reportWrongData(evidence: Evidence, orders: readonly State[]): Anomaly {
  const { trial, found } = evidence;
  const [{ expected, mismatches }] = orders
    .map((state) => ({ expected: state, mismatches: listMismatches(found, state) }))
    .sort((a, b) => measureDistance(a.mismatches) - measureDistance(b.mismatches));
  const cause = findCause({ ...evidence, mismatches }) as Cause;
  const shown =
    mismatches.find((each) => pickRow(each) === cause.row) ??
    mismatches.find((each) => isSameTable(each, cause.row)) ??
    mismatches[0];
  const columns = shown.columns.filter((column) => column === cause.column).concat(shown.columns);
  const { did, instead, verb } = describeMismatch({ ...shown, columns }, found, expected);
  return {
    severity: 'failure',
    kind: cause.kind,
    origin: formatOrigin(cause),
    sentence: `${namePair(trial)} ${did}; one after the other, they ${verb} ${instead}`,
    remedy: suggestRemedy(cause),
    rows: showRows([shown, ...mismatches], found, expected),
  };
}

function reportPartialCommit(evidence: Evidence, loser: number): Anomaly {
  const { trial, found } = evidence;
  const expected = evidence.alone[1 - loser];
  const mismatches = listMismatches(found, expected);
  const { did, instead, verb } = describeMismatch(mismatches[0], found, expected);
  const outcome = `${trial.requests[loser]} ${describeOutcome(trial.outcomes[loser])}`;
  return {
    severity: 'failure',
    kind: 'partial commit',
    origin: findFailedTable(evidence, loser) ?? mismatches[0].table,
    sentence: `${namePair(trial)} ${did}, although ${outcome}; ${trial.requests[1 - loser]} alone ${verb}s ${instead}`,
    remedy: `${ONE_TRANSACTION} ${HANDLE_CONFLICT}`,
    rows: showRows(mismatches, found, expected),
  };
}

function reportSuccess(evidence: Evidence): Anomaly {
  const { trial, found } = evidence;
  const cause = findCause(evidence);
  const winners = trial.requests.filter((_, at) => isOk(trial.outcomes[at]));
  const [claim, loser] =
    winners.length === 2 ? ['both succeeded', 'one'] : [`let ${winners[0]} succeed`, 'it'];
  return {
    severity: 'warning',
    kind: 'unexplained success',
    origin: cause === undefined ? (found.at(0)?.table ?? winners.toSorted()[0]) : formatOrigin(cause),
    sentence: `${namePair(trial)} ${claim}, but left the data of an order in which ${loser} does not`,
    remedy:
      'If only one may succeed, write with a condition (UPDATE … WHERE), and refuse if that changed no row.',
    rows: [],
  };
}

function reportError(evidence: Evidence, at: number): Anomaly {
  const { trial } = evidence;
  const outcome = `${trial.requests[at]} ${describeOutcome(trial.outcomes[at])}`;
  return {
    severity: 'warning',
    kind: 'concurrent error',
    origin: findFailedTable(evidence, at) ?? trial.requests[at],
    sentence: `with ${namePair(trial)}, ${outcome}; one after the other, it does not`,
    remedy: HANDLE_CONFLICT,
    rows: [],
  };
}

/** Judges a request whose connection was broken, against a run of it alone without a fault. */
export function judgeBreak(trial: Observation, alone: Observation, noise: Noise): Anomaly | undefined {
  const [found, expected] = noise.mask([trial, alone]);
  const mismatches = listMismatches(found, expected);
  const lost = mismatches.find((each) => isMissing(each) && !expires(pickRow(each)));
  const shown = lost ?? mismatches.at(0);
  if (shown === undefined) return undefined;
  const { did, instead, verb } = describeMismatch(shown, found, expected);
  const rows = showRows([shown, ...mismatches], found, expected);
  const request = `with a broken connection, ${trial.requests[0]}`;
  if (isOk(trial.outcomes[0]))
    return toLines({
      severity: lost === undefined ? 'warning' : 'failure',
      kind: lost === undefined ? 'other data after an error' : 'lost write',
      origin: shown.table,
      sentence: `${request} reported success, but ${did}; without the fault, it ${verb}s ${instead}`,
      remedy: `Let an error in writing \`${shown.table}\` or in the COMMIT fail the request, or retry the transaction.`,
      rows,
    });
  // What a request leaves beside its data, such as a record of the error, is not a part of it.
  const extra = new Set(mismatches.filter((each) => each.expected === undefined).map(pickRow));
  const part = found.find((row) => !extra.has(row) && !expires(row));
  if (lost === undefined || part === undefined) return undefined;
  const kept = describeMismatch(listMismatches([part], [])[0], found, []).did;
  return toLines({
    severity: 'warning',
    kind: 'commits in parts',
    // The tables would give each of its statements a name of its own.
    origin: trial.requests[0],
    sentence: `${request} stopped halfway: it ${kept}, but ${did}`,
    remedy: ONE_TRANSACTION,
    rows,
  });
}

/** Whether the run has left out a write, and not only written something else. */
function isMissing({ found, expected, columns }: Mismatch): boolean {
  if (found === undefined || expected === undefined) return found === undefined;
  const isUnwritten = (column: string): boolean => (found.cells.get(column) ?? 'null') === 'null';
  return (
    expected.after === null || columns.some((column) => expected.cells.has(column) && isUnwritten(column))
  );
}

function expires(row: Row): boolean {
  return isRedisKey(row) && (row.after ?? row.before)?.['expires'] === true;
}

function toLines({ origin, sentence, remedy, ...rest }: Anomaly): Anomaly {
  return { ...rest, origin: toLine(origin), sentence: toLine(sentence), remedy: toLine(remedy) };
}
