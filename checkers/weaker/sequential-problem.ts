/**
 * The input of the search for sequential consistency, encoded as integers: the calls session by session, each with its
 * object (key) and its class in that object's state machine. Each key is an object with a state of its own, but all
 * operations are in one order.
 */
import { canonical, type Json } from '../../harness/base/json.ts';
import { StateMachine } from '../linearizable/state-machine.ts';
import { guarded, refuseUnknown } from '../models/guard.ts';
import type { Model } from '../models/model.ts';
import { bySession, type ClientCall } from './client-calls.ts';

/** The calls to order. Their positions in `calls` identify them. */
export interface SequentialProblem {
  readonly model: Model;
  /** One session after another, each in its own order. */
  readonly calls: readonly ClientCall[];
  /** The start of each session in `calls`, and finally the end of the last one. */
  readonly starts: Int32Array;
  /** The session and the object of each call. */
  readonly session: Int32Array;
  readonly object: Int32Array;
  /** The class of each call in its object's machine. */
  readonly classes: Int32Array;
  /** 1 for each call that never changes any state. */
  readonly pure: Uint8Array;
  readonly machines: readonly StateMachine[];
}

export function sessionCount({ starts }: SequentialProblem): number {
  return starts.length - 1;
}

/** Whether the call certainly happened. */
export function isCompleted({ calls }: SequentialProblem, call: number): boolean {
  return calls[call].returned !== undefined;
}

function isPure(model: Model, call: ClientCall): boolean {
  return guarded(model, 'pure', call, () => model.pure?.(call) === true);
}

/**
 * The problem for these calls, without crashed calls that could change nothing. Throws a UsageError or a
 * ModelError.
 */
export function sequentialProblem(
  allCalls: readonly ClientCall[],
  model: Model,
  init: Json | undefined,
): SequentialProblem {
  for (const call of allCalls) refuseUnknown(model, call);
  const sessions = bySession(allCalls.filter((call) => call.returned !== undefined || !isPure(model, call)));
  const calls = sessions.flat();
  const starts = new Int32Array(sessions.length + 1);
  for (const [session, { length }] of sessions.entries()) starts[session + 1] = starts[session] + length;
  const names = calls.map(({ key }) => (key === undefined ? '' : canonical(key)));
  const objects = new Map([...new Set(names)].map((name, object) => [name, object]));
  const object = Int32Array.from(names, (name) => objects.get(name) ?? 0);
  const byObject: ClientCall[][] = Array.from(objects, () => []);
  for (const [at, call] of calls.entries()) byObject[object[at]].push(call);
  const machines = byObject.map((objectCalls) => new StateMachine(model, init, objectCalls));
  return {
    model,
    calls,
    starts,
    session: Int32Array.from(sessions.flatMap((session, number) => session.map(() => number))),
    object,
    classes: Int32Array.from(calls, (call, at) => machines[object[at]].classOf(call)),
    pure: Uint8Array.from(calls, (call) => (isPure(model, call) ? 1 : 0)),
    machines,
  };
}
