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
  readonly first: number;
  /** The value that an add or a remove sets, or that a `contains` found. */
  readonly values: Uint8Array;
  /** 1 for an add or a remove. */
  readonly writes: Uint8Array;
  /** 1 for a call that must take effect. The others may be left out. */
  readonly required: Uint8Array;
  readonly invoked: Int32Array;
  readonly returned: Int32Array;
}

const MAX_CONFIGURATIONS = 32;
/** Limit on the completed adds and removes that are open at once. Each needs one bit in two 32-bit words. */
const MAX_OPEN = 64;
const WORD_BITS = 32;
/** A position before the history. */
const START = -1;

/** A flip happens just before the return at position `at`. */
export interface Flip {
  readonly call: number;
  readonly at: number;
}

/** The flips, or the position by which the sweep failed. A failure is conclusive only if the sweep was exhaustive. */
export type Flips = { readonly flips: () => Flip[] } | { readonly at: number; readonly exhaustive: boolean };

/** The flips as a linked list, the last one first. Configurations share its tail. */
interface Chain {
  readonly flip: Flip;
  readonly before: Chain | undefined;
}

interface Configuration {
  readonly value: number;
  readonly since: number;
  /** Bit sets of used calls, by slot. */
  low: number;
  high: number;
  /** How many of the crashed removes and of the crashed adds were used. */
  readonly crashed: readonly [number, number];
  readonly chain: Chain | undefined;
}

/** The open calls that set or need one value, 0 or 1. */
class Side {
  /** Completed adds or removes, by return. */
  readonly writes: number[] = [];
  readonly crashed: number[] = [];
  /** Calls that need the value, in order of invocation. `lastWanting` pops those that have returned. */
  readonly #wanting: number[] = [];
  readonly #element: ElementCalls;

  constructor(element: ElementCalls) {
    this.#element = element;
  }

  admit(call: number): void {
    const { writes, required, returned } = this.#element;
    if (required[call] === 1) this.#wanting.push(call);
    if (writes[call] === 0) return;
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
  lastWanting(position: number): number {
    const { invoked, returned } = this.#element;
    for (let call = this.#wanting.at(-1); call !== undefined; call = this.#wanting.at(-1)) {
      if (returned[call] > position) return invoked[call];
      this.#wanting.pop();
    }
    return START;
  }
}

class Sweep {
  readonly #element: ElementCalls;
  readonly #sides: readonly [Side, Side];
  readonly #slots: Int8Array;
  readonly #freeSlots: number[] = [];
  #slotsMade = 0;
  #frontier: Configuration[];
  #next: Configuration[] = [];
  #exhaustive = true;
  #overflow = false;

  constructor(element: ElementCalls) {
    this.#element = element;
    this.#sides = [new Side(element), new Side(element)];
    this.#slots = new Int8Array(element.values.length);
    this.#frontier = [
      { value: element.first, since: START, low: 0, high: 0, crashed: [0, 0], chain: undefined },
    ];
  }

  run(): Flips {
    const { invoked, returned, writes, required } = this.#element;
    let arrived = 0;
    for (const due of orderBy(returned)) {
      const deadline = returned[due];
      if (deadline === NEVER) break;
      for (; arrived < invoked.length && invoked[arrived] < deadline; arrived++) this.#admit(arrived);
      if (this.#overflow) return { at: deadline, exhaustive: false };
      if (writes[due] === 0 && required[due] === 0) continue;
      this.#next = [];
      for (const configuration of this.#frontier) this.#expand(configuration, due, deadline);
      if (writes[due] === 1) this.#close(due);
      if (writes[due] === 1 || this.#next.length > this.#frontier.length) this.#prune(deadline);
      else this.#frontier = this.#next;
      if (this.#frontier.length === 0) return { at: deadline, exhaustive: this.#exhaustive };
    }
    return { flips: () => listed(this.#frontier[0].chain) };
  }

  #side(value: number): Side {
    return this.#sides[value === 1 ? 1 : 0];
  }

  #admit(call: number): void {
    const { writes, returned, values } = this.#element;
    this.#side(values[call]).admit(call);
    if (writes[call] === 0 || returned[call] === NEVER) return;
    const slot = this.#freeSlots.pop() ?? this.#slotsMade++;
    if (slot < MAX_OPEN) this.#slots[call] = slot;
    else this.#overflow = true;
  }

  /** Adds the configurations that this one can become just before `due` returns. */
  #expand(configuration: Configuration, due: number, deadline: number): void {
    const { values, writes, required, invoked } = this.#element;
    const value = values[due];
    const other = 1 - value;
    const isAway = configuration.value !== value;
    const isUnmet = isAway && required[due] === 1 && configuration.since < invoked[due];
    if (!isUnmet) this.#next.push(configuration);
    if (!isUnmet && (writes[due] === 0 || this.#isUsed(configuration, due))) return;
    if (isAway) {
      this.#add(this.#flip(configuration, value, deadline));
    } else if (this.#side(other).lastWanting(deadline) > configuration.since) {
      const away = this.#flip(configuration, other, deadline);
      if (away !== undefined) this.#add(this.#flip(away, value, deadline));
    }
  }

  #add(configuration: Configuration | undefined): void {
    if (configuration !== undefined) this.#next.push(configuration);
  }

  #isUsed({ low, high }: Configuration, call: number): boolean {
    const slot = this.#slots[call];
    return (((slot < WORD_BITS ? low : high) >>> (slot % WORD_BITS)) & 1) === 1;
  }

  /** The configuration after a flip to the value; undefined if no unused call can make it. */
  #flip(from: Configuration, value: number, at: number): Configuration | undefined {
    const side = this.#side(value);
    const call = side.writes.find((open) => !this.#isUsed(from, open));
    if (call !== undefined) {
      const slot = this.#slots[call];
      const bit = 1 << (slot % WORD_BITS);
      const chain = { flip: { call, at }, before: from.chain };
      const low = slot < WORD_BITS ? from.low | bit : from.low;
      const high = slot < WORD_BITS ? from.high : from.high | bit;
      return { value, since: at, low, high, crashed: from.crashed, chain };
    }
    const [outs, ins] = from.crashed;
    const crashed = side.crashed.at(value === 1 ? ins : outs);
    if (crashed === undefined) return undefined;
    const chain = { flip: { call: crashed, at }, before: from.chain };
    const used = value === 1 ? ([outs, ins + 1] as const) : ([outs + 1, ins] as const);
    return { value, since: at, low: from.low, high: from.high, crashed: used, chain };
  }

  /** An add or a remove has returned, so it no longer matters which configurations used it. */
  #close(call: number): void {
    const { writes } = this.#side(this.#element.values[call]);
    writes.splice(writes.indexOf(call), 1);
    const slot = this.#slots[call];
    this.#freeSlots.push(slot);
    const keep = ~(1 << (slot % WORD_BITS));
    for (const configuration of this.#next) {
      if (slot < WORD_BITS) configuration.low &= keep;
      else configuration.high &= keep;
    }
  }

  /** Drops the configurations that another one dominates. */
  #prune(deadline: number): void {
    if (this.#next.length < 2) {
      this.#frontier = this.#next;
      return;
    }
    const wanting = this.#sides.map((side) => side.lastWanting(deadline));
    const covers = (a: Configuration, b: Configuration): boolean =>
      a.value === b.value &&
      (a.since >= b.since || a.since > wanting[1 - a.value]) &&
      (a.low & ~b.low) === 0 &&
      (a.high & ~b.high) === 0 &&
      a.crashed[0] <= b.crashed[0] &&
      a.crashed[1] <= b.crashed[1];
    const kept: Configuration[] = [];
    for (const candidate of this.#next) {
      if (kept.some((other) => covers(other, candidate))) continue;
      let count = 0;
      for (const other of kept) if (!covers(candidate, other)) kept[count++] = other;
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

function listed(chain: Chain | undefined): Flip[] {
  const flips: Flip[] = [];
  for (let link = chain; link !== undefined; link = link.before) flips.push(link.flip);
  return flips.reverse();
}

export function findFlips(element: ElementCalls): Flips {
  return new Sweep(element).run();
}
