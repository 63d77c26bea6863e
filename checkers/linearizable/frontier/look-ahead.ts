/**
 * For an object that holds one value, the whole history tells in advance who writes each value and until when it is
 * read (uses.ts). A search can use that:
 *
 * - Values that no call needs to be present or absent are all alike. Calls that write them share a class.
 * - A value that is written once never comes back. It must stay until all completed calls that need it have begun.
 *   If one of these changes the value, only that call may end it. Afterwards the value is *spent*: as good as a
 *   value that no call needs.
 * - So writing such a value early costs nothing: by the time it is overwritten, all its readers have seen it
 *   (configuration.ts).
 * - If a completed call needs such a value, its write cannot have been overwritten unseen.
 * - A completed call that needs a value that was certainly gone can never take effect: no order gets past its
 *   return (barrier.ts).
 *
 * The look-ahead also tells which calls to try first. If every value is written once, a search in this order hardly
 * ever goes back. It amounts to placing clusters by their zones (Gibbons and Korach, "Testing shared memories",
 * 1997). If values recur and the search is easy anyway, the look-ahead only costs a little time.
 *
 * The dead ends of such a search depend on later calls, so an explanation searches again without a look-ahead.
 */
import type { Json } from '../../../harness/base/json.ts';
import type { Calls } from '../calls.ts';
import type { StateMachine } from '../state-machine.ts';
import { findBarrier } from './barrier.ts';
import { NO_VALUE, type Usage, Uses } from './uses.ts';

const NO_STATE = -1;

/** Number of rounds. All calls of one round are tried before those of the next. */
export const ROUNDS = 3;

/** The look-ahead for one history. It knows nothing if the model does not describe its operations (`Model.cell`). */
export class LookAhead {
  /** The class of each call. Calls whose difference does not matter share a class. */
  readonly classes: Int32Array;
  /** No order gets past this position: a call that can never take effect returns there. */
  readonly barrier: number = Infinity;
  readonly #machine: StateMachine;
  readonly #calls: Calls;
  /** Undefined if nothing is known. */
  readonly #uses: Uses | undefined;
  readonly #usageByState: (Usage | 'unknown' | undefined)[] = [];
  /** The state that stands for every state whose value does not matter, or no longer matters. */
  readonly #spent: number = NO_STATE;

  /** @param events see `eventsOf` in timeline.ts */
  constructor(calls: Calls, machine: StateMachine, events: Int32Array, isOn: boolean) {
    this.#calls = calls;
    this.#machine = machine;
    this.classes = machine.classesOf(calls);
    this.#uses = isOn ? Uses.count(calls, machine, this.classes, events) : undefined;
    if (this.#uses === undefined) return;
    const initialValue = calls.values.idOf(machine.initialValue as Json);
    this.barrier = findBarrier(calls, this.classes, events, this.#uses, initialValue);
    this.classes = this.#mergeClasses(this.classes, this.#uses);
    this.#spent = this.#createSpentState();
  }

  get isOn(): boolean {
    return this.#uses !== undefined;
  }

  /** Whether later calls allow a call of this class to take effect in this state, at this position. */
  admits(state: number, operationClass: number, position: number): boolean {
    if (this.#uses === undefined) return true;
    const usage = this.#usageOf(state);
    if (usage === undefined || usage.writeCount !== 1) return true;
    const { leftUsage } = this.#uses.access(operationClass);
    if (leftUsage === undefined || leftUsage === usage) return true;
    // The call would overwrite a value that never comes back. Its readers must have begun, and if exactly one call
    // changes the value, as a compare-and-set does, this must be that call.
    if (position < usage.neededUntil) return false;
    return usage.changerCount !== 1 || usage.changerClass === operationClass;
  }

  /** Whether calls of this class certainly need or leave another value than that of the state. */
  concernsOtherValue(state: number, operationClass: number): boolean {
    const value = state === this.#spent ? NO_VALUE : this.#usageOf(state)?.value;
    if (this.#uses === undefined || value === undefined) return false;
    const { needs, leaves } = this.#uses.access(operationClass);
    return (needs !== NO_VALUE && needs !== value) || (leaves !== NO_VALUE && leaves !== value);
  }

  /** The state, or its representative. Both allow the same orders from this position on. */
  normalize(state: number, position: number): number {
    const usage = this.#usageOf(state);
    if (usage === undefined || usage.isNeededAbsent) return state;
    const isNoLongerNeeded =
      usage.writeCount === 1 &&
      position >= usage.neededUntil &&
      usage.changerCount === 0 &&
      !usage.isNeededByCrashed;
    return isNoLongerNeeded || !usage.isNeededOrInitial ? this.#spent : state;
  }

  /**
   * Whether calls of this class write a value only once, so that every call that needs the value has seen it by the
   * time it is overwritten.
   *
   * This does not hold if a crashed call may change the value: a configuration can use that call only while the value
   * is still to come. Nor does it hold if some call needs a value to be absent: a write that is still to come could
   * satisfy that call.
   */
  isWrittenOnce(operationClass: number): boolean {
    const usage = this.#uses?.access(operationClass).leftUsage;
    if (usage === undefined || this.#uses?.needsAbsence === true || usage.isNeededByCrashed) return false;
    return usage.writeCount === 1 || !usage.isNeededOrInitial;
  }

  /**
   * Whether the value that calls of this class leave may be overwritten unseen. It may not if it is written once
   * and was read.
   */
  isHideable(operationClass: number): boolean {
    const usage = this.#uses?.access(operationClass).leftUsage;
    return usage === undefined || usage.writeCount !== 1 || !usage.isNeededByCompleted;
  }

  /**
   * The round in which to try a call of this class at this position, if a call of the class `returning` returns next.
   *
   * Round 0: calls that write a value which no later call needs, directly or after changes. Placing them now, with the
   * open calls that need the value, does no harm. Later, some other value may have to stay. Round 1: the returning
   * call, and calls that write the value it needs. Last round: all others, which can wait.
   */
  roundOf(operationClass: number, returning: number, position: number): number {
    const usage = this.#uses?.access(operationClass).leftUsage;
    if (usage === undefined || usage.settledAt <= position) return 0;
    const isWanted = operationClass === returning || usage.value === this.#uses?.access(returning).needs;
    return isWanted ? 1 : ROUNDS - 1;
  }

  /** Puts calls into one class if they need the same value and leave values that do not matter. */
  #mergeClasses(classes: Int32Array, uses: Uses): Int32Array {
    const representatives = new Map<number, number>();
    return classes.map((operationClass, call) => {
      const { needs, leftUsage } = uses.access(operationClass);
      if (leftUsage === undefined || leftUsage.isNeededOrInitial || leftUsage.isNeededAbsent)
        return operationClass;
      const isCrashed = this.#calls.hasCrashed(call) ? 1 : 0;
      // Crashed and completed calls keep separate classes, so the key packs both facts into one number.
      const neededValueAndCrash = 2 * needs + isCrashed;
      const representative = representatives.get(neededValueAndCrash) ?? operationClass;
      representatives.set(neededValueAndCrash, representative);
      return representative;
    });
  }

  /** How the history uses the state's value (uses.ts). Undefined if that is unknown, and for the spent state. */
  #usageOf(state: number): Usage | undefined {
    if (this.#uses === undefined) return undefined;
    const known = this.#usageByState[state];
    if (known !== undefined) return known === 'unknown' ? undefined : known;
    const value = this.#machine.valueOf(state);
    const usage = value === undefined ? undefined : this.#uses.findUsage(value as Json);
    this.#usageByState[state] = usage ?? 'unknown';
    return usage;
  }

  /** A state whose value occurs nowhere in this history. */
  #createSpentState(): number {
    let unusedValue: Json = ['spent'];
    while (this.#calls.values.has(unusedValue)) unusedValue = [unusedValue];
    return this.#machine.stateOf(unusedValue);
  }
}
