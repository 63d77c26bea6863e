/**
 * Queues that promise delivery, and no order. `enqueue` puts a message into the queue of its key, and no message is
 * enqueued twice. `dequeue` returns one, or nil. Unlike in `total-queue`, nil only means that none is ready now. The
 * queue is empty once a final dequeue has returned nil.
 *
 * Without acks, a dequeue takes its message for good. So each dequeue with an unknown outcome excuses one missing
 * message.
 *
 * With acks, a dequeue returns `{ message, receipt }`, and only an `ack` of that answer takes the message. So unknown
 * dequeues excuse nothing, and a message that no client acks must come again. A replay repeats the acks of another run,
 * whose receipts may fit any message of any queue. Such a *blind* ack excuses one message, and proves nothing.
 */
import { equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Call } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { show } from '../../harness/history/words.ts';
import { earlierWords } from '../common/blame.ts';
import { byKey } from '../common/calls.ts';
import { type Answered, Element, Elements, callsOf, returnOf } from '../common/elements.ts';
import type { WorkloadChecker } from '../common/known-functions.ts';
import {
  type Anomaly,
  type KeyResult,
  checkerOf,
  isFinal,
  isNumber,
  resultOf,
  succeeded,
} from './verdict.ts';

export interface DeliveryOptions {
  /** Whether the queue may deliver a message again after a client has taken it. Default: false. */
  readonly atLeastOnce?: boolean;
  /** Whether a message stays in the queue until a client acknowledges it. Default: false. */
  readonly acks?: boolean;
}

const RULES = {
  'lost message':
    'A message must be delivered until it is consumed. If the queue hides messages for a while, the ' +
    'workload needs that time as `redeliveryMs`.',
  'unexpected message': 'A queue must deliver only messages that were enqueued.',
  'duplicated message':
    "A message must be consumed once. To allow redelivery, use queue.with({ delivery: 'at-least-once' }).",
};
type Found = Anomaly<keyof typeof RULES>;

const NAMED_LOSSES = 3;

class Message extends Element {
  /** The dequeues that returned it, in the order of their answers. */
  readonly deliveries: Answered[] = [];
  /** The calls that took it for good, or may have done so. */
  readonly takers: Call[] = [];
}

const mayHaveActed = ({ completion }: Call): boolean => completion?.type !== 'fail';

const messageIn = (answer: Json): Json => (isJsonObject(answer) ? (answer['message'] ?? null) : answer);

/** The acks that do not directly follow their client's delivery. A receipt may be valid only there. */
function blindAcks(calls: readonly Call[]): Set<Call> {
  const previous = new Map<Call['invoke']['process'], Call>();
  const blind = new Set<Call>();
  for (const call of calls) {
    const { f, process, key = null, value } = call.invoke;
    const before = previous.get(process)?.completion;
    previous.set(process, call);
    if (f !== 'ack' || !mayHaveActed(call)) continue;
    if (before?.f !== 'dequeue' || !equal([before.key ?? null, before.value], [key, value])) blind.add(call);
  }
  return blind;
}

/** Notes who got and who took each message. Returns the number of calls that may have taken an unknown one. */
function follow(
  calls: readonly Call[],
  messages: Elements<Message>,
  blind: ReadonlySet<Call> | undefined,
): number {
  for (const dequeue of succeeded(calls, 'dequeue')) {
    const answer = resultOf(dequeue.completion);
    if (answer === null) continue;
    const message = messages.of(messageIn(answer));
    message.appear(dequeue);
    message.deliveries.push(dequeue);
    if (blind === undefined) message.takers.push(dequeue);
  }
  if (blind === undefined)
    return callsOf(calls, 'dequeue').filter((call) => mayHaveActed(call) && returnOf(call) === Infinity)
      .length;
  for (const ack of callsOf(calls, 'ack'))
    if (mayHaveActed(ack) && !blind.has(ack)) messages.of(messageIn(ack.invoke.value)).takers.push(ack);
  return blind.size;
}

function unexpected(message: Message): Found | undefined {
  const { value, unexpectedIn: culprit, begun, failed } = message;
  if (culprit === undefined) return undefined;
  const did = `returned ${show(value)}, but ${message.whyAbsent(returnOf(culprit)) ?? ''}`;
  return { kind: 'unexpected message', value, culprit, did, witnesses: [failed ?? begun] };
}

/** A delivery after the message was taken, or a second call that took it. */
function duplicated({ value, begun, deliveries, takers }: Message): Found | undefined {
  const taken = takers.filter((call) => returnOf(call) < Infinity).sort((a, b) => returnOf(a) - returnOf(b));
  const first = taken.at(0);
  const culprit = deliveries.find(({ invoke }) => invoke.index > returnOf(first)) ?? taken.at(1);
  if (first === undefined || culprit === undefined) return undefined;
  const verb = culprit.invoke.f === 'ack' ? 'succeeded for' : 'returned';
  const taker = first.invoke.f === 'ack' ? 'an ack' : 'a dequeue';
  const did = `${verb} message ${show(value)}, which ${taker} had already consumed`;
  return { kind: 'duplicated message', value, culprit, did, witnesses: [begun, deliveries[0], first] };
}

/**
 * Each loss also names a few others of the same client. Shrinking tries the named calls alone, and one message would
 * not do: after a crash, the client's next dequeue has an unknown outcome, which excuses it.
 */
function lost(missing: readonly Message[], empty: Answered): Found[] {
  const enqueues = missing.map(({ confirmed }) => confirmed);
  const byProcess = Map.groupBy(enqueues, (call) => call?.invoke.process);
  return missing.map(({ value, confirmed, deliveries }) => {
    const when = confirmed === undefined ? '' : `, enqueued ${earlierWords(confirmed, empty)},`;
    const fate =
      deliveries.length === 0
        ? 'was never delivered'
        : 'was never redelivered, though no client had acked it';
    const did = `found the queue empty at the end of the test, but message ${show(value)}${when} ${fate}`;
    const others = byProcess.get(confirmed?.invoke.process)?.slice(0, NAMED_LOSSES) ?? [];
    return {
      kind: 'lost message',
      value,
      culprit: empty,
      did,
      witnesses: [confirmed, deliveries.at(-1), ...others],
    };
  });
}

/** @param blind undefined for queues without acks */
function judgeKey(
  calls: readonly Call[],
  atLeastOnce: boolean,
  blind: ReadonlySet<Call> | undefined,
): KeyResult<Found['kind']> {
  const messages = new Elements(Message);
  for (const call of callsOf(calls, 'enqueue')) messages.of(call.invoke.value).attempt(call);
  const unseen = follow(calls, messages, blind);
  const all = messages.all();
  const empty = succeeded(calls, 'dequeue').findLast(
    (call) => isFinal(call) && resultOf(call.completion) === null,
  );
  const acknowledged = all.filter(({ confirmed }) => confirmed !== undefined);
  const due = acknowledged.filter(({ confirmed }) => returnOf(confirmed) < (empty?.invoke.index ?? -1));
  const missing = due.filter(({ takers }) => takers.length === 0);
  const isLost = empty !== undefined && missing.length > unseen;
  const excused = isLost ? 0 : missing.length;
  return {
    anomalies: [
      ...(isLost ? lost(missing, empty) : []),
      ...all.map((message) => unexpected(message) ?? (atLeastOnce ? undefined : duplicated(message))),
    ].filter((anomaly) => anomaly !== undefined),
    judged: due.length - excused,
    excused,
    excusable: Math.min(unseen, due.length),
    isUnread: due.length < acknowledged.length,
  };
}

/**
 * Fails if a message is lost, or if it is delivered twice although the options forbid duplicates. `unknown` if a queue
 * was not drained in the end, or if unknown outcomes could hide the loss of most messages.
 */
export function delivery(options: DeliveryOptions = {}): WorkloadChecker & Named<'delivery'> {
  const { atLeastOnce = false, acks = false } = options;
  return checkerOf({
    name: 'delivery',
    functions: ['enqueue', 'dequeue', ...(acks ? ['ack'] : [])],
    rules: RULES,
    what: 'enqueued messages',
    remedy: 'At least one enqueue and one dequeue must succeed. Look at their errors.',
    answer: {
      f: 'dequeue',
      words: acks ? '{ message, receipt } with a number as message' : 'a number',
      fits: (answer) => isJsonObject(answer) === acks && isNumber(messageIn(answer)),
    },
    judgeKeys(calls) {
      const blind = acks ? blindAcks(calls) : undefined;
      return byKey(calls).map((own) => judgeKey(own, atLeastOnce, blind));
    },
  });
}
