/**
 * Tuples of small numbers, each identified by a single number. A large set of tuples that differ in a few places
 * takes little memory, and changing one place takes a few look-ups. A tuple is a binary tree of interned pairs
 * (hash-consing): equal tuples have equal roots, and tuples share their common parts.
 */
import { grown } from '../../harness/base/collections.ts';

const EMPTY = -1;
const INITIAL_SLOTS = 1 << 10;
const BYTES_PER_SLOT = 4;
const BYTES_PER_PAIR = 8;

/** Interns pairs of non-negative integers. Ids count from 0. */
export class Pairs {
  #slots = new Int32Array(INITIAL_SLOTS).fill(EMPTY);
  #left = new Int32Array(INITIAL_SLOTS / 2);
  #right = new Int32Array(INITIAL_SLOTS / 2);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get bytes(): number {
    return BYTES_PER_SLOT * this.#slots.length + BYTES_PER_PAIR * this.#left.length;
  }

  /** The pair's id. A new pair gets the next free one. */
  idOf(left: number, right: number): number {
    const mask = this.#slots.length - 1;
    let slot = hashOf(left, right) & mask;
    for (let id = this.#slots[slot]; id !== EMPTY; id = this.#slots[slot]) {
      if (this.#left[id] === left && this.#right[id] === right) return id;
      slot = (slot + 1) & mask;
    }
    if (2 * (this.#size + 1) > this.#slots.length) {
      this.#grow();
      return this.idOf(left, right);
    }
    this.#left[this.#size] = left;
    this.#right[this.#size] = right;
    this.#slots[slot] = this.#size;
    return this.#size++;
  }

  #grow(): void {
    this.#slots = new Int32Array(2 * this.#slots.length).fill(EMPTY);
    this.#left = grown(this.#left);
    this.#right = grown(this.#right);
    const mask = this.#slots.length - 1;
    for (let id = 0; id < this.#size; id++) {
      let slot = hashOf(this.#left[id], this.#right[id]) & mask;
      while (this.#slots[slot] !== EMPTY) slot = (slot + 1) & mask;
      this.#slots[slot] = id;
    }
  }
}

function hashOf(left: number, right: number): number {
  let hash = Math.imul(left + 1, 0x9e3779b1) ^ Math.imul(right + 1, 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 15), 0xc2b2ae35);
  return hash ^ (hash >>> 13);
}

/** A mutable tuple, with an id for its current content. */
export class InternedTuple {
  readonly #pairs: Pairs;
  /** A complete binary tree: the children of node n are 2n and 2n + 1, and the leaves come last. */
  readonly #nodes: Int32Array;
  readonly #leaves: number;

  /** Several tuples may share their pairs. */
  constructor(values: ArrayLike<number>, pairs: Pairs) {
    this.#pairs = pairs;
    this.#leaves = 2 ** Math.ceil(Math.log2(Math.max(1, values.length)));
    this.#nodes = new Int32Array(2 * this.#leaves);
    this.#nodes.set(values, this.#leaves);
    for (let node = this.#leaves - 1; node > 0; node--) this.#intern(node);
  }

  /** Equal if and only if the content of the tuple is equal. */
  get id(): number {
    return this.#nodes[1];
  }

  get(place: number): number {
    return this.#nodes[this.#leaves + place];
  }

  set(place: number, value: number): void {
    this.#nodes[this.#leaves + place] = value;
    for (let node = (this.#leaves + place) >> 1; node > 0; node >>= 1) this.#intern(node);
  }

  #intern(node: number): void {
    this.#nodes[node] = this.#pairs.idOf(this.#nodes[2 * node], this.#nodes[2 * node + 1]);
  }
}
