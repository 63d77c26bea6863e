/**
 * Sequential consistency (Lamport, "How to make a multiprocessor computer that correctly executes multiprocess
 * programs", 1979): is there an order of all operations that the model allows and that keeps each client's own
 * order? Real time is ignored, so a client may lag behind the others for any time, as long as it never goes back.
 *
 * A crashed operation may be used or not, and it ends its client's session. Unlike linearizability, a history need
 * not be sequentially consistent if each of its keys is, so the keys cannot be searched separately. But if one key
 * is not, neither is the history. So cheap tests come first. If every key is linearizable, the history passes
 * (linearization.ts). Other tests can only reject: reads that identify their writes (saturation.ts), then each key by
 * itself. Only then is the whole history searched. If one of these methods takes long, they take turns.
 */
import type { Examined, Validity } from '../../harness/history/checker.ts';
import type { Json } from '../../harness/base/json.ts';
import type { History } from '../../harness/history/operation.ts';
import { markRefusals } from '../common/refusals.ts';
import { firstSliceMs, Turns, type Method } from '../common/turns.ts';
import type { OperationEvidence } from '../linearizable/index.ts';
import { GAVE_UP, DEFAULT_MEMORY_BYTES, DEFAULT_TIMEOUT_MS } from '../linearizable/deadline.ts';
import { guarded, ModelError, withPlace } from '../models/guard.ts';
import { show } from '../../harness/history/words.ts';
import { isBuiltIn } from '../models/index.ts';
import type { Model } from '../models/model.ts';
import { countObserving, examinedAnswers } from '../models/observing.ts';
import { plural } from '../../harness/base/words.ts';
import { byKey, clientCalls, evidenceOf, type ClientCall } from './client-calls.ts';
import { hasConsistentIndices, linearization, merged } from './linearization.ts';
import { saturate, type OrderReason, type Saturation } from './saturation.ts';
import { sequentialProblem, sessionCount, type SequentialProblem } from './sequential-problem.ts';
import { searchSequential, type SequentialLimits, type SequentialOutcome } from './sequential-search.ts';

export interface SequentialOptions {
  /** The meaning of the operations, such as `models.register`. */
  readonly model: Model;
  /** The initial state of every key, which is passed to the model's `init`. Default: the model's initial state. */
  readonly init?: Json | undefined;
  /** Milliseconds after which the verdict is `unknown`. Default 60,000. */
  readonly timeoutMs?: number;
  /** Memory limit of the search in bytes. Default 1 GiB. */
  readonly memoryBytes?: number;
}

/** Two operations that must have this order in every explanation of the history. */
export interface OrderConstraint {
  /** The operation that must come first. */
  readonly before: OperationEvidence;
  /** The operation that must come later. */
  readonly after: OperationEvidence;
  /** The rule that forces this order. */
  readonly reason: OrderReason;
  /** The read that forces this order. Null if no third operation is involved. */
  readonly read: OperationEvidence | null;
}

/** Whether a history is sequentially consistent, with the evidence. */
export interface SequentialResult {
  /** Whether one order of all operations fits the model and keeps the order of each client. */
  readonly valid: Validity;
  /** Why the verdict is `unknown`. Otherwise null. */
  readonly why: string | null;
  /** One sentence: what was checked, and the verdict. */
  readonly summary: string;
  /** The number of operations that ended with `ok`. */
  readonly completed: number;
  /** The number of operations with an unknown outcome. */
  readonly crashed: number;
  /** Counts the completed operations whose results could have shown a violation. */
  readonly examined: Examined;
  /** After a failure: a key that fails even when it is checked alone. Null if the checker found no such key. */
  readonly key: Json;
  /** After a failure: a cycle in which each operation must come before the next. Empty if none was found. */
  readonly cycle: readonly OrderConstraint[];
  /** After a failure: a read of a value that no client wrote. Null if there is no such read. */
  readonly garbage: OperationEvidence | null;
  /** The longest valid order, as indices of invocations. After a pass, it has all completed operations. */
  readonly order: readonly number[];
  /** If `order` is incomplete: the next operation of each client. */
  readonly stuck: readonly OperationEvidence[];
  /** The effort of the search: how many combinations of applied operations and resulting state it tried. */
  readonly configurations: number;
}

type Found = Pick<
  SequentialResult,
  'valid' | 'why' | 'cycle' | 'garbage' | 'order' | 'stuck' | 'configurations'
>;

const NOTHING_FOUND: Found = {
  valid: 'unknown',
  why: null,
  cycle: [],
  garbage: null,
  order: [],
  stuck: [],
  configurations: 0,
};

function nextCalls(problem: SequentialProblem, order: readonly number[]): ClientCall[] {
  const positions = problem.starts.slice(0, sessionCount(problem));
  for (const call of order) positions[problem.session[call]]++;
  return [...positions].flatMap((call, session) => {
    const next = call < problem.starts[session + 1] ? problem.calls[call] : undefined;
    return next?.returned === undefined ? [] : [next];
  });
}

function describeOutcome(
  problem: SequentialProblem,
  { end, order, configurations }: SequentialOutcome,
): Found {
  const invocations = order.map((call) => problem.calls[call].invoked);
  const found = { ...NOTHING_FOUND, order: invocations, configurations };
  if (end === 'found') return { ...found, valid: true };
  const stuck = nextCalls(problem, order).map(evidenceOf);
  if (end === 'none') return { ...found, valid: false, stuck };
  return { ...found, valid: 'unknown', why: GAVE_UP[end], stuck };
}

type Step = NonNullable<Saturation['cycle']>[number];

function mergeSessionSteps(cycle: readonly Step[]): Step[] {
  const isSessionOrder = ({ reason }: Step): boolean => reason.why === 'session order';
  // Begin outside a session's order, so that no run of such steps wraps around the end of the list.
  const begin = cycle.findIndex((step) => !isSessionOrder(step));
  const steps: Step[] = [];
  for (const step of [...cycle.slice(begin), ...cycle.slice(0, begin)]) {
    const last = steps.at(-1);
    if (last !== undefined && isSessionOrder(last) && isSessionOrder(step)) {
      steps[steps.length - 1] = { ...last, after: step.after };
    } else steps.push(step);
  }
  return steps;
}

function decide(
  calls: readonly ClientCall[],
  { model, init }: SequentialOptions,
  limits: SequentialLimits,
): Found {
  const problem = sequentialProblem(calls, model, init);
  const saturation = saturate(problem, limits.remainingMs);
  const at = (call: number): OperationEvidence => evidenceOf(problem.calls[call]);
  if (saturation?.garbage !== undefined)
    return { ...NOTHING_FOUND, valid: false, garbage: at(saturation.garbage) };
  if (saturation?.cycle !== undefined) {
    const cycle = mergeSessionSteps(saturation.cycle).map(({ before, after, reason: { why, read } }) => ({
      before: at(before),
      after: at(after),
      reason: why,
      read: read === undefined ? null : at(read),
    }));
    return { ...NOTHING_FOUND, valid: false, cycle };
  }
  return describeOutcome(problem, searchSequential(problem, saturation, limits));
}

/**
 * The verdict, and the key that fails by itself, if one was found. Three methods take turns until one of them stores
 * a verdict in `found`. A method returns false if its time ran out, and then gets another turn.
 */
function decideInTurns(
  calls: readonly ClientCall[],
  options: SequentialOptions,
  { memoryBytes, remainingMs: totalMs }: SequentialLimits,
): { readonly key: Json; readonly found: Found } {
  const { model, init } = options;
  const keys = byKey(calls);
  /** For each key so far, its linearization, or undefined if none was found. */
  const orders: (readonly ClientCall[] | undefined)[] = [];
  let found: Found = { ...NOTHING_FOUND, why: GAVE_UP.deadline };
  let key: Json = null;
  const isSettled = (): boolean => found.valid !== 'unknown';

  const linearizeKeys: Method = (remainingMs) => {
    // A later turn continues with the first key that has no entry yet.
    for (const next of keys.slice(orders.length)) {
      const order = linearization(next.calls, { model, init }, { memoryBytes, remainingMs });
      if (order === undefined && remainingMs() <= 0) return false;
      orders.push(order);
    }
    if (orders.every((order) => order !== undefined) && hasConsistentIndices(calls))
      found = { ...NOTHING_FOUND, valid: true, order: merged(orders).map(({ invoked }) => invoked) };
    return true;
  };

  const keyTurns = new Turns();
  for (const [at, single] of keys.entries()) {
    keyTurns.add(firstSliceMs(single.calls.length), (remainingMs) => {
      // A linearizable key cannot fail, and an only key is the whole history.
      if (keys.length < 2 || orders[at] !== undefined) return true;
      const onKey = decide(single.calls, options, { memoryBytes, remainingMs });
      if (onKey.valid === false) {
        found = onKey;
        key = single.key;
      }
      return onKey.why !== GAVE_UP.deadline;
    });
  }
  const refuteSingleKeys: Method = (remainingMs) => {
    keyTurns.run(remainingMs, isSettled);
    return keyTurns.areOver;
  };

  const searchWholeHistory: Method = (remainingMs) => {
    found = decide(calls, options, { memoryBytes, remainingMs });
    return found.why !== GAVE_UP.deadline;
  };

  const turns = new Turns();
  for (const method of [linearizeKeys, refuteSingleKeys, searchWholeHistory])
    turns.add(firstSliceMs(calls.length), method);
  turns.run(totalMs, isSettled);
  return { found, key };
}

/**
 * Decides whether a history is sequentially consistent. A history without completed operations is. The time is
 * exponential in the number of clients in the worst case; the question itself is NP-complete.
 *
 * Throws a UsageError if `init` does not fit the model or the model does not support an operation's `f`. If the model
 * throws or changes its states, the verdict is `unknown` and says what the model did.
 *
 * @example
 * const { valid, summary } = checkSequential(history, { model: models.register, timeoutMs: 10_000 });
 */
export function checkSequential(history: History, options: SequentialOptions): SequentialResult {
  const { model, init, timeoutMs = DEFAULT_TIMEOUT_MS, memoryBytes = DEFAULT_MEMORY_BYTES } = options;
  const begun = performance.now();
  const remainingMs = (): number => begun + timeoutMs - performance.now();
  const calls = clientCalls(isBuiltIn(model) ? markRefusals(history) : history);
  const completed = calls.filter(({ returned }) => returned !== undefined).length;
  const toResult = (found: Found, key: Json): SequentialResult => {
    const examined = examinedAnswers(
      found.valid === 'unknown' ? 0 : countObservingCalls(calls, options),
      model,
    );
    const result = { ...found, key, completed, crashed: calls.length - completed, examined };
    return { ...result, summary: summaryOf(result, model) };
  };
  try {
    guarded(model, 'init', undefined, () => model.init(init));
    const { found, key } = decideInTurns(calls, options, { memoryBytes, remainingMs });
    return toResult(found, key);
  } catch (error) {
    if (!(error instanceof ModelError)) throw withPlace(error, options, calls);
    return toResult({ ...NOTHING_FOUND, why: error.message }, null);
  }
}

function countObservingCalls(allCalls: readonly ClientCall[], { model, init }: SequentialOptions): number {
  return byKey(allCalls).reduce((sum, { calls }) => {
    return sum + countObserving(model, init, { length: calls.length, operation: (place) => calls[place] });
  }, 0);
}

function summaryOf(result: Omit<SequentialResult, 'summary'>, model: Model): string {
  const { valid, why, completed, key } = result;
  const total = plural(completed, 'operation');
  if (valid === true) return `Sequentially consistent: ${total} fit the model ${model.name}.`;
  if (valid === 'unknown')
    return `Sequential consistency is unknown: ${why ?? ''} (model ${model.name}, ${total}).`;
  const where = key === null ? '' : ` on key ${show(key)}`;
  return `Not sequentially consistent${where}: ${describeCause(result)} (model ${model.name}, ${total}).`;
}

function describeCause({ garbage, cycle, stuck }: Found): string {
  if (garbage !== null) return `${named(garbage)} returned a value that no client wrote`;
  if (cycle.length > 0) {
    const circle = cycle.map(({ before, read }) => {
      const because = read === null ? '' : `, by ${named(read)},`;
      return `${named(before)}${because} must come before `;
    });
    return `${circle.join('')}${named(cycle[0].before)}`;
  }
  const next = stuck.map(named).join(', ');
  return `no order explains the results; after the longest valid order, none of these can come next: ${next}`;
}

const named = ({ text, invoked }: OperationEvidence): string => `${text} (index ${invoked})`;
