/**
 * Idempotent requests: however often a request is sent, it has one effect. `request` adds its value, a positive number,
 * to the total of its key. Calls with the same key and value are the same request. `read` returns the total.
 *
 * No read may exceed the sum of the requests that may have had an effect, each counted once. A final read must also
 * reach the sum of the acknowledged ones. Other reads may be stale.
 */
import { firstIndexWhere } from '../../harness/base/searching.ts';
import type { Call } from '../../harness/history/operation.ts';
import { byKey } from '../common/calls.ts';
import { type Answered, Element, Elements, callsOf, returnOf } from '../common/elements.ts';
import {
  type Anomaly,
  type KeyResult,
  keyedChecker,
  isFinal,
  isNumber,
  resultOf,
  succeeded,
} from './verdict.ts';

const RULES = {
  'repeated effect': 'A request that is sent again with the same request key must have no further effect.',
  'unexpected effect':
    'A request must take effect once, or never if rejected. A driver, proxy or fault may have sent it twice.',
  'lost effect':
    'An acknowledged request must take effect. If effects appear late, raise `settleMs` of the workload.',
};
type Kind = keyof typeof RULES;

const SHOWN_MAX = 6;

class Request extends Element {
  /** The calls that may have had an effect. */
  readonly sent: Call[] = [];

  override attempt(call: Call): void {
    super.attempt(call);
    if (call.completion?.type !== 'fail') this.sent.push(call);
  }
}

/** Returns a function that sums the requests whose `momentOf` lies before a history index. */
function makePrefixSums(
  requests: readonly Request[],
  momentOf: (request: Request) => number,
): (before: number) => number {
  const sorted = requests
    .filter((request) => momentOf(request) < Infinity)
    .sort((a, b) => momentOf(a) - momentOf(b));
  const sums = [0];
  for (const [place, { value }] of sorted.entries()) sums.push(sums[place] + Number(value));
  return (before) => sums[firstIndexWhere(0, sorted.length, (place) => momentOf(sorted[place]) >= before)];
}

const totalIn = (read: Answered): number => Number(resultOf(read.completion));

/** A total does not say which request it counts twice. The suspect is the largest repeated one that fits. */
function explainExcess(read: Answered, most: number, requests: readonly Request[]): Anomaly<Kind> {
  const total = totalIn(read);
  const isEarlier = ({ invoke }: Call): boolean => invoke.index < returnOf(read);
  const repeated = requests
    .map(({ value, sent }) => ({ value: Number(value), sent: sent.filter(isEarlier) }))
    .filter(({ sent }) => sent.length > 1)
    .sort((a, b) => b.value - a.value);
  const suspect = repeated.find(({ value }) => value <= total - most);
  const did = `returned ${total}, but the requests add up to ${most}`;
  const common = { culprit: read, mismatch: { expected: `at most ${most}`, got: String(total) } };
  if (suspect === undefined) {
    const witnesses = requests.flatMap(({ begun, failed }) => begun ?? failed ?? []).filter(isEarlier);
    return {
      ...common,
      kind: 'unexpected effect',
      value: total,
      did,
      witnesses: witnesses.slice(-SHOWN_MAX),
    };
  }
  const { value, sent } = suspect;
  const how = `${did}; request ${value} had been sent ${sent.length} times`;
  return { ...common, kind: 'repeated effect', value, did: how, witnesses: sent.slice(0, SHOWN_MAX) };
}

function explainShortfall(read: Answered, least: number, requests: readonly Request[]): Anomaly<Kind> {
  const total = totalIn(read);
  return {
    kind: 'lost effect',
    value: total,
    culprit: read,
    did: `returned ${total} at the end of the test, but the acknowledged requests add up to ${least}`,
    witnesses: requests.flatMap(({ confirmed }) => confirmed ?? []).slice(-SHOWN_MAX),
    mismatch: { expected: `at least ${least}`, got: String(total) },
  };
}

function judgeKey(calls: readonly Call[]): KeyResult<Kind> {
  const elements = new Elements(Request);
  for (const call of callsOf(calls, 'request')) elements.of(call.invoke.value).attempt(call);
  const requests = elements.all();
  const sumBegunBefore = makePrefixSums(requests, (request) => request.begun?.invoke.index ?? Infinity);
  const sumConfirmedBefore = makePrefixSums(requests, (request) => returnOf(request.confirmed));
  const most = (read: Call): number => sumBegunBefore(returnOf(read));
  const least = (read: Call): number => sumConfirmedBefore(read.invoke.index);
  const reads = succeeded(calls, 'read');
  const high = reads.find((read) => totalIn(read) > most(read));
  const low = reads.find((read) => isFinal(read) && totalIn(read) < least(read));
  const last = reads.findLast(isFinal);
  // A request with an unknown outcome leaves room in the total, which could hide a repeated effect.
  const isExact = last !== undefined && least(last) === most(last);
  return {
    anomalies: [
      high && explainExcess(high, most(high), requests),
      low && explainShortfall(low, least(low), requests),
    ].filter((anomaly) => anomaly !== undefined),
    judged: isExact ? requests.filter(({ sent }) => sent.length > 1).length : 0,
    isUnread: sumConfirmedBefore(Infinity) > (last === undefined ? 0 : least(last)),
  };
}

/** Fails if a request had several effects, or if an acknowledged request had no effect. `unknown` without repeats. */
export const idempotence = keyedChecker({
  name: 'idempotence',
  functions: ['request', 'read'],
  answer: { f: 'read', words: 'a number', fits: isNumber },
  rules: RULES,
  what: 'retried requests',
  remedy:
    'Add --nemesis clients to drop responses and cause retries. If the service reports a duplicate request, the ' +
    'client must return normally instead of throwing a Refusal.',
  judgeKeys: (calls) => byKey(calls).map(judgeKey),
});
