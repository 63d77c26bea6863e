/**
 * Streams: acknowledged messages are kept, in order. `publish` appends a message to the stream of its key, and no
 * message is published twice. `scan` reads the whole stream.
 *
 * A read may be stale, as that of a replica is, but it must be a prefix of the stream. That is weaker than a
 * linearizable list, and unlike `kafka` it needs no offsets. The check takes linear time.
 */
import type { Json } from '../../harness/base/json.ts';
import type { Call } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { earlierWords, labelRead } from '../common/blame.ts';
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
  'lost message':
    'An acknowledged or read message must be kept. If reads need time to catch up, raise `settleMs` of the ' +
    'workload.',
  'unexpected message': 'A stream must contain only messages that were published to it.',
  'duplicated message': 'A message must be stored once. Perhaps a driver, a proxy or a fault sent it twice.',
  'reordered message': 'A message must come after those that were acknowledged before it was published.',
  'diverging read': 'Of any two reads, one must be a prefix of the other.',
};
type Found = Anomaly<keyof typeof RULES>;

class Message extends Element {
  /** The read that showed it first. */
  seen: Answered | undefined;
}

const messagesIn = (read: Answered): readonly Json[] => (resultOf(read.completion) ?? []) as readonly Json[];

/** The first thing that is wrong with this read alone. */
function findFlaw(read: Answered, shown: readonly Message[]): Found | undefined {
  const before = new Set<Message>();
  /** The publish that began last, among those of the messages so far. */
  let latest: Call | undefined;
  for (const [place, message] of shown.entries()) {
    const { value, begun, failed, confirmed } = message;
    const flaw = (
      kind: Found['kind'],
      how: string,
      where: string,
      ...witnesses: Found['witnesses']
    ): Found => ({
      kind,
      value,
      culprit: read,
      did: `returned ${show(value)}${how}`,
      witnesses,
      labels: labelRead(read, `has ${show(value)} ${where}`),
    });
    const why = message.whyAbsent(returnOf(read));
    if (why !== undefined)
      return flaw('unexpected message', `, but ${why}`, `as message ${place + 1}`, failed ?? begun);
    if (before.has(message)) {
      const where = `as messages ${shown.indexOf(message) + 1} and ${place + 1}`;
      return flaw('duplicated message', ' twice', where, begun);
    }
    if (latest !== undefined && returnOf(confirmed) < latest.invoke.index) {
      const after = `after ${show(latest.invoke.value)}`;
      return flaw('reordered message', ` ${after}, which was published later`, after, confirmed, latest);
    }
    before.add(message);
    if (begun !== undefined && begun.invoke.index > (latest?.invoke.index ?? -1)) latest = begun;
  }
  return undefined;
}

function findLoss(final: Answered, kept: ReadonlySet<Message>, message: Message): Found | undefined {
  const { value, confirmed, seen } = message;
  const proof = [confirmed, seen].find((call) => returnOf(call) < final.invoke.index);
  // A message that no client published is reported as unexpected instead.
  if (proof === undefined || message.begun === undefined || kept.has(message)) return undefined;
  const known = `${proof === confirmed ? 'acknowledged' : 'read'} ${earlierWords(proof, final)}`;
  const did = `missed message ${show(value)} at the end of the test, which had been ${known}`;
  const mismatch = { expected: `a list with ${show(value)}`, got: 'a list without it' };
  const labels = {
    ...(proof === seen && labelRead(proof, `has ${show(value)}`)),
    ...labelRead(final, `lacks ${show(value)}`),
  };
  return { kind: 'lost message', value, culprit: final, did, witnesses: [proof], mismatch, labels };
}

/** Whether `list` is the one to blame for a difference at this place: it repeats a message, or has skipped one. */
function isAtFault(list: readonly Json[], other: readonly Json[], place: number): boolean {
  const repeats = (messages: readonly Json[]): boolean => messages.indexOf(messages[place]) < place;
  const hasSkipped = !list.includes(other[place]) && other.includes(list[place]);
  return !repeats(other) && (repeats(list) || hasSkipped);
}

/** If each read is a prefix of the longest one, any two agree. */
function findDivergence(reads: readonly Answered[]): Found | undefined {
  const lists = reads.map(messagesIn);
  const longest = lists.reduce((best, list, at) => (list.length > lists[best].length ? at : best), 0);
  for (const [at, list] of lists.entries()) {
    const place = list.findIndex((value, index) => value !== lists[longest][index]);
    if (place < 0) continue;
    const first = Math.min(at, longest);
    const second = Math.max(at, longest);
    const [wrong, other] = isAtFault(lists[first], lists[second], place) ? [first, second] : [second, first];
    const value = lists[wrong][place];
    const describe = (read: number): string => `${show(lists[read][place])} as message ${place + 1}`;
    const did = `returned ${describe(wrong)}, where another read returned ${show(lists[other][place])}`;
    const labels = {
      ...labelRead(reads[other], `has ${describe(other)}`),
      ...labelRead(reads[wrong], `has ${describe(wrong)}`),
    };
    return { kind: 'diverging read', value, culprit: reads[wrong], did, witnesses: [reads[other]], labels };
  }
  return undefined;
}

function judgeKey(calls: readonly Call[]): KeyResult<Found['kind']> {
  const messages = new Elements(Message);
  for (const call of callsOf(calls, 'publish')) messages.of(call.invoke.value).attempt(call);
  const shownBy = (read: Answered): Message[] => messagesIn(read).map((value) => messages.of(value));
  const reads = succeeded(calls, 'scan');
  const flaws = new Map<string, Found>();
  for (const read of reads) {
    const shown = shownBy(read);
    for (const message of shown) message.seen ??= read;
    const flaw = findFlaw(read, shown);
    // Every later read shows the same flaw again.
    if (flaw !== undefined) flaws.getOrInsert(flaw.kind, flaw);
  }
  const finals = reads.filter(isFinal).map((final) => ({ final, kept: new Set(shownBy(final)) }));
  const findFirstLoss = (message: Message): Found | undefined =>
    finals.map(({ final, kept }) => findLoss(final, kept, message)).find((loss) => loss !== undefined);
  const lost = messages.all().map(findFirstLoss);
  const acknowledged = messages.all().filter(({ confirmed }) => confirmed !== undefined);
  const last = finals.at(-1)?.final;
  const judged = acknowledged.filter(
    ({ confirmed }) => last && returnOf(confirmed) < last.invoke.index,
  ).length;
  return {
    anomalies: [...lost, ...flaws.values(), findDivergence(reads)].filter((anomaly) => anomaly !== undefined),
    judged,
    isUnread: judged < acknowledged.length,
  };
}

/**
 * Fails if a message is lost, duplicated or out of order, or if reads contradict each other. `unknown`
 * without final reads.
 */
export const streamOrder = keyedChecker({
  name: 'stream-order',
  functions: ['publish', 'scan'],
  answer: {
    f: 'scan',
    words: 'a list of numbers',
    fits: (list) => Array.isArray(list) && list.every(isNumber),
  },
  rules: RULES,
  what: 'acknowledged messages',
  remedy: 'At least one publish must succeed. Check the errors of the publish operations.',
  judgeKeys: (calls) => byKey(calls).map(judgeKey),
});
