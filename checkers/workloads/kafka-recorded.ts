/**
 * `--checker kafka`: the rules of kafka.ts for a recorded history, in our form or in Jepsen's. In the latter,
 * the value of a `send` or `poll` is a list of steps: `[send, log, message]`, answered with `[offset, message]` in the
 * message's place, and `[poll]`, answered with `[poll, { log: [[offset, message], …] }]`.
 *
 * Such a poll does not say where it began. A consumer goes on behind the last message that it got. Its position is
 * unknown after an `assign` or a poll without an answer, and always under `subscribe`, where the broker may move it.
 *
 * A `txn` promises more than these rules check, so it makes the verdict `unknown`.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Call, Operation, ProcessId } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { workloadChecker } from '../common/known-functions.ts';
import { judgeWithBlankReads } from './blank-reads.ts';
import { arePairs, FINAL_POLLS, FUNCTIONS, judgeEnded } from './kafka.ts';

type Step = readonly [f: 'send' | 'poll', logOrMessages?: Json, message?: Json];

/** The next offset of a consumer in each log, as far as it is known. */
type Positions = Map<string, number>;

function stepsOf({ value }: Operation): readonly Step[] | undefined {
  const isStep = (step: Json): boolean => Array.isArray(step) && (step[0] === 'send' || step[0] === 'poll');
  return Array.isArray(value) && value.every(isStep) ? (value as readonly Step[]) : undefined;
}

/** Gives each step a call of its own, in the form of kafka.ts. */
function withoutSteps(calls: readonly Call[]): Call[] {
  const consumers = new Map<ProcessId, Positions>();
  const subscribers = new Set<ProcessId>();
  return calls.flatMap((call) => {
    const { process, f, key } = call.invoke;
    if (f === 'subscribe') subscribers.add(process);
    if (f === 'assign') subscribers.delete(process);
    if (f === 'assign' || subscribers.has(process)) consumers.delete(process);
    const steps = (f === 'send' || f === 'poll') && key === undefined ? stepsOf(call.invoke) : undefined;
    if (steps === undefined) return [call];
    const positions = consumers.get(process) ?? new Map<string, number>();
    consumers.set(process, positions);
    return callsOfSteps(call, steps, positions);
  });
}

function callsOfSteps({ invoke, completion }: Call, steps: readonly Step[], positions: Positions): Call[] {
  const answers = completion?.type === 'ok' ? stepsOf(completion) : steps;
  if (answers?.length !== steps.length) {
    const got = show(completion?.value);
    throw new UsageError(`operation ${invoke.index}: expected a result for each of its steps, got ${got}`);
  }
  return steps.map(([f, key = null, message = null], place) => {
    const answer = answers[place][f === 'send' ? 2 : 1] ?? {};
    if (f === 'poll' && completion?.type !== 'ok') positions.clear();
    return {
      invoke:
        f === 'send'
          ? { ...invoke, f, key, value: message }
          : { ...invoke, f, value: advance(positions, answer) },
      completion: completion && { ...completion, f, value: answer },
    };
  });
}

/** Moves the consumer behind the polled messages. Returns where it was in their logs. */
function advance(positions: Positions, polled: Json): Json {
  const before: [string, number][] = [];
  for (const [log, pairs] of Object.entries(isJsonObject(polled) ? polled : {})) {
    const [from, last] = [positions.get(log), arePairs(pairs) ? pairs.at(-1) : undefined];
    if (from !== undefined) before.push([log, from]);
    if (last !== undefined) positions.set(log, last[0] + 1);
  }
  return Object.fromEntries(before);
}

/** Maelstrom's histories have their final polls as successful, but without the messages. */
function lacksFinalPolls(calls: readonly Call[]): boolean {
  const last = calls.findLast(({ completion }) => completion?.type === 'ok' && completion.f !== 'assign');
  return equal(last?.completion?.value ?? null, [['poll']]);
}

/** Fails if a log breaks a rule. `unknown` if the polls did not get as far as an acknowledged message. */
export const recordedKafka = workloadChecker({
  name: 'kafka',
  functions: [...FUNCTIONS, 'assign', 'subscribe'],
  harmless: ['crash', 'debug-topic-partitions'],
  judge: (calls) =>
    judgeWithBlankReads(withoutSteps(calls), FINAL_POLLS, (variant) =>
      judgeEnded(variant, lacksFinalPolls(calls)),
    ),
});
