/**
 * The contract of a model: it defines the effect of operations that come one at a time. A linearizability checker asks
 * whether the operations of a concurrent history can be put in an order that the model allows.
 *
 * States are interned by `key` and steps are remembered, so a step may take microseconds. But it must be pure: it gives
 * the same result for the same state and operation, and does not change the state.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { operationWords, show } from '../../harness/history/words.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Monitor } from '../linearizable/monitors/monitor.ts';
import type { ModelOperation } from './operation.ts';

/** The hints with which a model lets the search skip states that cannot occur in one history. */
export interface Foresight<State> {
  /** Returns false for a state that cannot occur in any valid order of the history. If unsure, return true. */
  admits(state: State): boolean;
  /**
   * Maps equivalent states to the same state, so that the search visits only one of them. Two states are equivalent if
   * they allow the same orders of the history's operations. Default: the given state.
   */
  standIn?(state: State): State;
}

/** A set of states, any of which can be the result of a step. Made by `oneOf`. */
export class Choice<State> {
  readonly states: readonly State[];

  constructor(states: readonly State[]) {
    this.states = states;
  }
}

/** Lets a model's `step` return several possible next states. An empty list means that the step is not allowed. */
export function oneOf<State>(states: readonly State[]): Choice<State> {
  return new Choice(states);
}

/** The result of a step that is not allowed, with the reason. Made by `reject`. */
export class Rejection {
  readonly reason: string;

  constructor(reason: unknown) {
    this.reason = String(reason);
  }
}

/**
 * Lets a model's `step` say why an operation cannot have its result. It means the same as returning undefined, and
 * reports quote the reason.
 * @example
 * const withdraw = (balance: number, amount: number) =>
 *   amount <= balance ? balance - amount : reject(`the balance is only ${balance}`);
 */
export function reject(reason: string): Rejection {
  return new Rejection(reason);
}

/** An operation on an object that holds one value. It is allowed exactly if `needs` and `lacks` are satisfied. */
export interface CellAccess {
  /** The operation is allowed only if the value equals this value. */
  readonly needs?: Json;
  /** The operation is allowed only if the value differs from this value. */
  readonly lacks?: Json;
  /** The value after the operation. Default: the value stays the same. */
  readonly leaves?: Json;
}

/**
 * An operation on an object whose state is a number, or an object or a list of numbers. `adds` and `finds` have the
 * shape of the state. An operation with neither changes nothing.
 */
export interface AdditiveAccess {
  /**
   * The amounts that an update adds, in the same form as the state, such as `{ a: -5, b: 5 }` for a transfer. You may
   * omit numbers that stay the same. The checker assumes that an update with an unknown outcome may have added nothing.
   */
  readonly adds?: Json | undefined;
  /** The update is rejected if it would make a number lower than this limit. Default: no limit. */
  readonly floor?: number;
  /** The whole state that a read returned. The read is allowed only in this state, and changes nothing. */
  readonly finds?: Json | undefined;
}

/** Describes how one correct copy of the data behaves. `State` must be immutable, and JSON unless you define `key`. */
export interface Model<State = unknown> {
  /** The name for `--model`. */
  readonly name: string;
  /** One sentence for `splitbrain list`. */
  readonly summary: string;
  /** The names of the supported operations, each with a description. The checker rejects any other operation. */
  readonly operations: Readonly<Record<string, string>>;
  /** Returns the initial state. `value` comes from `--init`. Throw a UsageError if the value is invalid. */
  init(value?: Json): State;
  /**
   * Returns the state after the operation, or undefined if the operation cannot have this result in this state. To
   * say why, return `reject('…')`. If several next states are possible, return `oneOf([…])`.
   */
  step(state: State, operation: ModelOperation): State | Choice<State> | Rejection | undefined;
  /**
   * Returns an identifier of the state. Equal states must get the same identifier, and different states must get
   * different identifiers. Default: the state as canonical JSON.
   */
  key?(state: State): string | number;
  /**
   * Returns true if the operation, with this result, changes no state at all, like a read. An `add` is not pure, even
   * if its element is already there. The search skips pure operations with unknown outcomes. Default: false.
   */
  pure?(operation: ModelOperation): boolean;
  /**
   * Returns true if the operation is allowed in every state and always gives the same next state, like a plain write.
   * The search may then assume that no client saw the overwritten value. Default: false.
   */
  blind?(operation: ModelOperation): boolean;
  /**
   * Returns true if the order of two operations never matters, as with two additions. In every state, both orders must
   * be allowed or both forbidden, and they must give the same state. The search then tries only one order. Default:
   * false.
   */
  commutes?(a: ModelOperation, b: ModelOperation): boolean;
  /**
   * Returns the values that the operation touches, such as the element of an `enqueue`, or undefined for all values.
   * This shortens the explanation of a failure. To shorten it, the checker removes all operations on a value. So define
   * this function only if that removal can never make a valid history invalid. Default: every operation touches all
   * values.
   */
  concerns?(operation: ModelOperation): readonly Json[] | undefined;
  /**
   * Returns a smaller model for a single key. Define this function if every operation has a key, and the keys are
   * independent. `init` is the initial state of the whole object, from which the key's initial state follows. Default:
   * each key is a separate object of this model, and starts with `init`.
   */
  perKey?(key: Json, init: Json | undefined): Model;
  /** Fast algorithms for this kind of object, which the checker tries before its general search. Default: none. */
  readonly monitors?: readonly Monitor[];
  /**
   * An optional speed-up for an object that holds one value. Returns the value that the operation needs and the value
   * that it leaves, or undefined if the operation does not fit this form. The search can then look ahead at the writers
   * and readers of each value.
   */
  cell?(operation: ModelOperation): CellAccess | undefined;
  /**
   * An optional speed-up for an object such as a counter or a bank. Returns what an update adds or what a read found,
   * or undefined if the operation does not fit this form. If all operations fit, the checker computes from the reads
   * which updates with unknown outcomes took effect.
   */
  additive?(operation: ModelOperation): AdditiveAccess | undefined;
  /**
   * An optional speed-up that gets all operations of a history, and rules out states in advance. Without it, a search
   * may follow a wrong path until a later read contradicts that path.
   */
  foresee?(operations: readonly ModelOperation[]): Foresight<State>;
  /**
   * If the object consists of independent parts, returns the part that the operation uses. Return undefined for an
   * operation on several parts. The checker then does not split the object. Default: the object has one part.
   */
  partition?(operation: ModelOperation): Json | undefined;
  /** Returns the operation in a few words, such as `read → 3`. Default: its name, argument and result. */
  describe?(operation: ModelOperation): string;
  /** Returns the state in a few words, such as `3` or `held`. Default: the state as JSON. */
  describeState?(state: State): string;
}

/**
 * Defines a model, which tells the linearizability checker how a single correct copy of the data behaves.
 * @example
 * export default defineModel<number>({
 *   name: 'tickets',
 *   summary: 'hands out the numbers 1, 2, 3 and so on',
 *   operations: { take: 'returns the next number' },
 *   init: () => 0,
 *   // `result` is undefined if the outcome is unknown. Return undefined if the result is impossible.
 *   step: (last, { result }) => (result === undefined || result === last + 1 ? last + 1 : undefined),
 * });
 */
export function defineModel<State>(model: Model<State>): Model {
  return model;
}

export function describeOperation(model: Model, operation: ModelOperation): string {
  if (model.describe !== undefined) return model.describe(operation);
  return operationWords(operation.f, operation.argument, operation.result);
}

export function describeState(model: Model, state: unknown): string {
  return model.describeState === undefined ? show(state as Json) : model.describeState(state);
}

export function pairOf(operation: ModelOperation): readonly [Json, Json] {
  const { argument, f } = operation;
  if (Array.isArray(argument) && argument.length === 2) return argument as unknown as readonly [Json, Json];
  throw new UsageError(`${f} takes [expected, next], not ${show(argument)}`);
}
