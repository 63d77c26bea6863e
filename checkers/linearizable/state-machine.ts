/**
 * Makes a model fast for a search. States and classes of operations become small integers, and each step is computed by
 * the model once and then looked up.
 *
 * If a step may lead to several states, a state of this machine is the set of the model's possible states. So the
 * machine is deterministic, and searches need no special case.
 *
 * A model that throws, changes a state or is not deterministic causes a ModelError instead of a wrong verdict.
 */
import { getOrInsert } from '../../harness/base/collections.ts';
import { assert } from '../common/assert.ts';
import { canonical, type Json } from '../../harness/base/json.ts';
import { guarded, ModelError } from '../models/guard.ts';
import { refuseFalseState } from '../models/false-states.ts';
import {
  Choice,
  Rejection,
  describeOperation,
  describeState,
  type Foresight,
  type Model,
} from '../models/model.ts';
import type { ModelOperation } from '../models/operation.ts';
import type { Calls } from './calls.ts';
import { ClassTable } from './class-table.ts';
import { StepTable, NOT_STORED } from './step-table.ts';

/** The result of a step that the model does not allow. */
export const ILLEGAL = -1;

/** Approximate bytes of one interned state, without its key. */
const STATE_BYTES = 200;
/**
 * The cost of a step that the model computes, in cached steps. Each CHARACTERS_PER_STEP characters of the operation's
 * argument and result add one.
 */
const COMPUTED_STEP_COST = 10;
const CHARACTERS_PER_STEP = 2;
const CHARACTERS_PER_ITEM = 8;
/**
 * Number of cached steps. It matches the size of processor caches: computing a step again costs less than missing the
 * processor's cache every time.
 */
const STEP_SLOTS_MAX = 1 << 18;
/** The first steps, and then every 64th, are computed twice to check that the model gives the same answer. */
const VERIFIED_FIRST_STEPS = 64;
const VERIFIED_STEP_INTERVAL = 64;
/** Number of cached steps that are computed again before the verdict "no order" is trusted. */
const RECHECKED_STEPS_MAX = 1000;

/** The set of the model's possible states, as ascending numbers. */
class StateSet {
  readonly states: readonly number[];

  constructor(states: readonly number[]) {
    this.states = states;
  }
}

/** Properties of an operation class that hold in every state. */
const PURE = 1;
const BLIND = 2;

/** Interned states, interned operation classes, and cached steps. */
export class StateMachine {
  readonly model: Model;
  readonly initial: number;
  /** Number of steps that the model computed. Each may have been slow. */
  stepsAsked = 0;
  /**
   * Number of steps taken. It measures the work of a search independently of the load of the machine. A step that the
   * model computes counts as several cached ones, and as more if the state and the operation are large.
   */
  stepsTaken = 0;
  /** Whether some step led to several states. Until then, every state of the machine is one state of the model. */
  hasChoices = false;
  readonly #states: unknown[] = [];
  /** What `Model.key` returned for each state when it was new. */
  readonly #keys: (string | number)[] = [];
  /** Numbers of states by `Model.key`, or by the state itself if it is a primitive. */
  readonly #idsByKey = new Map<unknown, number>();
  /** Numbers of JSON states and of sets of states. They have their own map, so that no string state equals a text. */
  readonly #idsByText = new Map<string | number, number>();
  readonly #operations: ModelOperation[] = [];
  readonly #flags: number[] = [];
  readonly #resultlessClasses: (number | undefined)[] = [];
  readonly #classes = new Map<string, number>();
  readonly #classesOfCalls = new WeakMap<Calls, Int32Array>();
  readonly #steps = new StepTable(STEP_SLOTS_MAX);
  readonly #commuting = new StepTable();
  readonly #foresight: Foresight<unknown> | undefined;
  #stateBytes = 0;

  /**
   * @param history operations from which the model derives its `Foresight`; steps into states that it rules out are
   * illegal
   */
  constructor(model: Model, init: Json | undefined, history?: readonly ModelOperation[]) {
    this.model = model;
    this.#foresight =
      history === undefined
        ? undefined
        : guarded(model, 'foresee', undefined, () => model.foresee?.(history));
    this.initial = this.#intern(guarded(model, 'init', undefined, () => model.init(init)));
  }

  get initialValue(): unknown {
    return this.#states[this.initial];
  }

  /** A state as the model gave it. Undefined if any of several is possible. */
  valueOf(state: number): unknown {
    const stored = this.#states[state];
    return stored instanceof StateSet ? undefined : stored;
  }

  /** Approximate memory in bytes. */
  get bytes(): number {
    return this.#stateBytes + this.#steps.bytes + this.#commuting.bytes;
  }

  classOf(operation: ModelOperation): number {
    const { f, argument, result, key } = operation;
    // JSON has no undefined, and an unknown result must differ from null.
    const asList = (value: Json | undefined): Json[] => (value === undefined ? [] : [value]);
    const name = canonical([f, argument, asList(result), asList(key)]);
    return getOrInsert(this.#classes, name, () => this.#newClass(operation));
  }

  /** The classes of these calls. Computed once for each list of calls. */
  classesOf(calls: Calls): Int32Array {
    const known = this.#classesOfCalls.get(calls);
    if (known !== undefined) return known;
    const table = new ClassTable(calls, (call) => this.#newClass(calls.operation(call)));
    const classes = new Int32Array(calls.length);
    for (let call = 0; call < classes.length; call++) classes[call] = table.classOf(call);
    this.#classesOfCalls.set(calls, classes);
    return classes;
  }

  /**
   * Lets a selection of the calls `all` reuse their classes, and so their cached steps.
   *
   * @param sourceOf the number in `all` of each selected call
   */
  shareClasses(all: Calls, selection: Calls, sourceOf: (call: number) => number): void {
    const classes = this.classesOf(all);
    const shared = new Int32Array(selection.length);
    for (let call = 0; call < shared.length; call++) {
      const hasSameResult = selection.columns.result[call] === all.columns.result[sourceOf(call)];
      const operationClass = classes[sourceOf(call)];
      shared[call] = hasSameResult ? operationClass : this.withoutResult(operationClass);
    }
    this.#classesOfCalls.set(selection, shared);
  }

  withoutResult(operationClass: number): number {
    const operation = this.#operations[operationClass];
    return (this.#resultlessClasses[operationClass] ??= this.classOf({ ...operation, result: undefined }));
  }

  /** Whether operations of this class never change any state (`Model.pure`). */
  isPure(operationClass: number): boolean {
    return (this.#flags[operationClass] & PURE) !== 0;
  }

  /** Whether operations of this class are allowed in every state and always lead to the same state (`Model.blind`). */
  isBlind(operationClass: number): boolean {
    return (this.#flags[operationClass] & BLIND) !== 0;
  }

  /** Whether the order of the two operations does not matter in any state (`Model.commutes`). */
  commute(a: number, b: number): boolean {
    const known = this.#commuting.get(a, b);
    if (known !== NOT_STORED) return known === 1;
    const first = this.#operations[a];
    const second = this.#operations[b];
    const { model } = this;
    const answer = guarded(model, 'commutes', first, () => model.commutes?.(first, second) === true);
    this.#commuting.set(a, b, answer ? 1 : 0);
    return answer;
  }

  /** The state after an operation of this class, or ILLEGAL. Throws a ModelError. */
  step(state: number, operationClass: number): number {
    this.stepsTaken++;
    const known = this.#steps.get(state, operationClass);
    if (known !== NOT_STORED) return known;
    const next = this.#computeStep(state, operationClass);
    this.#steps.set(state, operationClass, next);
    return next;
  }

  /** Has the model compute cached steps again. Throws a ModelError if an answer differs. */
  recheck(): void {
    let asked = 0;
    this.#steps.each((state, operationClass, next) => {
      const operation = this.#operations[operationClass];
      if (this.#states[state] instanceof StateSet || asked >= RECHECKED_STEPS_MAX) return;
      asked++;
      this.#requireSame(next, this.#askModel(state, operation), state, operation);
    });
  }

  describe(state: number): string {
    const stored = this.#states[state];
    if (stored instanceof StateSet) return stored.states.map((each) => this.describe(each)).join(', or ');
    return guarded(this.model, 'describeState', undefined, () => describeState(this.model, stored));
  }

  findRejection(state: number, operationClass: number): string | undefined {
    const operation = this.#operations[operationClass];
    const outcomes = this.valuesOf(state).map((value) =>
      guarded(this.model, 'step', operation, () => this.model.step(value, operation)),
    );
    const rejection = outcomes.find((outcome) => outcome instanceof Rejection);
    return rejection && rejection.reason.replace(/\.$/, '');
  }

  /** Interns states of the model, and returns the machine state in which any of them is possible (see `valuesOf`). */
  stateOf(...values: readonly unknown[]): number {
    return this.#oneOf(values.map((value) => this.#intern(value)));
  }

  /** The states of the model, one or several, that are possible in this state of the machine. */
  valuesOf(state: number): readonly unknown[] {
    const stored = this.#states[state];
    return stored instanceof StateSet ? stored.states.map((each) => this.#states[each]) : [stored];
  }

  #newClass(operation: ModelOperation): number {
    const { model } = this;
    const pure = guarded(model, 'pure', operation, () => model.pure?.(operation) === true);
    const blind = guarded(model, 'blind', operation, () => model.blind?.(operation) === true);
    this.#flags.push((pure ? PURE : 0) | (blind ? BLIND : 0));
    return this.#operations.push(operation) - 1;
  }

  #computeStep(state: number, operationClass: number): number {
    // Every search passes through here. Without these checks, a wrong index would cause a wrong verdict.
    assert(operationClass < this.#operations.length, 'a model step must use a known operation');
    assert(state < this.#states.length, 'a step starts in a state that was reached');
    const operation = this.#operations[operationClass];
    const before = this.#states[state];
    if (before instanceof StateSet)
      return this.#oneOf(before.states.map((each) => this.step(each, operationClass)));
    const next = this.#askModel(state, operation);
    this.#requireAsDeclared(next, state, operationClass, operation);
    this.stepsAsked++;
    const characters = sizeOf(operation.argument) + sizeOf(operation.result);
    this.stepsTaken += COMPUTED_STEP_COST + Math.floor(characters / CHARACTERS_PER_STEP);
    if (this.stepsAsked <= VERIFIED_FIRST_STEPS || this.stepsAsked % VERIFIED_STEP_INTERVAL === 0)
      this.#requireSame(next, this.#askModel(state, operation), state, operation);
    return next;
  }

  /** The state after the operation, computed by the model. `state` must be a single state of the model. */
  #askModel(state: number, operation: ModelOperation): number {
    const before = this.#states[state];
    const after = guarded(this.model, 'step', operation, () => this.model.step(before, operation));
    this.#requireUnchanged(state, operation);
    if (after === undefined || after instanceof Rejection) return ILLEGAL;
    if (after === before) return state;
    // A model may return these by mistake to reject a step. They would count as states, and hide violations.
    if (after === false || after === null)
      refuseFalseState(this.model, { initial: this.#states[this.initial], before, operation, after });
    if (!(after instanceof Choice)) return this.#internIfAdmitted(after, operation);
    this.hasChoices = true;
    return this.#oneOf(after.states.map((each) => this.#internIfAdmitted(each, operation)));
  }

  /** The state's number, or ILLEGAL if the model's `Foresight` rules it out. */
  #internIfAdmitted(state: unknown, operation: ModelOperation): number {
    if (this.#foresight === undefined) return this.#intern(state);
    const admitted = guarded(this.model, 'foresee', operation, () => this.#foresight?.admits(state) ?? true);
    if (!admitted) return ILLEGAL;
    // The foresight may name one state that stands in for all that are equivalent to this one.
    return this.#intern(
      guarded(this.model, 'foresee', operation, () => this.#foresight?.standIn?.(state) ?? state),
    );
  }

  /** The state in which any of the legal ones among these is possible. ILLEGAL if there is none. */
  #oneOf(states: readonly number[]): number {
    const members = new Set<number>();
    for (const state of states) {
      if (state === ILLEGAL) continue;
      const stored = this.#states[state];
      if (stored instanceof StateSet) for (const each of stored.states) members.add(each);
      else members.add(state);
    }
    const sorted = [...members].sort((a, b) => a - b);
    if (sorted.length < 2) return sorted.at(0) ?? ILLEGAL;
    return this.#internByKey(this.#idsByText, `one of ${sorted.join()}`, () => new StateSet(sorted));
  }

  /** A search relies on what the model declares about its operations. A false declaration gives a wrong verdict. */
  #requireAsDeclared(next: number, state: number, operationClass: number, operation: ModelOperation): void {
    const isChanged = next !== ILLEGAL && next !== state;
    // With a foresight, ILLEGAL need not come from the model's step.
    const isForbidden = next === ILLEGAL && this.#foresight === undefined;
    const isFalselyPure = isChanged && this.isPure(operationClass);
    const isFalselyBlind = isForbidden && this.isBlind(operationClass);
    if (!isFalselyPure && !isFalselyBlind) return;
    const wrong = isFalselyPure ? 'pure, but it changes' : 'blind, but it is not allowed in';
    throw new ModelError(
      `the model ${this.model.name} declares "${describeOperation(this.model, operation)}" ` +
        `to be ${wrong} the state ${this.describe(state)}`,
    );
  }

  #requireSame(first: number, second: number, state: number, operation: ModelOperation): void {
    if (first === second) return;
    const inWords = (next: number): string => (next === ILLEGAL ? 'not allowed' : this.describe(next));
    throw new ModelError(
      `the model ${this.model.name} is not deterministic: in the state ${this.describe(state)} it responded to ` +
        `"${describeOperation(this.model, operation)}" with ${inWords(first)} and then with ${inWords(second)}; ` +
        'a step that may lead to several states must return all of them, as oneOf([…])',
    );
  }

  /** JSON states are frozen, so changing one throws. States of another kind are compared by their keys. */
  #requireUnchanged(state: number, operation: ModelOperation): void {
    if (this.model.key === undefined || this.#keyOf(this.#states[state]) === this.#keys[state]) return;
    throw new ModelError(
      `the model ${this.model.name} changed the state that was passed to its step for ` +
        `"${describeOperation(this.model, operation)}"; a step must return a new state instead`,
    );
  }

  #keyOf(state: unknown): string | number {
    return guarded(this.model, 'key', undefined, () => this.model.key?.(state) ?? '');
  }

  #intern(state: unknown): number {
    if (this.model.key !== undefined)
      return this.#internByKey(this.#idsByKey, this.#keyOf(state), () => state);
    if (typeof state !== 'object' || state === null)
      return this.#internByKey(this.#idsByKey, state, () => state);
    const key = guarded(this.model, 'step', undefined, () => canonical(state as Json));
    return this.#internByKey(this.#idsByText, key, () => {
      if (isPlain(state)) return deepFreeze(state);
      throw new ModelError(
        `the model ${this.model.name} has a state that is not JSON (${constructorOf(state)}), ` +
          'and no key function to compare such states; ' +
          'give the model a key(state), or build its states from plain objects and arrays',
      );
    });
  }

  #internByKey<Key>(ids: Map<Key, number>, key: Key, state: () => unknown): number {
    if (typeof key === 'string') this.stepsTaken += Math.floor(key.length / CHARACTERS_PER_STEP);
    const known = ids.get(key);
    if (known !== undefined) return known;
    const id = this.#states.push(state()) - 1;
    if (this.model.key !== undefined) this.#keys[id] = key as string | number;
    ids.set(key, id);
    this.#stateBytes += STATE_BYTES + (typeof key === 'string' ? 2 * key.length : 0);
    return id;
  }
}

/** Approximate number of characters of a value. */
function sizeOf(value: Json | undefined): number {
  if (typeof value === 'string') return value.length;
  return Array.isArray(value) ? CHARACTERS_PER_ITEM * value.length : 0;
}

/** Whether the JSON text of a value contains everything in it. A Map, for example, loses its entries. */
function isPlain(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return typeof value !== 'function';
  if (!Array.isArray(value) && constructorOf(value) !== 'Object') return false;
  return Object.values(value).every(isPlain);
}

function constructorOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return typeof value;
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null ? 'Object' : prototype.constructor.name;
}

function deepFreeze(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  for (const part of Object.values(value)) deepFreeze(part);
  return Object.freeze(value);
}
