/**
 * One quick attempt to find an order for a register whose values recur. It is the search of Wing and Gong in one small
 * loop, so on a long and easy history it ends before the general searches have built their tables.
 *
 * A failed attempt proves nothing, so it may give up early and remember configurations only by their hashes. But the
 * call that it never got past is often a stale read, which a linear pass can prove.
 */
import { show } from '../../../../harness/history/words.ts';
import { NEVER } from '../../calls.ts';
import { inapplicable, type MonitorVerdict } from '../monitor.ts';
import { MISS, NOTHING, OBSERVE, SET, SWAP, type Steps } from './steps.ts';

/** The attempt may look at CREDIT_MAX calls without progress. Each new longest order earns some of them back. */
const CREDIT_MAX = 20_000;
const CREDIT_PER_CALL = 200;
const HASH_BITS = 14;
const REFUSED = -1;
const NONE = -1;

export function attemptRegister(steps: Steps): MonitorVerdict {
  const attempt = new Attempt(steps);
  while (attempt.unplaced > 0) {
    const hasMoved = attempt.move();
    if (hasMoved) continue;
    const stuck = steps.calls.columns.returned.indexOf(attempt.furthest);
    return proveStaleRead(steps, stuck) ?? inapplicable('the quick search found no valid operation order');
  }
  return { valid: true, order: () => [...attempt.order] };
}

/** A contradiction, if the register held another value after all writes of the one that this call found. */
function proveStaleRead(steps: Steps, stuck: number): MonitorVerdict | undefined {
  const { role, value, next } = steps;
  if (stuck === NONE || (role[stuck] !== OBSERVE && role[stuck] !== SWAP)) return undefined;
  const { invoked, returned } = steps.calls.columns;
  const found = value[stuck];
  const leftBy = (call: number): number => (role[call] === SWAP ? next[call] : value[call]);
  // Among the writes of the found value, the last to return; and the last call with another value before `stuck`.
  let writer = NONE;
  let later = NONE;
  for (let call = 0; call < role.length && invoked[call] < returned[stuck]; call++) {
    if (role[call] === MISS || role[call] === NOTHING) continue;
    if (leftBy(call) !== found) {
      if (returned[call] < invoked[stuck]) later = call;
    } else if (role[call] !== OBSERVE) {
      if (writer === NONE || returned[call] > returned[writer]) writer = call;
    }
  }
  if (writer === NONE || later === NONE || invoked[later] < returned[writer]) return undefined;
  const old = show(steps.valueAt(found));
  const other = show(steps.valueAt(leftBy(later)));
  const reason = `the value ${old} reappeared after ${other}, and no call had written it again`;
  // The writer is left out, because it may lie far back, and the explanation would search all calls in between.
  return { valid: false, conflict: [later, stuck], reason };
}

function hashOf(number: number): number {
  const mixed = Math.imul(number + 1, 0x2c1b3c6d);
  return Math.imul(mixed ^ (mixed >>> 15), 0x297a2d39);
}

class Attempt {
  /** The number of completed calls that the order lacks. */
  unplaced: number;
  /** The position of the latest return at which an order had to turn back. */
  furthest = NONE;
  readonly #steps: Steps;
  /** The calls that the order lacks, as a ring in order of invocation. Its head comes after the last call. */
  readonly #nextInRing: Int32Array;
  readonly #seenHashes = new Int32Array(1 << HASH_BITS);
  /** For each call in the order: the call, the one before it in the ring, and the value before it. */
  readonly #calls: Int32Array;
  readonly #predecessors: Int32Array;
  readonly #values: Int32Array;
  #depth = 0;
  #deepest = 0;
  /** The hash of the set of placed calls. It is an XOR, so adding a call again takes it out. */
  #hash = 0;
  /** The calls up to this one were tried at the current depth. */
  #triedUpTo = NONE;
  #credit = CREDIT_MAX;

  constructor(steps: Steps) {
    const { length, completed } = steps.calls;
    this.unplaced = completed;
    this.#steps = steps;
    this.#nextInRing = new Int32Array(length + 1);
    for (let call = 0; call < length; call++) this.#nextInRing[call] = call + 1;
    this.#calls = new Int32Array(length);
    this.#predecessors = new Int32Array(length);
    this.#values = new Int32Array(length + 1);
  }

  get order(): Int32Array {
    return this.#calls.subarray(0, this.#depth);
  }

  /** Places one more call, or takes the last one back. False if the attempt has failed. */
  move(): boolean {
    const { invoked, returned } = this.#steps.calls.columns;
    const head = this.#calls.length;
    let firstReturn = NEVER;
    for (let before = head; ; before = this.#nextInRing[before]) {
      const call = this.#nextInRing[before];
      if (call === head || invoked[call] > firstReturn) break;
      this.#credit--;
      if (this.#credit < 0) return false;
      if (call > this.#triedUpTo && this.#tryToPlace(call, before)) return true;
      if (returned[call] < firstReturn) firstReturn = returned[call];
    }
    if (firstReturn > this.furthest) this.furthest = firstReturn;
    if (this.#depth === 0) return false;
    this.#takeBackLast();
    return true;
  }

  #takeBackLast(): void {
    const last = this.#calls[--this.#depth];
    this.#triedUpTo = last;
    // A placed call has kept its own link, so restoring that of its predecessor puts it back into the ring.
    this.#nextInRing[this.#predecessors[this.#depth]] = last;
    this.#hash ^= hashOf(last);
    if (!this.#steps.calls.hasCrashed(last)) this.unplaced++;
  }

  #tryToPlace(call: number, before: number): boolean {
    const value = this.#valueAfter(call, this.#values[this.#depth]);
    if (value === REFUSED) return false;
    const hash = this.#hash ^ hashOf(call);
    // Values are hashed as negative numbers, so that they differ from calls.
    const configuration = hash ^ hashOf(-2 - value);
    const slot = configuration >>> (32 - HASH_BITS);
    if (this.#seenHashes[slot] === configuration) return false;
    this.#seenHashes[slot] = configuration;
    this.#hash = hash;
    this.#triedUpTo = NONE;
    this.#nextInRing[before] = this.#nextInRing[call];
    this.#calls[this.#depth] = call;
    this.#predecessors[this.#depth] = before;
    this.#values[++this.#depth] = value;
    if (this.#steps.calls.columns.returned[call] !== NEVER) this.unplaced--;
    if (this.#depth > this.#deepest) {
      this.#deepest = this.#depth;
      this.#credit = Math.min(CREDIT_MAX, this.#credit + CREDIT_PER_CALL);
    }
    return true;
  }

  #valueAfter(call: number, current: number): number {
    const { role, value, next } = this.#steps;
    if (role[call] === SET) return value[call];
    if (role[call] === NOTHING) return REFUSED;
    const matches = value[call] === current;
    if (role[call] === MISS) return matches ? REFUSED : current;
    if (!matches) return REFUSED;
    return role[call] === SWAP ? next[call] : current;
  }
}
