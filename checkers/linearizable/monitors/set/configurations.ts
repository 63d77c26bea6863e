/**
 * Searches for the flips of an element between "in the set" and "out of it" (phases.ts), in one sweep over the
 * returns of its calls. A configuration consists of the element's value, the position of its last flip, and the open
 * adds and removes that flips have used.
 *
 * Just before a call returns, there are two reasons to flip:
 *
 * - If the call has not met its value yet, the element must flip to it, with any open call that can do so.
 * - If the call is an unused add or remove, this is the last chance to use it. It can flip the element to its value.
 *   If the element already has that value, the call can make the second of two flips, away and back, where that
 *   satisfies an open call of the other value.
 *
 * All other flips can be delayed (phases.ts). A delay does not harm calls of the value flipped to: those that return
 * in between met it in the phase before. Of several open calls a flip uses the one that returns first, and crashed
 * ones last (deadline-heap.ts gives the reason). Crashed calls are interchangeable, so it suffices to count them.
 *
 * A configuration is dropped if another one with the same value flipped later and used only calls that the first used
 * as well: fewer calls still need to meet the other value. Usually one or two configurations remain. If there are
 * more than MAX_CONFIGURATIONS, some are dropped that may have been needed, and then only success is conclusive.
 */
import { NEVER } from '../../calls.ts';
import { orderBy } from '../order.ts';

/** The calls on one element, as columns. The values are 1 for "in the set" and 0 for "out of it". */
export interface ElementCalls {
  /** The initial value. */
  readonly initial: number;
  /** The value that an add or a remove sets, or that a `contains` found. */
  readonly values: Uint8Array;
  /** 1 for an add or a remove. */
  readonly isWrite: Uint8Array;
  /** 1 for a call that must take effect. The others may be left out. */
  readonly isRequired: Uint8Array;
  readonly invoked: Int32Array;
  readonly returned: Int32Array;
}

const MAX_CONFIGURATIONS = 32;
/** Limit on the completed adds and removes that are open at once. Each needs one bit in two 32-bit words. */
const MAX_OPEN = 64;
const WORD_BITS = 32;
const START = -1;
const IN_SET = 1;

/** The bit of a slot within its word. */
const bitOf = (slot: number): number => 1 << (slot % WORD_BITS);

/** A flip happens just before the return at position `at`. */
export interface Flip {
  readonly call: number;
  readonly at: number;
}

/** The flips, or the position by which the sweep failed. A failure is conclusive only if the sweep was exhaustive. */
export type Flips = { readonly flips: () => Flip[] } | { readonly at: number; readonly exhaustive: boolean };

/** The flips as a linked list, the last one first. Configurations share its tail. */
interface FlipList {
  readonly flip: Flip;
  readonly before: FlipList | undefined;
}

interface Configuration {
  readonly value: number;
  /** The position of the last flip. */
  readonly since: number;
  /** The used adds and removes, as a 64-bit set of slots in two words. */
  usedLow: number;
  usedHigh: number;
  readonly crashedAddsUsed: number;
  readonly crashedRemovesUsed: number;
  readonly chain: FlipList | undefined;
}

/** The open calls that set or need one value, 0 or 1. */
class OpenCallsOfValue {
  /** Completed adds or removes, by return. */
  readonly writes: number[] = [];
  readonly crashed: number[] = [];
  /** Calls that need the value, in order of invocation. `lastInvocationNeeding` pops those that have returned. */
  readonly #needing: number[] = [];
  readonly #element: ElementCalls;

  constructor(element: ElementCalls) {
    this.#element = element;
  }

  admit(call: number): void {
    const { isWrite, isRequired, returned } = this.#element;
    if (isRequired[call] === 1) this.#needing.push(call);
    if (isWrite[call] === 0) return;
    const deadline = returned[call];
    if (deadline === NEVER) {
      this.crashed.push(call);
      return;
    }
    let place = this.writes.length;
    while (place > 0 && returned[this.writes[place - 1]] > deadline) place--;
    this.writes.splice(place, 0, call);
  }

  /** The latest invocation of a call that needs the value and is still open after `position`. */
  lastInvocationNeeding(position: number): number {
    const { invoked, returned } = this.#element;
    for (let call = this.#needing.at(-1); call !== undefined; call = this.#needing.at(-1)) {
      if (returned[call] > position) return invoked[call];
      this.#needing.pop();
    }
    return START;
  }
}

class Sweep {
  readonly #element: ElementCalls;
  readonly #openByValue: readonly [OpenCallsOfValue, OpenCallsOfValue];
  readonly #slots: Int8Array;
  readonly #freeSlots: number[] = [];
  #slotCount = 0;
  #frontier: Configuration[];
  #next: Configuration[] = [];
  #exhaustive = true;
  #hasTooManyOpen = false;

  constructor(element: ElementCalls) {
    this.#element = element;
    this.#openByValue = [new OpenCallsOfValue(element), new OpenCallsOfValue(element)];
    this.#slots = new Int8Array(element.values.length);
    const start = {
      value: element.initial,
      since: START,
      usedLow: 0,
      usedHigh: 0,
      crashedAddsUsed: 0,
      crashedRemovesUsed: 0,
      chain: undefined,
    };
    this.#frontier = [start];
  }

  run(): Flips {
    const { invoked, returned, isWrite, isRequired } = this.#element;
    let arrived = 0;
    for (const due of orderBy(returned)) {
      const deadline = returned[due];
      if (deadline === NEVER) break;
      for (; arrived < invoked.length && invoked[arrived] < deadline; arrived++) this.#admit(arrived);
      if (this.#hasTooManyOpen) return { at: deadline, exhaustive: false };
      if (isWrite[due] === 0 && isRequired[due] === 0) continue;
      this.#next = [];
      for (const configuration of this.#frontier) this.#expand(configuration, due, deadline);
      if (isWrite[due] === 1) this.#close(due);
      // Configurations can come to dominate each other only if a slot was freed or new ones were added.
      if (isWrite[due] === 1 || this.#next.length > this.#frontier.length) this.#prune(deadline);
      else this.#frontier = this.#next;
      if (this.#frontier.length === 0) return { at: deadline, exhaustive: this.#exhaustive };
    }
    return { flips: () => toArray(this.#frontier[0].chain) };
  }

  #admit(call: number): void {
    const { isWrite, returned, values } = this.#element;
    this.#openByValue[values[call]].admit(call);
    if (isWrite[call] === 0 || returned[call] === NEVER) return;
    const slot = this.#freeSlots.pop() ?? this.#slotCount++;
    if (slot < MAX_OPEN) this.#slots[call] = slot;
    else this.#hasTooManyOpen = true;
  }

  /** Adds the configurations that this one can become just before `due` returns. */
  #expand(configuration: Configuration, due: number, deadline: number): void {
    const { values, isWrite, isRequired, invoked } = this.#element;
    const value = values[due];
    const other = 1 - value;
    const hasOtherValue = configuration.value !== value;
    // The call has not met its value if the element has had the other one since before the call began.
    const mustFlip = hasOtherValue && isRequired[due] === 1 && configuration.since < invoked[due];
    if (!mustFlip) this.#next.push(configuration);
    const isUnusedWrite = isWrite[due] !== 0 && !this.#isUsed(configuration, due);
    if (!mustFlip && !isUnusedWrite) return;
    if (hasOtherValue) {
      this.#add(this.#flip(configuration, value, deadline));
    } else if (this.#openByValue[other].lastInvocationNeeding(deadline) > configuration.since) {
      const flippedAway = this.#flip(configuration, other, deadline);
      if (flippedAway !== undefined) this.#add(this.#flip(flippedAway, value, deadline));
    }
  }

  #add(configuration: Configuration | undefined): void {
    if (configuration !== undefined) this.#next.push(configuration);
  }

  #isUsed({ usedLow, usedHigh }: Configuration, call: number): boolean {
    const slot = this.#slots[call];
    return ((slot < WORD_BITS ? usedLow : usedHigh) & bitOf(slot)) !== 0;
  }

  /** The configuration after a flip to the value; undefined if no unused call can make it. */
  #flip(from: Configuration, value: number, at: number): Configuration | undefined {
    const { writes, crashed } = this.#openByValue[value];
    let { usedLow, usedHigh, crashedAddsUsed, crashedRemovesUsed } = from;
    let call = writes.find((open) => !this.#isUsed(from, open));
    if (call === undefined) {
      call = crashed.at(value === IN_SET ? crashedAddsUsed : crashedRemovesUsed);
      if (call === undefined) return undefined;
      if (value === IN_SET) crashedAddsUsed++;
      else crashedRemovesUsed++;
    } else {
      const slot = this.#slots[call];
      if (slot < WORD_BITS) usedLow |= bitOf(slot);
      else usedHigh |= bitOf(slot);
    }
    const chain = { flip: { call, at }, before: from.chain };
    return { value, since: at, usedLow, usedHigh, crashedAddsUsed, crashedRemovesUsed, chain };
  }

  /** An add or a remove has returned, so it no longer matters which configurations used it. */
  #close(call: number): void {
    const { writes } = this.#openByValue[this.#element.values[call]];
    writes.splice(writes.indexOf(call), 1);
    const slot = this.#slots[call];
    this.#freeSlots.push(slot);
    const keep = ~bitOf(slot);
    for (const configuration of this.#next) {
      if (slot < WORD_BITS) configuration.usedLow &= keep;
      else configuration.usedHigh &= keep;
    }
  }

  #prune(deadline: number): void {
    if (this.#next.length < 2) {
      this.#frontier = this.#next;
      return;
    }
    const lastNeeding = this.#openByValue.map((open) => open.lastInvocationNeeding(deadline));
    // An earlier flip is as good as a later one if every open call of the other value began before it.
    const dominates = (a: Configuration, b: Configuration): boolean =>
      a.value === b.value &&
      (a.since >= b.since || a.since > lastNeeding[1 - a.value]) &&
      (a.usedLow & ~b.usedLow) === 0 &&
      (a.usedHigh & ~b.usedHigh) === 0 &&
      a.crashedRemovesUsed <= b.crashedRemovesUsed &&
      a.crashedAddsUsed <= b.crashedAddsUsed;
    const kept: Configuration[] = [];
    for (const candidate of this.#next) {
      if (kept.some((other) => dominates(other, candidate))) continue;
      let count = 0;
      for (const other of kept) if (!dominates(candidate, other)) kept[count++] = other;
      kept.length = count;
      kept.push(candidate);
    }
    if (kept.length > MAX_CONFIGURATIONS) {
      kept.length = MAX_CONFIGURATIONS;
      this.#exhaustive = false;
    }
    this.#frontier = kept;
  }
}

function toArray(chain: FlipList | undefined): Flip[] {
  const flips: Flip[] = [];
  for (let link = chain; link !== undefined; link = link.before) flips.push(link.flip);
  return flips.reverse();
}

export function findFlips(element: ElementCalls): Flips {
  return new Sweep(element).run();
}
