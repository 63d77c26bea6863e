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
 * has passed over it.
 *
 * That misses a node that drops the end of a log. So `kafka-kept` looks for each acknowledged message in the final
 * polls. It is a separate checker because it cannot judge a prefix of a history: a later poll may return the message.
 */
import { UsageError } from '../../harness/base/errors.ts';
import type { Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import { earliestIndex, type Call, type Operation } from '../../harness/history/operation.ts';
import { capitalized, plural } from '../../harness/base/words.ts';
import { show } from '../../harness/history/words.ts';
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import { entriesOf } from '../common/calls.ts';
import { blame, earlierWords } from '../common/blame.ts';
import { callsOf, hasAnswer, answered, returnOf, type Answered } from '../common/elements.ts';
import { finding, undecided, verdictOn } from '../common/findings.ts';
import { workloadChecker, type WorkloadChecker } from '../common/known-functions.ts';
import { judgeWithBlankReads } from './blank-reads.ts';
import { Log, RULES, type Anomaly, type Pair } from './kafka-log.ts';

export const FINAL_POLL = 'final-poll';
export const FINAL_POLLS = { f: FINAL_POLL, empty: {} };
const POLLS = ['poll', FINAL_POLL];
export const FUNCTIONS = ['send', ...POLLS, 'commit', 'list-committed'];

const isOffset = (value: Json): value is number => Number.isSafeInteger(value);
export const isPair = (value: Json): value is Pair =>
  Array.isArray(value) && value.length === 2 && isOffset(value[0] as Json);
export const arePairs = (value: Json): value is readonly Pair[] =>
  Array.isArray(value) && value.every(isPair);

/** A poll names logs in the keys of a map, and these are always text. */
export const logName = (key: Json): string => (typeof key === 'string' ? key : JSON.stringify(key));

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

class Logs extends Map<string, Log> {
  named(key: Json = null): Log {
    return this.getOrInsertComputed(logName(key), (name) => new Log(name));
  }

  /** Reads a value of the form `{ log: part }`. */
  parse<T extends Json>(entry: Operation, isPart: (part: Json) => part is T): Map<Log, T> {
    if (!isJsonObject(entry.value) || !Object.values(entry.value).every(isPart)) throw unreadable(entry);
    return new Map(Object.entries(entry.value).map(([name, part]) => [this.named(name), part as T]));
  }
}

/** The logs with their anomalies. Each phase relies on the messages and offsets that the earlier ones recorded. */
function judgeLogs(calls: readonly Call[]): Log[] {
  const logs = new Logs();
  for (const call of callsOf(calls, 'send'))
    logs.named(call.invoke.key).recordSend(call, readSentOffset(call));
  checkPolls(calls, logs);
  checkCommittedOffsets(calls, logs);
  return [...logs.values()];
}

function readSentOffset(send: Call): number | undefined {
  if (!hasAnswer(send)) return undefined;
  if (!isPair(send.completion.value)) throw unreadable(send.completion);
  return send.completion.value[0];
}

function checkPolls(calls: readonly Call[], logs: Logs): void {
  const polls = calls
    .filter(({ invoke }) => POLLS.includes(invoke.f))
    .filter((call) => hasAnswer(call) || showsMessages(call))
    .map((call) => ({
      call,
      isFinal: call.invoke.f === FINAL_POLL,
      polled: logs.parse(call.completion, arePairs),
    }));
  for (const { call, isFinal, polled } of polls)
    for (const [log, pairs] of polled) log.recordPoll(call, pairs, { isFinal });
  // Only now are all offsets known that a poll could have skipped.
  for (const { call, isFinal, polled } of polls) {
    const asked = logs.parse(call.invoke, isOffset);
    for (const [log, pairs] of polled) {
      const offsets = pairs.map(([offset]) => offset);
      log.checkPolledOffsets(call, asked.get(log) ?? offsets[0], offsets);
    }
    if (!isFinal || call.completion.type !== 'ok') continue;
    for (const log of asked.keys()) if ((polled.get(log) ?? []).length === 0) log.emptyFinalPoll = call;
  }
}

/** Compares each listed offset with the commits that had begun when the list returned. */
function checkCommittedOffsets(calls: readonly Call[], logs: Logs): void {
  const commits = callsOf(calls, 'commit').map(({ invoke }) => ({
    began: earliestIndex(invoke),
    offsets: logs.parse(invoke, isOffset),
  }));
  let next = 0;
  for (const call of answered(calls, 'list-committed').toSorted((a, b) => returnOf(a) - returnOf(b))) {
    for (; next < commits.length && commits[next].began <= returnOf(call); next++)
      for (const [log, offset] of commits[next].offsets) log.recordCommit(offset);
    for (const [log, offset] of logs.parse(call.completion, isOffset)) log.checkListedOffset(call, offset);
  }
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
  const remedy = 'End the test with polls of each log from its beginning.';
  return verdictOn(
    `${plural(polled, 'polled message')} in ${plural(logs.length, 'log')}${rest}`,
    Object.keys(RULES).map((kind) => finding(`${kind}s`, found.get(kind) ?? [], explain)),
    { logs: logs.length, polled, unpolled },
    { judged: polled, what: 'polled messages', remedy },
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
    const end = log.emptyFinalPoll;
    for (const { value, confirmed: send, isInFinalPoll, isPolled } of log.messages.all()) {
      if (send === undefined) continue;
      if (isInFinalPoll) kept += 1;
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
  for (const log of logs) log.checkUnpolled();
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
