/**
 * `--checker kafka`: the rules of kafka.ts for a recorded history, in our form or in Jepsen's. In the latter,
 * the value of a `send` or `poll` is a list of steps: `[send, log, message]`, answered with `[offset, message]` in the
 * message's place, and `[poll]`, answered with `[poll, { log: [[offset, message], …] }]`.
 *
 * Such a poll does not say where it began, so this file tracks each consumer's position. A consumer continues after the
 * last message that it got, for as long as the log stays assigned to it. Its position is unknown after a poll with an
 * unknown outcome, and always under `subscribe`, where the broker may move it.
 *
 * A `txn` has guarantees that these rules do not check, so it makes the verdict `unknown`.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { canonical, equal, isJsonObject, setElements, type Json } from '../../harness/base/json.ts';
import type { Call, Operation, OperationType, ProcessId } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { workloadChecker } from '../common/known-functions.ts';
import { judgeWithBlankReads } from './blank-reads.ts';
import { arePairs, FINAL_POLLS, FUNCTIONS, isPair, judgeEnded, logName } from './kafka.ts';
import type { Pair } from './kafka-log.ts';

type Step = readonly [f: 'send' | 'poll', logOrMessages?: Json, message?: Json];

/** Where a consumer continues in one log. */
interface Position {
  /** The offset after the last message of a successful poll. */
  readonly next: number | undefined;
  /** The offset after a later poll that failed. Some clients rewind after such a poll, and others continue. */
  readonly afterFailed?: number;
}

class Consumer {
  readonly #positions = new Map<string, Position>();
  #isSubscribed = false;

  assignOrSubscribe({ invoke: { f, value }, completion }: Call): void {
    if (completion?.type === 'fail') return;
    if (f === 'subscribe') this.#isSubscribed = true;
    else if (completion?.type === 'ok') this.#isSubscribed = false;
    const logs = isJsonObject(value) ? setElements(value) : value;
    const kept = new Set(f === 'assign' && Array.isArray(logs) ? logs.map(logName) : []);
    for (const log of this.#positions.keys()) if (!kept.has(log)) this.#positions.delete(log);
  }

  /** Advances past the polled messages. Returns the offsets at which the poll had to begin in their logs. */
  poll(polled: Json, outcome: OperationType): Json {
    const begins: [string, number][] = [];
    for (const [log, pairs] of listPolled(polled)) {
      const { next, afterFailed = Infinity } = this.#positions.get(log) ?? {};
      const hasRewound = pairs[0][0] < afterFailed;
      if (next !== undefined) begins.push([log, hasRewound ? next : afterFailed]);
      const end = pairs[pairs.length - 1][0] + 1;
      this.#positions.set(log, outcome === 'ok' ? { next: end } : { next, afterFailed: end });
    }
    if (outcome === 'info') this.#positions.clear();
    return Object.fromEntries(begins);
  }

  /** The broker may move a subscriber between two calls, but not within one. */
  beginCall(): void {
    if (this.#isSubscribed) this.#positions.clear();
  }
}

function listPolled(polled: Json = null): (readonly [log: string, pairs: readonly Pair[]])[] {
  return Object.entries(isJsonObject(polled) ? polled : {}).flatMap(([log, pairs]) =>
    arePairs(pairs) && pairs.length > 0 ? [[log, pairs] as const] : [],
  );
}

function stepsOf(entry: Operation | undefined): readonly Step[] | undefined {
  const isStep = (step: Json): boolean => Array.isArray(step) && (step[0] === 'send' || step[0] === 'poll');
  return Array.isArray(entry?.value) && entry.value.every(isStep)
    ? (entry.value as readonly Step[])
    : undefined;
}

/**
 * The calls with an unknown outcome that took effect, because a successful poll returned one of their messages. An
 * offset alone does not show that: a transaction gets its offsets before it commits.
 */
function findCommitted(calls: readonly Call[]): Set<Call> {
  const senders = new Map<string, Call>();
  for (const call of calls.filter(({ completion }) => completion?.type === 'info'))
    for (const [f, log = null, message = null] of stepsOf(call.invoke) ?? [])
      if (f === 'send') senders.set(canonical([logName(log), message]), call);
  if (senders.size === 0) return new Set();
  const polled = calls
    .flatMap(({ completion }) => (completion?.type === 'ok' ? (stepsOf(completion) ?? []) : []))
    .flatMap(([f, messages]) => (f === 'poll' ? listPolled(messages) : []))
    .flatMap(([log, pairs]) => pairs.map(([, message]) => canonical([log, message])));
  return new Set(polled.flatMap((message) => senders.get(message) ?? []));
}

/** Gives each step a call of its own, in the form of kafka.ts. */
function splitCalls(calls: readonly Call[]): Call[] {
  const consumers = new Map<ProcessId, Consumer>();
  const committed = findCommitted(calls);
  return calls.flatMap((call) => {
    const { process, f, key } = call.invoke;
    const consumer = consumers.getOrInsertComputed(process, () => new Consumer());
    if (f === 'assign' || f === 'subscribe') consumer.assignOrSubscribe(call);
    const steps = (f === 'send' || f === 'poll') && key === undefined ? stepsOf(call.invoke) : undefined;
    return steps === undefined ? [call] : splitCall(call, steps, consumer, committed.has(call));
  });
}

function splitCall(call: Call, steps: readonly Step[], consumer: Consumer, hasCommitted: boolean): Call[] {
  const { invoke, completion } = call;
  const recorded = stepsOf(completion);
  const isWhole = recorded?.length === steps.length;
  if (completion?.type === 'ok' && !isWhole) {
    const got = show(completion.value);
    throw new UsageError(`operation ${invoke.index}: expected a result for each of its steps, got ${got}`);
  }
  const outcome = completion?.type ?? 'info';
  consumer.beginCall();
  return steps.map(([f, key = null, message = null], place) => {
    const step = (isWhole ? recorded : steps)[place];
    const value = (f === 'send' ? step[2] : step[1]) ?? {};
    const isStored = f === 'send' && hasCommitted && isPair(value) && equal(value[1], message);
    const request = f === 'send' ? { key, value: message } : { value: consumer.poll(value, outcome) };
    return {
      invoke: { ...invoke, f, ...request },
      completion: completion && { ...completion, f, value, type: isStored ? 'ok' : outcome },
    };
  });
}

/** Fails if a log breaks a rule. `unknown` if the polls did not get as far as an acknowledged message. */
export const recordedKafka = workloadChecker({
  name: 'kafka',
  functions: [...FUNCTIONS, 'assign', 'subscribe'],
  harmless: ['crash', 'debug-topic-partitions'],
  judge: (calls) => judgeWithBlankReads(splitCalls(calls), FINAL_POLLS, judgeEnded),
});
