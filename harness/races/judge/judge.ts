/**
 * Judges a trial by the data that it has left. Responses only give warnings: demanding that they match a serial order
 * too flags twice as many pairs, and no further harmful one.
 */
import { messageTemplate } from '../../history/failure-name.ts';
import type { Anomaly, RequestOutcome } from '../../history/external/races.ts';
import type { Observation, SerialRuns } from '../observation.ts';
import { findCause, formatOrigin, mentions, suggestRemedy, type Cause, type Evidence } from './cause.ts';
import type { Noise } from './noise.ts';
import { describeMismatch, describeOutcome, showRows, toLine } from './show.ts';
import {
  isRedisKey,
  isSameState,
  isSameTable,
  listMismatches,
  measureDistance,
  type Mismatch,
  type State,
} from './state.ts';

/** Data that a trial may leave, with the requests that have succeeded in leaving it. */
interface Explanation {
  readonly state: State;
  readonly succeeded: readonly boolean[];
}

const isOk = ({ type }: RequestOutcome): boolean => type === 'ok';

/** Judges two requests that ran at once. */
export function judgeSchedule(trial: Observation, serial: SerialRuns, noise: Noise): Anomaly | undefined {
  const [found, first, second, ...states] = noise.mask([trial, ...serial.alone, ...serial.orders]);
  const alone = [first, second];
  const matching = listExplanations(trial, serial, alone, states).filter(({ state }) =>
    isSameState(state, found),
  );
  const evidence = { trial, orders: serial.orders, found, alone, mismatches: [] };
  if (matching.length === 0) return reportWrongData(evidence, states);
  const isExplained = matching.some(({ succeeded }) =>
    trial.outcomes.every((one, at) => !isOk(one) || succeeded[at]),
  );
  return isExplained ? reportError(evidence) : reportSuccess(evidence);
}

function listExplanations(
  trial: Observation,
  serial: SerialRuns,
  alone: State[],
  orders: State[],
): Explanation[] {
  const explanations = orders.flatMap((state, at) => {
    const succeeded = serial.orders[at].outcomes.map(isOk);
    const isTwice = trial.requests[0] === trial.requests[1];
    return (isTwice ? [succeeded, succeeded.toReversed()] : [succeeded]).map((each) => ({
      state,
      succeeded: each,
    }));
  });
  if (!trial.outcomes.some(isOk)) explanations.push({ state: [], succeeded: [false, false] });
  for (const at of [0, 1]) {
    const other = trial.outcomes[1 - at];
    // A refusal that counts an attempt in serial runs must count it here too. One that only a race causes need not.
    const isUsual = listSerialOutcomes(trial, serial.orders, 1 - at).some(
      ({ type, message = '' }) =>
        type === other.type && messageTemplate(message) === messageTemplate(other.message ?? ''),
    );
    if (isOk(other) || (isUsual && !isOk(trial.outcomes[at]))) continue;
    explanations.push({
      state: alone[at],
      succeeded: [0, 1].map((each) => each === at && isOk(serial.alone[at].outcomes[0])),
    });
  }
  return explanations;
}

function listSerialOutcomes(
  { requests }: Observation,
  orders: readonly Observation[],
  at: number,
): RequestOutcome[] {
  return orders.flatMap(({ outcomes }) => outcomes.filter((_, each) => requests[each] === requests[at]));
}

function reportWrongData(evidence: Evidence, orders: readonly State[]): Anomaly {
  const { trial, found } = evidence;
  const [{ expected, mismatches }] = orders
    .map((state) => ({ expected: state, mismatches: listMismatches(found, state) }))
    .sort((a, b) => measureDistance(a.mismatches) - measureDistance(b.mismatches));
  const cause = findCause({ ...evidence, mismatches }) as Cause;
  const sorted = mismatches.toSorted(
    (a, b) => Number(isSameTable(b, cause.row)) - Number(isSameTable(a, cause.row)),
  );
  const shown = sorted[0].columns.includes(cause.column ?? '')
    ? { ...sorted[0], columns: [cause.column ?? ''] }
    : sorted[0];
  const [did, instead] = describeMismatch(shown, found, expected);
  const verb = /^made/.test(did)
    ? 'make'
    : /^deleted/.test(did)
      ? 'delete'
      : /^called/.test(did)
        ? 'send'
        : 'leave';
  return {
    severity: 'failure',
    kind: cause.kind,
    origin: toLine(formatOrigin(cause)),
    sentence: toLine(`${namePair(trial)} ${did}; one after the other, they ${verb} ${instead}`),
    remedy: toLine(suggestRemedy(cause)),
    rows: showRows(sorted, found, expected),
  };
}

function reportSuccess(evidence: Evidence): Anomaly {
  const { trial, found } = evidence;
  const cause = findCause(evidence);
  const winners = trial.requests.filter((_, at) => isOk(trial.outcomes[at]));
  const [claim, loser] =
    winners.length === 2 ? ['both succeeded', 'one'] : [`let ${winners[0]} succeed`, 'it'];
  return warn(
    'unexplained success',
    cause === undefined ? (found.at(0)?.table ?? listNames(trial)) : formatOrigin(cause),
    `${namePair(trial)} ${claim}, but left the data of an order in which ${loser} does not`,
    'If only one may succeed, write with a condition (UPDATE … WHERE), and refuse if that changed no row.',
  );
}

function reportError({ trial, orders, found, alone }: Evidence): Anomaly | undefined {
  const at = trial.outcomes.findIndex(
    ({ type }, each) =>
      type === 'failed' && !listSerialOutcomes(trial, orders, each).some((one) => one.type === type),
  );
  if (at < 0) return undefined;
  const own = trial.statements.filter(({ by }) => by === at);
  // A request that does not find its row any more fails after a statement that has succeeded.
  const suspects = [
    ...own.filter(({ outcome }) => outcome.startsWith('error')).slice(0, 1),
    ...own.toReversed(),
  ];
  const written = [...alone[at], ...found];
  const table = suspects.flatMap((one) => written.find((row) => mentions(one, row)) ?? []).at(0)?.table;
  const outcome = `${trial.requests[at]} ${describeOutcome(trial.outcomes[at])}`;
  return warn(
    'concurrent error',
    table ?? trial.requests[at],
    `with ${namePair(trial)}, ${outcome}; one after the other, it does not`,
    'Handle the conflict: retry after a deadlock or a serialization failure, and respond to a duplicate with a 4xx.',
  );
}

/** Judges a request whose connection was broken, against a run of it alone without a fault. */
export function judgeBreak(trial: Observation, alone: Observation, noise: Noise): Anomaly | undefined {
  const [found, expected] = noise.mask([trial, alone]);
  const mismatches = listMismatches(found, expected);
  const lasting = mismatches.filter((each) => !expires(each));
  const [name] = trial.requests;
  const report = (shown: Mismatch, anomaly: Omit<Anomaly, 'sentence' | 'rows'>): Anomaly => {
    const [did, instead] = describeMismatch(shown, found, expected);
    const outcome = isOk(trial.outcomes[0])
      ? 'reported success, but'
      : 'did not succeed, but kept a part of its work: it';
    return {
      ...anomaly,
      origin: toLine(anomaly.origin),
      remedy: toLine(anomaly.remedy),
      sentence: toLine(`with a broken connection, ${name} ${outcome} ${did}; without the fault, ${instead}`),
      rows: showRows([shown, ...mismatches.filter((each) => each !== shown)], found, expected),
    };
  };
  if (!isOk(trial.outcomes[0])) {
    const missing = lasting.find(isMissing);
    // What it leaves beside its data, such as a record of the error, is not a part of it.
    const extra = new Set(mismatches.map((each) => (each.expected === undefined ? each.found : undefined)));
    const hasPart = found.some((row) => !extra.has(row) && !expires({ found: row }));
    if (missing === undefined || !hasPart) return undefined;
    const remedy =
      'Write everything in one transaction. Make a call to another service safe to repeat, or use an outbox.';
    return report(missing, { severity: 'warning', kind: 'commits in parts', origin: name, remedy });
  }
  const lost = lasting.find(isMissing);
  const shown = lost ?? mismatches.at(0);
  if (shown === undefined) return undefined;
  return report(shown, {
    severity: lost === undefined ? 'warning' : 'failure',
    kind: lost === undefined ? 'other data after an error' : 'lost write',
    origin: shown.table,
    remedy: `Let an error in writing \`${shown.table}\` or in the COMMIT fail the request, or retry the transaction.`,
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

function expires({ found, expected }: Partial<Mismatch>): boolean {
  const row = expected ?? found;
  return row !== undefined && isRedisKey(row) && (row.after ?? row.before)?.['expires'] === true;
}

function warn(kind: string, origin: string, sentence: string, remedy: string): Anomaly {
  return { severity: 'warning', kind, origin: toLine(origin), sentence: toLine(sentence), remedy, rows: [] };
}

function namePair({ requests }: Observation): string {
  return `${requests[0]} and ${requests[1]} at once`;
}

function listNames({ requests }: Observation): string {
  return [...new Set(requests)].sort().join(', ');
}
