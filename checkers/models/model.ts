/**
 * The contract of a model: it defines the effect of operations that come one at a time. A linearizability checker
 * asks whether the operations of a concurrent history can be put in an order that the model allows.
 *
 * A model is a small object of pure functions, which a user can write in fifteen lines:
 *
 *     export const register = defineModel<Json>({
 *       name: 'register',
 *       summary: 'a single value with read and write',
 *       operations: { read: 'returns the value', write: 'sets the value' },
 *       init: (value = null) => value,
 *       step: (state, { f, argument, result }) => {
 *         if (f === 'write') return argument;
 *         return result === undefined || equal(result, state) ? state : undefined;
 *       },
 *       pure: ({ f }) => f === 'read',
 *     });
 *
 * States are interned by `key` and steps are remembered, so a step may take microseconds. But it must be a
 * function: it gives the same answer for the same state and operation, and does not change the state.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { operationWords, show } from '../../harness/history/words.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Monitor } from '../linearizable/monitors/monitor.ts';
import type { ModelOperation } from './operation.ts';

/** What a model can tell in advance about the states of one history. The search uses it for pruning. */
export interface Foresight<State> {
  /** False only for a state that no linearization of the history passes through. */
  admits(state: State): boolean;
  /**
   * A representative of this state: from here on, both allow the operations of the history in the same orders. This
   * merges states that no operation can tell apart. Default: every state represents itself.
   */
  standIn?(state: State): State;
}

/** Several states, any of which a step may lead to. Made by `oneOf`. */
export class Choice<State> {
  readonly states: readonly State[];

  constructor(states: readonly State[]) {
    this.states = states;
  }
}

/**
 * The result of a non-deterministic step: the object is in one of these states. An empty list means that the step is
 * not allowed.
 */
export function oneOf<State>(states: readonly State[]): Choice<State> {
  return new Choice(states);
}

/**
 * An operation on an object that holds one value. It is allowed if and only if the value equals `needs` and differs
 * from `lacks`, if given.
 */
export interface CellAccess {
  readonly needs?: Json;
  readonly lacks?: Json;
  /** The value afterwards. Default: the value stays the same. */
  readonly leaves?: Json;
}

/**
 * An operation on an object whose state is a number, or an object or a list of numbers. `adds` and `finds` have the
 * shape of the state. An operation with neither changes nothing.
 */
export interface AdditiveAccess {
  /**
   * What an update adds whenever it is allowed. It may leave out numbers that stay the same. An update whose result is
   * unknown may also add nothing.
   */
  readonly adds?: Json | undefined;
  /** The update is refused if it would take a number below this. Default: no such limit is known. */
  readonly floor?: number;
  /** The whole state, as a read found it. The read is allowed in no other state, and changes nothing. */
  readonly finds?: Json | undefined;
}

/** A sequential specification. `State` may be any immutable type. Without `key` it must be JSON. */
export interface Model<State = unknown> {
  /** The name for `--model`. */
  readonly name: string;
  /** One sentence for `splitbrain list`. */
  readonly summary: string;
  /**
   * The functions that the model supports, and what each takes and returns. Any other `f` is rejected.
   */
  readonly operations: Readonly<Record<string, string>>;
  /** The initial state. `value` comes from `--init`. Throw a UsageError if it does not fit. */
  init(value?: Json): State;
  /**
   * The state after the operation. Undefined if the operation cannot have this result in this state. `oneOf([…])`
   * if it may lead to any of several states.
   */
  step(state: State, operation: ModelOperation): State | Choice<State> | undefined;
  /** Equal for equal states, and only for these. Default: the state as canonical JSON. */
  key?(state: State): string | number;
  /**
   * True if the operation, with this result, never changes *any* state. A read is pure; an `add` that happens to
   * find its element is not. Crashed pure operations are left out of the search. Default: false.
   */
  pure?(operation: ModelOperation): boolean;
  /**
   * True if the operation, with this result, is allowed in every state and always leads to the same state. An
   * example is a plain write. The search may assume that the value it overwrites was never seen. Default: false.
   */
  blind?(operation: ModelOperation): boolean;
  /**
   * True if in every state the two operations, with their results, are allowed either in both orders or in neither,
   * and lead to the same state. An example is two additions. The search then tries only one of the orders. Default:
   * false.
   */
  commutes?(a: ModelOperation, b: ModelOperation): boolean;
  /**
   * The values that the operation concerns. Define it only if leaving out all operations on one value never makes
   * the others impossible. Undefined for an operation that concerns all values. It makes the explanation of a
   * failure shorter and keeps the reason in it. Default: every operation concerns all values.
   */
  concerns?(operation: ModelOperation): readonly Json[] | undefined;
  /**
   * The model of one key. Define it if every operation has a key and the object is a product of its keys, so that
   * the state is smaller. The initial state of the key, `init()`, follows from that of the whole. Default: each key
   * is an object of this model and starts with `init`.
   */
  perKey?(key: Json, init: Json | undefined): Model;
  /** Algorithms for this kind of object, tried before the general search. Default: none. */
  readonly monitors?: readonly Monitor[];
  /**
   * For an object whose state is one value: the value that the operation needs, and the one that it leaves.
   * Undefined for an operation that cannot be described in this way. The search then looks ahead, at the writers
   * and readers of each value. Default: not described.
   */
  cell?(operation: ModelOperation): CellAccess | undefined;
  /**
   * For an object such as a counter or a bank: what an update adds, or what a read found. Undefined for an operation
   * that cannot be described in this way. If all can, the checker computes from the reads which crashed updates took
   * effect, instead of trying every subset. Default: not described.
   */
  additive?(operation: ModelOperation): AdditiveAccess | undefined;
  /**
   * Derives a `Foresight` from all operations of a history. Without it, a search may follow a wrong path up to the next
   * read that contradicts it. Default: all states are admitted.
   */
  foresee?(operations: readonly ModelOperation[]): Foresight<State>;
  /**
   * The part of the object that the operation belongs to, if the object is a product of parts that do not influence
   * each other. Undefined for an operation on several parts, which keeps the object whole. Default: one part.
   */
  partition?(operation: ModelOperation): Json | undefined;
  /** The operation in a few words, such as `read → 3`. Default: f, argument and result. */
  describe?(operation: ModelOperation): string;
  /** The state in a few words, such as `3` or `held`. Default: the state as JSON. */
  describeState?(state: State): string;
}

/** Defines a model: the sequential behaviour that a linearizability check compares a history with. */
export function defineModel<State>(model: Model<State>): Model {
  return model;
}

/** The operation in words, by the model's own function if it has one. */
export function describeOperation(model: Model, operation: ModelOperation): string {
  if (model.describe !== undefined) return model.describe(operation);
  return operationWords(operation.f, operation.argument, operation.result);
}

/** The state in words, by the model's own function if it has one. */
export function describeState(model: Model, state: unknown): string {
  return model.describeState === undefined ? show(state as Json) : model.describeState(state);
}

/** The argument of `cas`. Throws a UsageError if it is not a pair. */
export function pairOf(operation: ModelOperation): readonly [Json, Json] {
  const { argument, f } = operation;
  if (Array.isArray(argument) && argument.length === 2) return argument as unknown as readonly [Json, Json];
  throw new UsageError(`${f} takes [expected, next], not ${show(argument)}`);
}
