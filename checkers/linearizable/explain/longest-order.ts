/** Finds how far an order of the calls can get in a failing history, and which calls cannot follow it. */
import { asList, type Json } from '../../../harness/base/json.ts';
import { show } from '../../../harness/history/words.ts';
import { type Calls, NEVER } from '../calls.ts';
import type { Decider } from '../decide.ts';
import type { FailingPrefix } from './failing-prefix.ts';
import { DepthFirst } from '../frontier/depth-first.ts';
import type { Reduction, SearchLimits } from '../search.ts';
import { ILLEGAL, type StateMachine } from '../state-machine.ts';
import type { Found } from './trials.ts';
import { insertExcerpt, isShort, showDifference } from '../../common/excerpt.ts';

/** The state of a key-value store has its values two objects deep. */
const STATE_DEPTH = 2;

/** An operation that could come next in real time, and why it cannot. */
export interface Stuck {
  readonly call: number;
  readonly why: string;
}

export interface LongestOrder {
  readonly order: readonly number[];
  /** The state after the order, in words. */
  readonly state: string;
  /** The completed calls that cannot follow the order, although one of them has to come next. In order of return. */
  readonly stuck: readonly Stuck[];
}

/** Finds the longest order in a failing prefix: if possible, one that gets as far as the prefix's last return. */
export function longestOrder(
  calls: Calls,
  decider: Decider,
  { last, before: found }: Pick<FailingPrefix, 'last' | 'before'>,
  limits: Required<SearchLimits>,
): LongestOrder {
  const { machine } = decider;
  const end = calls.columns.returned[last];
  const isRelevant = createRelevanceTest(calls, machine, end);
  const recorded = found === undefined ? undefined : recordedOrder(found);
  if (recorded !== undefined) {
    // If the state is one value, it cannot grow. Replays are then cheap enough to need no limit, and to try two orders.
    const isCheap = machine.model.cell !== undefined && machine.model.foresee === undefined;
    const replayLimits = isCheap ? { ...limits, steps: Infinity } : limits;
    const candidates = isCheap ? [recorded, recorded.filter(isRelevant)] : [recorded];
    const legal = candidates.find((order) => stateAfter(calls, machine, order, replayLimits) !== ILLEGAL);
    if (legal !== undefined) return extendOrder(calls, machine, legal);
  }
  // Search the calls that began before `end`. Those that were still open there count as crashed.
  const picked = Array.from(calls.columns.invoked.keys()).filter(isRelevant);
  const before = calls.pick(picked);
  before.columns.returned.forEach((at, place, returned) => (returned[place] = at < end ? at : NEVER));
  machine.shareClasses(calls, before, (place) => picked[place]);
  // If all these calls have an order, a search with a look-ahead finds it soonest. If they have none, a look-ahead
  // would prune the longest order, so the second search runs without it.
  let result = search(before, decider.machineFor(before), new Set(), limits);
  if (!result.isComplete) result = search(before, machine, new Set<Reduction>(['look-ahead']), limits);
  const order = result.order.map((place) => picked[place]);
  return extendOrder(calls, machine, order);
}

/**
 * The order that the search or monitor recorded, if any. It may contain calls that were still open, with answers that
 * differ from those they got later.
 */
function recordedOrder(found: Found): readonly number[] | undefined {
  if (found.kind === 'search') return found.search.longest();
  return found.verdict.valid ? found.verdict.order?.() : undefined;
}

/** The longest order that can be found with half of the steps. */
function search(
  calls: Calls,
  machine: StateMachine,
  without: ReadonlySet<Reduction>,
  { steps, memoryBytes, remainingMs }: Required<SearchLimits>,
): { readonly isComplete: boolean; readonly order: readonly number[] } {
  const depthFirst = new DepthFirst(calls, machine, { relaxed: false, without });
  const end = machine.stepsTaken + steps / 2;
  const decision = depthFirst.advance(
    () => machine.stepsTaken > end || machine.bytes + depthFirst.bytes > memoryBytes || remainingMs() < 0,
  );
  return { isComplete: decision === 'linearizable', order: depthFirst.longest() };
}

/**
 * Selects the calls that began before `end`. A call that was still open then need not take effect, but if it does, it
 * has its recorded answer. So open calls that never change the state are left out.
 */
function createRelevanceTest(calls: Calls, machine: StateMachine, end: number): (call: number) => boolean {
  const { invoked, returned } = calls.columns;
  const classes = machine.classesOf(calls);
  return (call) => invoked[call] < end && (returned[call] < end || !machine.isPure(classes[call]));
}

/**
 * Appends to an order all calls that can follow it without changing the state. Also returns the final state and the
 * calls that cannot follow.
 */
export function extendOrder(calls: Calls, machine: StateMachine, found: readonly number[]): LongestOrder {
  const classes = machine.classesOf(calls);
  const step = (from: number, call: number): number => machine.step(from, classes[call]);
  const state = stateAfter(calls, machine, found);
  if (state === ILLEGAL) return { order: found, state: '', stuck: [] };
  const order = new Set(found);
  let next = nextCalls(calls, order);
  const findIdle = (): number | undefined => next.find((call) => step(state, call) === state);
  for (let idle = findIdle(); idle !== undefined; idle = findIdle()) {
    order.add(idle);
    next = nextCalls(calls, order);
  }
  const forbidden = next.filter((call) => step(state, call) === ILLEGAL);
  const isAnyForbidden = forbidden.length > 0;
  const inWords = contrastState(machine, state, isAnyForbidden ? calls.operation(forbidden[0]).result : null);
  const stuck = isAnyForbidden ? forbidden : next;
  const why = isAnyForbidden
    ? `not allowed in the state ${inWords}`
    : 'allowed here, but does not lead to a longer valid order';
  const explain = (call: number): string =>
    [why, machine.findRejection(state, classes[call])].filter(Boolean).join(': ');
  return { order: [...order], state: inWords, stuck: stuck.map((call) => ({ call, why: explain(call) })) };
}

/** A state in words. A long list or string keeps the part in which it differs from a call's result. */
export function contrastState(machine: StateMachine, state: number, result: Json = null): string {
  if (isShort(result)) return machine.describe(state);
  const value = findCounterpart(machine, state, result);
  return insertExcerpt(machine.describe(state), value, showDifference(value, result));
}

/** The list or string of the state that a read with this result should have returned. Null if that is unclear. */
export function findCounterpart(machine: StateMachine, state: number, result: Json): Json {
  // Only a sequence that the description quotes can be shortened. Of several, take one that starts like the result.
  const words = machine.describe(state);
  const quoted = listSequences(machine.valuesOf(state)[0], STATE_DEPTH).filter((value) =>
    words.includes(show(value)),
  );
  if (quoted.length === 1) return quoted[0];
  const start = typeof result === 'string' ? result.at(0) : asList(result).at(0);
  return quoted.find((value) => value[0] === start) ?? null;
}

/** A user's state need not be JSON, so only strings and lists of numbers or strings count. */
function listSequences(value: unknown, depth: number): (string | readonly Json[])[] {
  if (typeof value === 'string') return [value];
  if (Array.isArray(value))
    return value.every((item) => typeof item === 'number' || typeof item === 'string') ? [value] : [];
  if (depth === 0 || typeof value !== 'object' || value === null) return [];
  return Object.values(value).flatMap((field) => listSequences(field, depth - 1));
}

/** The initial state, and the state after each call. Empty if the calls cannot have had their answers in this order. */
export function statesAlong(calls: Calls, machine: StateMachine, order: readonly number[]): number[] {
  const classes = machine.classesOf(calls);
  const states = [machine.initial];
  for (const call of order) {
    const next = machine.step(states[states.length - 1], classes[call]);
    if (next === ILLEGAL) return [];
    states.push(next);
  }
  return states;
}

/** The state after the order. ILLEGAL if the model refuses the order, or if a limit ends the replay. */
export function stateAfter(
  calls: Calls,
  machine: StateMachine,
  order: readonly number[],
  limits?: Required<SearchLimits>,
): number {
  const classes = machine.classesOf(calls);
  const end = machine.stepsTaken + (limits?.steps ?? Infinity);
  const isOver = (): boolean =>
    limits !== undefined &&
    (machine.stepsTaken > end || machine.bytes > limits.memoryBytes || limits.remainingMs() < 0);
  const step = (from: number, call: number): number =>
    from === ILLEGAL || isOver() ? ILLEGAL : machine.step(from, classes[call]);
  return order.reduce(step, machine.initial);
}

/** The completed calls that real time allows after this order, in order of return. */
function nextCalls(calls: Calls, order: ReadonlySet<number>): number[] {
  const { invoked, returned } = calls.columns;
  const open: number[] = [];
  let firstReturn = Infinity;
  for (let call = 0; call < calls.length && invoked[call] < firstReturn; call++) {
    if (order.has(call) || calls.hasCrashed(call)) continue;
    open.push(call);
    firstReturn = Math.min(firstReturn, returned[call]);
  }
  return open.filter((call) => invoked[call] < firstReturn).sort((a, b) => returned[a] - returned[b]);
}
