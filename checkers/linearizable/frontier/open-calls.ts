/**
 * The calls that are open at one moment: invoked and not yet returned. Each completed call has a slot while it is
 * open. So a set of open calls is a mask as wide as the peak of concurrency, however long the history is. Crashed
 * calls stay open for ever; they are counted by class, because equal ones need not be told apart.
 */
import { grown } from '../../../harness/base/collections.ts';
import { ILLEGAL, type StateMachine } from '../state-machine.ts';
import { type LookAhead, ROUNDS } from './look-ahead.ts';

const BITS = 32;

export interface OpenCallsOptions {
  /** False: pure operations are placed like all others. */
  readonly eager: boolean;
  /** False: blind operations are placed like all others. */
  readonly hiding: boolean;
}

/** Slots are numbered from 0. The caller assigns them. */
export class OpenCalls {
  /** Number of returns passed. Used only with a look-ahead. */
  position = 0;
  /** Number of words in a mask. */
  words = 0;
  // Masks with one bit for each slot.
  pure = new Int32Array(0);
  blind = new Int32Array(0);
  /** Blind calls that may be overwritten unseen. */
  hideable = new Int32Array(0);
  /** Calls that write a value which is written only once (`LookAhead.isWrittenOnce`). */
  writtenOnce = new Int32Array(0);
  optional = new Int32Array(0);
  /** For each slot, the class of its call and the call itself. */
  classAt = new Int32Array(0);
  callAt = new Int32Array(0);
  /** The slots in order of return. Pure calls are left out, because they take effect eagerly and need no move. */
  byReturn = new Int32Array(0);
  /** The number of slots in `byReturn`. */
  count = 0;
  /** The classes of the open crashed calls, in order of first invocation, and the number of calls of each. */
  crashClassCount = 0;
  readonly crashClasses: number[] = [];
  readonly crashCounts: number[] = [];
  readonly #machine: StateMachine;
  readonly #options: OpenCallsOptions;
  readonly #ahead: LookAhead | undefined;
  #returnAt = new Int32Array(0);
  /** Number of calls of each class in `byReturn`. */
  #countByClass = new Int32Array(64);

  /** @param ahead the look-ahead, if the whole history is known */
  constructor(machine: StateMachine, options: OpenCallsOptions, ahead?: LookAhead) {
    this.#machine = machine;
    this.#options = options;
    this.#ahead = ahead;
  }

  /** The state after an operation of this class. ILLEGAL if the model or the look-ahead rules it out. */
  step(state: number, operationClass: number): number {
    if (this.#ahead?.admits(state, operationClass, this.position) === false)
      return this.#rejectWithoutModel();
    return this.#machine.step(state, operationClass);
  }

  /** Whether the call in this slot is allowed in the state and leaves it as it is. */
  keeps(state: number, slot: number): boolean {
    const operationClass = this.classAt[slot];
    const concernsOtherValue = this.#ahead?.concernsOtherValue(state, operationClass) === true;
    const next = concernsOtherValue ? this.#rejectWithoutModel() : this.step(state, operationClass);
    return next === state;
  }

  /** Counts a step that the look-ahead has rejected, so that time slices still end. */
  #rejectWithoutModel(): number {
    this.#machine.stepsTaken++;
    return ILLEGAL;
  }

  reserve(slots: number): void {
    if (slots <= this.classAt.length) return;
    this.words = Math.max(1, Math.ceil(slots / BITS));
    const room = this.words * BITS;
    this.pure = grown(this.pure, this.words);
    this.blind = grown(this.blind, this.words);
    this.hideable = grown(this.hideable, this.words);
    this.writtenOnce = grown(this.writtenOnce, this.words);
    this.optional = grown(this.optional, this.words);
    this.classAt = grown(this.classAt, room);
    this.callAt = grown(this.callAt, room);
    this.byReturn = grown(this.byReturn, room);
    this.#returnAt = grown(this.#returnAt, room);
  }

  /** Whether the call in this slot is pure. Always false if the reduction `eager` is off. */
  isPure(slot: number): boolean {
    return hasBit(this.pure, slot);
  }

  /** The state, or one that allows the same orders from here on. */
  normalize(state: number): number {
    return this.#ahead === undefined ? state : this.#ahead.normalize(state, this.position);
  }

  /** Number of rounds in which open calls are tried. */
  get rounds(): number {
    return this.#ahead?.isOn === true ? ROUNDS : 1;
  }

  /** The round in which to try the call in `slot` when the call in `returning` returns next. */
  roundOf(slot: number, returning: number): number {
    if (this.#ahead === undefined) return 0;
    return this.#ahead.roundOf(this.classAt[slot], this.classAt[returning], this.position);
  }

  get isHiding(): boolean {
    return this.#options.hiding;
  }

  /** Whether calls of this class hide others. See configuration.ts. */
  hides(operationClass: number): boolean {
    return this.#options.hiding && this.#machine.isBlind(operationClass);
  }

  /** Opens a call. `returned` is any number that grows with the time of its return. */
  add(slot: number, call: number, operationClass: number, returned: number): void {
    this.classAt[slot] = operationClass;
    this.callAt[slot] = call;
    this.#returnAt[slot] = returned;
    if (this.#options.eager && this.#machine.isPure(operationClass)) {
      setBit(this.pure, slot);
      return;
    }
    if (this.hides(operationClass)) {
      setBit(this.blind, slot);
      if (this.#ahead?.isHideable(operationClass) !== false) setBit(this.hideable, slot);
    }
    if (this.#ahead?.isWrittenOnce(operationClass) === true) setBit(this.writtenOnce, slot);
    if (operationClass >= this.#countByClass.length)
      this.#countByClass = grown(this.#countByClass, 2 * operationClass);
    this.#countByClass[operationClass]++;
    // Insertion sort: few calls are open at once.
    let place = this.count++;
    for (; place > 0 && this.#returnAt[this.byReturn[place - 1]] > returned; place--) {
      this.byReturn[place] = this.byReturn[place - 1];
    }
    this.byReturn[place] = slot;
  }

  makeOptional(slot: number): void {
    setBit(this.optional, slot);
  }

  remove(slot: number): void {
    clearBit(this.optional, slot);
    if (hasBit(this.pure, slot)) {
      clearBit(this.pure, slot);
      return;
    }
    clearBit(this.blind, slot);
    clearBit(this.hideable, slot);
    clearBit(this.writtenOnce, slot);
    this.#countByClass[this.classAt[slot]]--;
    let place = 0;
    while (this.byReturn[place] !== slot) place++;
    this.count--;
    for (; place < this.count; place++) this.byReturn[place] = this.byReturn[place + 1];
  }

  /** Whether an unused call of the same class returns before the call at this place of `byReturn`. */
  hasEqualCallBefore(place: number, used: Int32Array): boolean {
    const operationClass = this.classAt[this.byReturn[place]];
    if (this.#countByClass[operationClass] < 2) return false;
    for (let earlier = 0; earlier < place; earlier++) {
      const slot = this.byReturn[earlier];
      if (this.classAt[slot] === operationClass && !hasBit(used, slot)) return true;
    }
    return false;
  }

  returnsBefore(slot: number, other: number): boolean {
    return this.#returnAt[slot] < this.#returnAt[other];
  }

  /** Opens one more crashed call. `index` is the place of its class in the order of first invocations. */
  addCrashed(index: number, operationClass: number): void {
    const count = this.crashCounts.at(index) ?? 0;
    if (count === 0) this.crashClassCount++;
    this.crashClasses[index] = operationClass;
    this.crashCounts[index] = count + 1;
  }

  /** Removes one crashed call, when a search goes back. */
  removeCrashed(index: number): void {
    const count = this.crashCounts[index] - 1;
    if (count === 0) this.crashClassCount--;
    this.crashCounts[index] = count;
  }
}

export function hasBit(mask: Int32Array, slot: number): boolean {
  return (mask[slot >>> 5] & (1 << (slot & 31))) !== 0;
}

export function setBit(mask: Int32Array, slot: number): void {
  mask[slot >>> 5] |= 1 << (slot & 31);
}

export function clearBit(mask: Int32Array, slot: number): void {
  mask[slot >>> 5] &= ~(1 << (slot & 31));
}
