/**
 * Finds calls that are the same to a model: calls with equal function, argument, result and key. It is a hash table
 * over columns of integers, because every call of a history is looked up here once.
 */
import type { CallColumns, Calls } from './calls.ts';

const EMPTY = -1;
const SLOTS_MIN = 64;

/** The finalizer of MurmurHash3: every bit of the input affects every bit of the output. */
export function mix(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** Classes of equal calls. `newClass` numbers each class when its first call is seen. */
export class ClassTable {
  readonly #columns: CallColumns;
  readonly #newClass: (call: number) => number;
  /** For each slot of the hash table: one call of a class (`#calls`), and that class (`#classes`). */
  readonly #calls: Int32Array;
  readonly #classes: Int32Array;

  constructor(calls: Calls, newClass: (call: number) => number) {
    this.#columns = calls.columns;
    this.#newClass = newClass;
    const slots = 2 ** Math.ceil(Math.log2(Math.max(SLOTS_MIN, 2 * calls.length)));
    this.#calls = new Int32Array(slots).fill(EMPTY);
    this.#classes = new Int32Array(slots);
  }

  classOf(call: number): number {
    const mask = this.#calls.length - 1;
    let slot = this.#hash(call) & mask;
    for (let known = this.#calls[slot]; known !== EMPTY; known = this.#calls[slot]) {
      if (this.#isSame(known, call)) return this.#classes[slot];
      slot = (slot + 1) & mask;
    }
    const newClass = this.#newClass(call);
    this.#calls[slot] = call;
    this.#classes[slot] = newClass;
    return newClass;
  }

  #hash(call: number): number {
    const { f, argument, result } = this.#columns;
    return mix((argument[call] * 31 + result[call]) * 31 + f[call]);
  }

  #isSame(a: number, b: number): boolean {
    const { f, argument, result, key } = this.#columns;
    return argument[a] === argument[b] && result[a] === result[b] && f[a] === f[b] && key[a] === key[b];
  }
}
