/**
 * Append-only logs with offsets, as in Maelstrom's workload `kafka`. Each message is sent to its log once.
 *
 * - `send`, with the log as its key, takes a message and returns `[offset, message]`.
 * - `poll` takes `{ log: offset }`, and returns `{ log: [[offset, message], …] }` from these offsets on.
 * - `final-poll` is a poll after the faults have ended and the nodes have had time to converge.
 * - `commit` takes `{ log: offset }`: the client has processed all messages up to and including that one.
 * - `list-committed` returns `{ log: offset }`, at which a new consumer starts.
 *
 * Offsets may have gaps, so only an offset at which some call has shown a message can be skipped. Nothing has to be
 * recent: a poll may end early, and a committed offset may be old. So `kafka` calls a message lost only if a poll
 * has passed over it. A first pass collects the offsets, and a second one looks them up by bisection.
 *
 * That misses a node that drops the end of a log. So `kafka-kept` looks for each acknowledged message in the final
 * polls. It is a separate checker because it cannot judge a prefix of a history: a later poll may return the message.
 */
import { firstIndexWhere } from '../../harness/base/searching.ts';
import { UsageError } from '../../harness/base/errors.ts';
import type { Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import {
  earliestIndex,
  precedes,
  type Call,
  type Operation,
  type ProcessId,
} from '../../harness/history/operation.ts';
import { capitalized, plural } from '../../harness/base/words.ts';
import { show } from '../../harness/history/words.ts';
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import { entriesOf } from '../common/calls.ts';
import { blame, earlierWords } from '../common/blame.ts';
import {
  callsOf,
  Element,
  Elements,
  hasAnswer,
  answered,
  returnOf,
  type Answered,
} from '../common/elements.ts';
import { finding, undecided, verdictOn } from '../common/findings.ts';
import { workloadChecker, type WorkloadChecker } from '../common/known-functions.ts';
import { judgeWithBlankReads } from './blank-reads.ts';

export const FINAL_POLL = 'final-poll';
export const FINAL_POLLS = { f: FINAL_POLL, empty: {} };
const POLLS = ['poll', FINAL_POLL];
export const FUNCTIONS = ['send', ...POLLS, 'commit', 'list-committed'];

export type Pair = readonly [offset: number, message: Json];

const isOffset = (value: Json): value is number => Number.isSafeInteger(value);
export const isPair = (value: Json): value is Pair =>
  Array.isArray(value) && value.length === 2 && isOffset(value[0] as Json);
export const arePairs = (value: Json): value is readonly Pair[] =>
  Array.isArray(value) && value.every(isPair);

/** A poll names logs in the keys of a map, and these are always text. */
export const logName = (key: Json): string => (typeof key === 'string' ? key : JSON.stringify(key));

/** The rule that each kind of violation breaks. Causes come before their usual consequences. */
const RULES = {
  'inconsistent offset': 'Each offset must hold only one message.',
  'duplicated message': 'Each message must have only one offset.',
  'unexpected message': 'A log must contain only messages that were sent to it.',
  'lost message': 'A poll must not skip messages. No other poll returned this one either.',
  'skipped message': 'A poll must not skip messages. Another poll returned this one.',
  'nonmonotonic poll': 'A poll must return increasing offsets, starting at the requested offset.',
  'nonmonotonic send': 'The messages of one client must get increasing offsets.',
  'uncommitted offset': 'A consumer that starts at the committed offset must not miss unprocessed messages.',
};

interface Anomaly {
  readonly kind: keyof typeof RULES;
  /** The name of the log. */
  readonly value: string;
  readonly culprit: Call;
  /** Completes "Poll on n1 …". */
  readonly did: string;
  /** The call that the culprit contradicts. */
  readonly witness: Call | undefined;
}

interface Sighting {
  readonly offset: number;
  readonly message: Message;
  readonly call: Call;
}

class Message extends Element {
  first: Sighting | undefined;
  isPolled = false;
  /** Whether a final poll returned it. */
  isKept = false;
}

class Log {
  readonly messages = new Elements(Message);
  /** At most one anomaly of each kind for each offset, however many polls show it. */
  readonly anomalies = new Map<string, Anomaly>();
  readonly name: string;
  /** The last final poll that found no further message. */
  end: Call | undefined;
  readonly #byOffset = new Map<number, Sighting>();
  readonly #lastSent = new Map<ProcessId, { readonly offset: number; readonly call: Call }>();
  #sorted: readonly Sighting[] | undefined;
  #lastPolled: Sighting | undefined;
  #committed = -1;

  constructor(name: string) {
    this.name = name;
  }

  send(call: Call): void {
    const message = this.messages.of(call.invoke.value);
    message.attempt(call);
    if (!hasAnswer(call)) return;
    if (!isPair(call.completion.value)) throw unreadable(call.completion);
    const [offset] = call.completion.value;
    this.#recordSighting({ offset, message, call });
    const last = this.#lastSent.get(call.invoke.process);
    this.#lastSent.set(call.invoke.process, { offset, call });
    if (last === undefined || last.offset < offset) return;
    const did = `got ${this.#describeOffset(offset)}, after the same client had received offset ${last.offset}`;
    this.#report('nonmonotonic send', offset, call, did, last.call);
  }

  /** Records a poll's messages. All sends must have been recorded before. */
  poll(call: Answered, pairs: readonly Pair[]): void {
    for (const [offset, value] of pairs) {
      const message = this.messages.of(value);
      this.#recordSighting({ offset, message, call });
      if (call.completion.type === 'ok') {
        message.isPolled = true;
        message.isKept ||= call.invoke.f === FINAL_POLL;
        if (offset > (this.#lastPolled?.offset ?? -1)) this.#lastPolled = { offset, message, call };
      }
      const wasSentInTime = message.begun !== undefined && !precedes(call.completion, message.begun.invoke);
      if (wasSentInTime) continue;
      const why = message.whyAbsent(call.completion.index);
      if (why === undefined) continue;
      const did = `returned ${show(value)} at ${this.#describeOffset(offset)}, but ${why}`;
      this.#report('unexpected message', offset, call, did, message.failed ?? message.begun);
    }
  }

  /** Judges the offsets that a poll returned, once all offsets are known. */
  judgePoll(call: Call, from: number, offsets: readonly number[]): void {
    const leastAt = (place: number): number => (place === 0 ? from : offsets[place - 1] + 1);
    const backwards = offsets.findIndex((offset, place) => offset < leastAt(place));
    if (backwards >= 0) {
      const why = backwards === 0 ? `though it began at ${from}` : `after offset ${offsets[backwards - 1]}`;
      const did = `returned ${this.#describeOffset(offsets[backwards])} ${why}`;
      this.#report('nonmonotonic poll', offsets[backwards], call, did);
      return;
    }
    for (const [place, offset] of offsets.entries()) {
      const passed = this.#firstIn(leastAt(place), offset);
      if (passed === undefined) continue;
      const { isPolled, value } = passed.message;
      const did = `skipped ${show(value)} at ${this.#describeOffset(passed.offset)}, and returned offset ${offset}`;
      this.#report(isPolled ? 'skipped message' : 'lost message', passed.offset, call, did, passed.call);
    }
  }

  /** Reports the messages that no poll returned, though one returned a later message. Needs the whole history. */
  judgeUnpolled(): void {
    const last = this.#lastPolled;
    if (last === undefined) return;
    for (const { offset, message, call } of this.#byOffset.values()) {
      if (message.isPolled || offset >= last.offset) continue;
      const did = `returned offset ${last.offset}, but not ${show(message.value)} at ${this.#describeOffset(offset)}`;
      this.#report('lost message', offset, last.call, did, call);
    }
  }

  /** A commit has begun. Its client has processed the messages, even if the commit fails for some of its logs. */
  commit(offset: number): void {
    this.#committed = Math.max(this.#committed, offset);
  }

  /** Some systems list the last processed offset, and others the next one. Both are right. */
  judgeListed(call: Call, offset: number): void {
    const passed = this.#firstIn(this.#committed + 1, offset);
    if (passed === undefined) return;
    const did = `returned ${this.#describeOffset(offset)}, but no client had committed offset ${passed.offset}`;
    this.#report('uncommitted offset', offset, call, did, passed.call);
  }

  #recordSighting(sighting: Sighting): void {
    const { offset, message, call } = sighting;
    const here = this.#byOffset.getOrInsert(offset, sighting);
    const first = (message.first ??= sighting);
    if (here.message === message && first.offset === offset) return;
    const did = `placed ${show(message.value)} at ${this.#describeOffset(offset)}, but a`;
    if (here.message !== message) {
      const other = `${here.call.invoke.f} placed ${show(here.message.value)} there`;
      this.#report('inconsistent offset', offset, call, `${did} ${other}`, here.call);
    }
    if (first.offset !== offset) {
      const other = `${first.call.invoke.f} placed it at offset ${first.offset}`;
      this.#report('duplicated message', offset, call, `${did} ${other}`, first.call);
    }
  }

  /** The first message at `from` or later, and before `to`. */
  #firstIn(from: number, to: number): Sighting | undefined {
    const sorted = (this.#sorted ??= [...this.#byOffset.values()].sort((a, b) => a.offset - b.offset));
    const first = sorted.at(firstIndexWhere(0, sorted.length, (at) => sorted[at].offset >= from));
    return first !== undefined && first.offset < to ? first : undefined;
  }

  #describeOffset(offset: number): string {
    return `offset ${offset} of log ${show(this.name)}`;
  }

  #report(kind: Anomaly['kind'], offset: number, culprit: Call, did: string, witness?: Call): void {
    this.anomalies.getOrInsert(`${kind} ${offset}`, { kind, value: this.name, culprit, did, witness });
  }
}

function unreadable({ index, f, type, value }: Operation): UsageError {
  const part = POLLS.includes(f) && type === 'ok' ? '[[offset, message], …]' : 'offset';
  const expected = f === 'send' ? '[offset, message]' : `{ log: ${part} }`;
  return new UsageError(`operation ${index}: expected ${expected} in a ${f}, got ${show(value)}`);
}

/** A poll that did not succeed has delivered nothing, but the messages that it shows must still be those of the log. */
function showsMessages(call: Call): call is Answered {
  const polled = call.completion?.value;
  const parts = isJsonObject(polled) ? Object.values(polled) : [];
  return parts.length > 0 && parts.every(arePairs);
}

function judgeLogs(calls: readonly Call[]): Log[] {
  const logs = new Map<string, Log>();
  const logOf = (key: Json = null): Log => logs.getOrInsertComputed(logName(key), (name) => new Log(name));
  const byLog = <T extends Json>(entry: Operation, fits: (part: Json) => part is T): Map<Log, T> => {
    if (!isJsonObject(entry.value) || !Object.values(entry.value).every(fits)) throw unreadable(entry);
    return new Map(Object.entries(entry.value).map(([name, part]) => [logOf(name), part as T]));
  };

  for (const call of callsOf(calls, 'send')) logOf(call.invoke.key).send(call);
  const polls = calls
    .filter(({ invoke }) => POLLS.includes(invoke.f))
    .filter((call) => hasAnswer(call) || showsMessages(call))
    .map((call) => ({ call, polled: byLog(call.completion, arePairs) }));
  for (const { call, polled } of polls) for (const [log, pairs] of polled) log.poll(call, pairs);
  for (const { call, polled } of polls) {
    const asked = byLog(call.invoke, isOffset);
    for (const [log, pairs] of polled) {
      const offsets = pairs.map(([offset]) => offset);
      log.judgePoll(call, asked.get(log) ?? offsets[0], offsets);
    }
    if (call.invoke.f !== FINAL_POLL || call.completion.type !== 'ok') continue;
    for (const log of asked.keys()) if ((polled.get(log) ?? []).length === 0) log.end = call;
  }
  // A listed offset is compared with the commits that had begun when the list returned.
  const commits = callsOf(calls, 'commit').map(({ invoke }) => ({
    began: earliestIndex(invoke),
    offsets: byLog(invoke, isOffset),
  }));
  let next = 0;
  for (const call of answered(calls, 'list-committed').toSorted((a, b) => returnOf(a) - returnOf(b))) {
    for (; next < commits.length && commits[next].began <= returnOf(call); next++)
      for (const [log, offset] of commits[next].offsets) log.commit(offset);
    for (const [log, offset] of byLog(call.completion, isOffset)) log.judgeListed(call, offset);
  }
  return [...logs.values()];
}

function explain({ kind, value, culprit, did, witness = culprit }: Anomaly): Problem {
  return {
    title: `${capitalized(kind)} in log ${show(value)}`,
    explanation: `The ${culprit.invoke.f} at operation ${culprit.invoke.index} ${did}. ${RULES[kind]}`,
    operations: entriesOf([...new Set([witness, culprit])]),
    ...blame(kind, culprit, did),
  };
}

function verdictOnLogs(logs: readonly Log[]): Verdict {
  const anomalies = logs.flatMap((log) => [...log.anomalies.values()]);
  const found = Map.groupBy(anomalies, ({ kind }): string => kind);
  const messages = logs.flatMap((log) => log.messages.all());
  const polled = messages.filter(({ isPolled }) => isPolled).length;
  const unpolled = messages.filter(({ isPolled, confirmed }) => !isPolled && confirmed !== undefined).length;
  const rest = unpolled === 0 ? '' : `, and ${unpolled} that no poll returned`;
  return verdictOn(
    `${plural(polled, 'polled message')} in ${plural(logs.length, 'log')}${rest}`,
    Object.keys(RULES).map((kind) => finding(`${kind}s`, found.get(kind) ?? [], explain)),
    { logs: logs.length, polled, unpolled },
    {
      judged: polled,
      what: 'polled messages',
      remedy: 'End the test with polls of each log from its beginning.',
    },
  );
}

/** Fails if a log loses, duplicates, skips or reorders messages. `unknown` if no poll returned a message. */
export const kafka: WorkloadChecker = workloadChecker({
  name: 'kafka',
  prefixClosed: true,
  functions: FUNCTIONS,
  judge: (calls) => verdictOnLogs(judgeLogs(calls)),
});

/** An acknowledged message that no final poll returned, though one reached the end of its log. */
interface Dropped {
  readonly value: Json;
  readonly log: Log;
  readonly send: Call;
  readonly end: Call;
}

function explainDropped({ value, log, send, end }: Dropped): Problem {
  const message = `${show(value)}, acknowledged ${earlierWords(send, end)}`;
  return {
    title: `Message ${show(value)} of log ${show(log.name)} was lost`,
    explanation:
      `The send at operation ${send.invoke.index} succeeded. After the nodes had time to converge, the log was ` +
      `polled to its end (operation ${end.invoke.index}), and no final poll returned the message.`,
    operations: entriesOf([send, end]),
    ...blame('lost message', end, `reached the end of log ${show(log.name)} without ${message}`),
  };
}

function judgeKept(logs: readonly Log[]): Verdict {
  const lost: Dropped[] = [];
  let kept = 0;
  let unpolled = 0;
  for (const log of logs) {
    const { end } = log;
    for (const { value, confirmed: send, isKept, isPolled } of log.messages.all()) {
      if (send === undefined) continue;
      if (isKept) kept += 1;
      else if (end !== undefined && returnOf(send) < end.invoke.index) lost.push({ value, log, send, end });
      else if (!isPolled) unpolled += 1;
    }
  }
  const judged = kept + lost.length;
  const remedy =
    'Sends must succeed, and final polls must reach the end of each log. Look at their errors and latency.';
  const checked = plural(judged, 'acknowledged message');
  const examined = { judged, what: 'acknowledged messages', remedy };
  const verdict = verdictOn(checked, [finding('lost', lost, explainDropped)], { kept, unpolled }, examined);
  if (verdict.valid === false || unpolled === 0) return verdict;
  const title = `No poll returned ${plural(unpolled, 'acknowledged message')}, and none reached the end of the log`;
  return { ...undecided(title, remedy, verdict.details), examined };
}

/** The rules of `kafka` and `kafka-kept` together, for a history that has ended. */
export function judgeEnded(calls: readonly Call[]): Verdict {
  const logs = judgeLogs(calls);
  for (const log of logs) log.judgeUnpolled();
  const verdict = verdictOnLogs(logs);
  if (verdict.valid === false) return verdict;
  const kept = judgeKept(logs);
  return kept.valid === true ? verdict : kept;
}

/** Fails if the final polls lack an acknowledged message. `unknown` if they ended too early. */
export const kafkaKept: Checker = {
  ...workloadChecker({
    name: 'kafka-kept',
    functions: FUNCTIONS,
    judge: (calls) => judgeWithBlankReads(calls, FINAL_POLLS, (variant) => judgeKept(judgeLogs(variant))),
  }),
  // A run that was shrunk or stopped early may have no final polls.
  applies: (history) => history.some(({ f }) => f === FINAL_POLL),
};
