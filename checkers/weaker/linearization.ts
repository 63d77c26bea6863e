/**
 * Looks for a linearization, which is a cheap proof of every property in this folder: it keeps each client's order, and
 * each read in it returns the latest value. It is far easier to find than the weaker properties' own witnesses, because
 * real time leaves few orders to try and keys are independent. If there is none, the weaker property may still hold.
 */
import { Values } from '../common/values.ts';
import { ABSENT, Calls, NEVER, newColumns } from '../linearizable/calls.ts';
import { stateAfter } from '../linearizable/explain/longest-order.ts';
import { searchPart } from '../linearizable/part-search.ts';
import type { SearchLimits } from '../linearizable/search.ts';
import { requireKnown, splitCalls, type StartedModel, withoutSilent } from '../linearizable/split.ts';
import { ILLEGAL, StateMachine } from '../linearizable/state-machine.ts';
import { isBuiltIn } from '../models/index.ts';
import { bySession, type ClientCall } from './client-calls.ts';

/** The search gets this many steps, plus some for each call. Beyond that, it is no longer cheap. */
const STEPS_MIN = 1 << 22;
const STEPS_PER_CALL = 2000;

const WITNESS_ONLY = { algorithm: 'auto', witness: true, explain: false, explainMs: 0, without: [] } as const;

/**
 * A linearization of the calls on one key: all completed calls, and the crashed ones that took effect. Undefined if
 * none was found. Throws a UsageError or a ModelError.
 */
export function linearization(
  calls: readonly ClientCall[],
  started: StartedModel,
  limits: SearchLimits,
): readonly ClientCall[] | undefined {
  const { model, init } = started;
  const { memoryBytes, remainingMs } = limits;
  if (remainingMs() < 0 || !hasConsistentIndices(calls)) return undefined;
  const encoded = inColumns(calls);
  requireKnown(encoded, model);
  const byInvocation = new Map(calls.map((call) => [call.invoked, call]));
  const orders: ClientCall[][] = [];
  for (const part of splitCalls(withoutSilent(encoded, model), model)) {
    const { length, completed, columns } = part.calls;
    const slice = { steps: STEPS_MIN + STEPS_PER_CALL * length, remainingMs };
    const options = { ...WITNESS_ONLY, init, memoryBytes };
    const { valid, order } = searchPart(part, model, options, remainingMs, slice);
    // A monitor may know that there is an order and not find one in time.
    if (valid !== true || order.length < completed) return undefined;
    orders.push(order.flatMap((call) => byInvocation.get(columns.invoked[call]) ?? []));
  }
  const order = merged(orders);
  return isAllowed(order, started, limits) ? order : undefined;
}

/**
 * Merges linearizations of independent parts into one of the whole. Each call takes effect at the latest invocation up
 * to its place in its own order. That moment lies between the call's invocation and its return.
 */
export function merged(orders: readonly (readonly ClientCall[])[]): readonly ClientCall[] {
  if (orders.length === 1) return orders[0];
  const timed = orders.flatMap((order) => {
    let moment = -Infinity;
    return order.map((call) => {
      moment = Math.max(moment, call.invoked);
      return { call, moment };
    });
  });
  return timed.sort((a, b) => a.moment - b.moment).map(({ call }) => call);
}

/** Whether indices tell the order of the calls. They may not in a history that a program has pieced together. */
export function hasConsistentIndices(calls: readonly ClientCall[]): boolean {
  const rises = ({ invoked, returned = NEVER }: ClientCall, at: number): boolean =>
    invoked > (at === 0 ? -1 : calls[at - 1].invoked) && invoked < returned && returned <= NEVER;
  const isSerial = (session: readonly ClientCall[]): boolean =>
    session.every(({ invoked }, at) => at === 0 || (session[at - 1].returned ?? NEVER) < invoked);
  return calls.every(rises) && bySession(calls).every(isSerial);
}

/** A user's model may inherit monitors that do not fit its own `step`, so `step` must confirm the order. */
function isAllowed(
  order: readonly ClientCall[],
  { model, init }: StartedModel,
  limits: SearchLimits,
): boolean {
  if (isBuiltIn(model)) return true;
  const machine = new StateMachine(model, init);
  return stateAfter(inColumns(order), machine, [...order.keys()], { ...limits, steps: Infinity }) !== ILLEGAL;
}

/** Fills only the columns that a verdict depends on. */
function inColumns(calls: readonly ClientCall[]): Calls {
  const columns = newColumns(calls.length);
  const functions = [...new Set(calls.map(({ f }) => f))];
  const values = new Values();
  calls.forEach(({ invoked, returned = NEVER, f, argument, result, key }, call) => {
    columns.invoked[call] = invoked;
    columns.returned[call] = returned;
    columns.f[call] = functions.indexOf(f);
    columns.argument[call] = values.idOf(argument);
    columns.result[call] = result === undefined ? ABSENT : values.idOf(result);
    columns.key[call] = key === undefined ? ABSENT : values.idOf(key);
  });
  return new Calls(columns, functions, values);
}
