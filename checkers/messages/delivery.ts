/**
 * Queues that guarantee delivery, but no order. `enqueue` puts a message into the queue of its key, and no message is
 * enqueued twice. `dequeue` returns one, or nil. Unlike in `total-queue`, nil only means that none is ready now. The
 * queue is empty once a final dequeue has returned nil.
 *
 * Without acks, a dequeue takes its message for good. So each dequeue with an unknown outcome excuses one missing
 * message.
 *
 * With acks, a dequeue returns `{ message, receipt }`, and only an `ack` of that response takes the message. So unknown
 * dequeues excuse nothing, and a message that no client acks must come again. A replay repeats the acks of another run,
 * whose receipts may fit any message of any queue. Such a *blind* ack excuses one missing message.
 */
import { equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Call } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { show } from '../../harness/history/words.ts';
import { earlierWords } from '../common/blame.ts';
import { byKey, hasUnknownOutcome } from '../common/calls.ts';
import { type Answered, Element, Elements, callsOf, returnOf } from '../common/elements.ts';
import type { WorkloadChecker } from '../common/known-functions.ts';
import {
  type Anomaly,
  type KeyResult,
  keyedChecker,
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
type Kind = keyof typeof RULES;
type Found = Anomaly<Kind>;

const NAMED_LOSSES = 3;

class Message extends Element {
  /** The dequeues that returned it, in the order of their responses. */
  readonly deliveries: Answered[] = [];
  /** The calls that took it for good, or may have done so. */
  readonly takers: Call[] = [];
}

/** Whether the queue has acks, and if so, which of them are blind. */
type Acks = { readonly enabled: false } | { readonly enabled: true; readonly blind: ReadonlySet<Call> };

const mayHaveActed = ({ completion }: Call): boolean => completion?.type !== 'fail';

const messageIn = (answer: Json): Json => (isJsonObject(answer) ? (answer['message'] ?? null) : answer);

/** An ack is blind unless it directly follows the dequeue that gave its client this receipt. */
function findBlindAcks(calls: readonly Call[]): Set<Call> {
  const previous = new Map<Call['invoke']['process'], Call>();
  const blind = new Set<Call>();
  for (const call of calls) {
    const { f, process, key = null, value } = call.invoke;
    const before = previous.get(process)?.completion;
    previous.set(process, call);
    if (f !== 'ack' || !mayHaveActed(call)) continue;
    const followsDelivery =
      before?.f === 'dequeue' && equal([before.key ?? null, before.value], [key, value]);
    if (!followsDelivery) blind.add(call);
  }
  return blind;
}

function recordDeliveries(calls: readonly Call[], messages: Elements<Message>, acks: Acks): void {
  for (const dequeue of succeeded(calls, 'dequeue')) {
    const result = resultOf(dequeue.completion);
    if (result === null) continue;
    const message = messages.of(messageIn(result));
    message.appear(dequeue);
    message.deliveries.push(dequeue);
    if (!acks.enabled) message.takers.push(dequeue);
  }
  if (!acks.enabled) return;
  for (const ack of callsOf(calls, 'ack'))
    if (mayHaveActed(ack) && !acks.blind.has(ack)) messages.of(messageIn(ack.invoke.value)).takers.push(ack);
}

function findUnexpected(message: Message): Found | undefined {
  const { value, unexpectedIn: culprit, begun, failed } = message;
  if (culprit === undefined) return undefined;
  const did = `returned ${show(value)}, but ${message.whyAbsent(returnOf(culprit)) ?? ''}`;
  return { kind: 'unexpected message', value, culprit, did, witnesses: [failed ?? begun] };
}

/** A delivery after the message was taken, or a second call that took it. */
function findDuplicate({ value, begun, deliveries, takers }: Message): Found | undefined {
  const taken = takers
    .filter(({ completion }) => completion?.type === 'ok')
    .sort((a, b) => returnOf(a) - returnOf(b));
  const first = taken.at(0);
  const culprit = deliveries.find(({ invoke }) => invoke.index > returnOf(first)) ?? taken.at(1);
  if (first === undefined || culprit === undefined) return undefined;
  const verb = culprit.invoke.f === 'ack' ? 'succeeded for' : 'returned';
  const taker = first.invoke.f === 'ack' ? 'an ack' : 'a dequeue';
  const did = `${verb} message ${show(value)}, which ${taker} had already consumed`;
  return { kind: 'duplicated message', value, culprit, did, witnesses: [begun, deliveries[0], first] };
}

/**
 * Each loss also names a few other lost messages of the same client. Shrinking first tries only the named calls. With
 * one message the loss would vanish, because the unknown dequeue that follows a crash would excuse it.
 */
function explainLosses(missing: readonly Message[], empty: Answered): Found[] {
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
    const witnesses = [confirmed, deliveries.at(-1), ...others];
    return { kind: 'lost message', value, culprit: empty, did, witnesses };
  });
}

function judgeKey(calls: readonly Call[], acks: Acks, { atLeastOnce }: DeliveryOptions): KeyResult<Kind> {
  const messages = new Elements(Message);
  for (const call of callsOf(calls, 'enqueue')) messages.of(call.invoke.value).attempt(call);
  recordDeliveries(calls, messages, acks);
  // Each of these calls may have taken one message without telling which.
  const unseen = acks.enabled ? acks.blind.size : callsOf(calls, 'dequeue').filter(hasUnknownOutcome).length;
  const allMessages = messages.all();
  const empty = succeeded(calls, 'dequeue').findLast(
    (call) => isFinal(call) && resultOf(call.completion) === null,
  );
  const acknowledged = allMessages.filter(({ confirmed }) => confirmed !== undefined);
  // A message must have been taken if its enqueue was acknowledged before the queue was found empty.
  const due = acknowledged.filter(({ confirmed }) => empty && returnOf(confirmed) < empty.invoke.index);
  const missing = due.filter(({ takers }) => takers.length === 0);
  const isLost = empty !== undefined && missing.length > unseen;
  const excused = isLost ? 0 : missing.length;
  return {
    anomalies: [
      ...(isLost ? explainLosses(missing, empty) : []),
      ...allMessages.map(
        (message) => findUnexpected(message) ?? (atLeastOnce ? undefined : findDuplicate(message)),
      ),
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
  const { acks = false } = options;
  return keyedChecker({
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
      const ackMode: Acks = acks ? { enabled: true, blind: findBlindAcks(calls) } : { enabled: false };
      return byKey(calls).map((keyCalls) => judgeKey(keyCalls, ackMode, options));
    },
  });
}
