/**
 * A map from pairs of small integers to an integer. It holds the computed steps of a model, (state, class) → next
 * state, and other data that a search looks up for every operation it tries. It is an open-addressing hash table in
 * typed arrays, because a history with unique values has far too many pairs for a dense table.
 */

/** The result of `get` for a pair without a value. */
export const NOT_STORED = -2;

const EMPTY = -1;
const INITIAL_SLOTS = 64;
const BYTES_PER_SLOT = 12;

export class StepTable {
  #states = new Int32Array(INITIAL_SLOTS).fill(EMPTY);
  #classes = new Int32Array(INITIAL_SLOTS);
  #next = new Int32Array(INITIAL_SLOTS);
  #size = 0;
  readonly #slotsMax: number;

  /**
   * @param slotsMax largest number of slots; a table that needs more forgets everything instead, so a limit suits
   * only data that can be computed again
   */
  constructor(slotsMax = Infinity) {
    this.#slotsMax = slotsMax;
  }

  get bytes(): number {
    return this.#states.length * BYTES_PER_SLOT;
  }

  get(state: number, operationClass: number): number {
    const slot = this.#slotOf(state, operationClass);
    return this.#states[slot] === EMPTY ? NOT_STORED : this.#next[slot];
  }

  set(state: number, operationClass: number, next: number): void {
    if (2 * (this.#size + 1) > this.#states.length) this.#makeRoom();
    const slot = this.#slotOf(state, operationClass);
    if (this.#states[slot] === EMPTY) this.#size++;
    this.#states[slot] = state;
    this.#classes[slot] = operationClass;
    this.#next[slot] = next;
  }

  each(visit: (state: number, operationClass: number, next: number) => void): void {
    for (let slot = 0; slot < this.#states.length; slot++) {
      const state = this.#states[slot];
      if (state !== EMPTY) visit(state, this.#classes[slot], this.#next[slot]);
    }
  }

  clear(): void {
    this.#states = new Int32Array(INITIAL_SLOTS).fill(EMPTY);
    this.#classes = new Int32Array(INITIAL_SLOTS);
    this.#next = new Int32Array(INITIAL_SLOTS);
    this.#size = 0;
  }

  /** The pair's slot, or the empty slot where it belongs. */
  #slotOf(state: number, operationClass: number): number {
    const mask = this.#states.length - 1;
    // Multiplicative hashing with two large odd constants, and then linear probing.
    let slot = Math.imul(state, 0x9e3779b1) ^ Math.imul(operationClass, 0x85ebca6b);
    slot = (slot ^ (slot >>> 15)) & mask;
    while (
      this.#states[slot] !== EMPTY &&
      (this.#states[slot] !== state || this.#classes[slot] !== operationClass)
    ) {
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  #makeRoom(): void {
    if (2 * this.#states.length > this.#slotsMax) this.clear();
    else this.#grow();
  }

  #grow(): void {
    const states = this.#states;
    const classes = this.#classes;
    const next = this.#next;
    this.#states = new Int32Array(2 * states.length).fill(EMPTY);
    this.#classes = new Int32Array(2 * states.length);
    this.#next = new Int32Array(2 * states.length);
    this.#size = 0;
    for (let slot = 0; slot < states.length; slot++) {
      if (states[slot] !== EMPTY) this.set(states[slot], classes[slot], next[slot]);
    }
  }
}
