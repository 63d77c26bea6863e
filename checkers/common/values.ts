/**
 * Interns values as integer ids, so that calls can be columns of integers. Small integers, which fill the longest
 * histories, are looked up in an array, because a hash map of that size would miss the CPU's caches.
 */
import { canonical, type Json } from '../../harness/base/json.ts';

/** The id of `null`. */
export const NIL = 0;

const NONE = -1;
const DENSE_MIN = 1 << 10;
/** An integer goes into the array if it is at most this many times the number of known values. */
const DENSE_FACTOR = 8;

export interface ValueList {
  readonly ids: readonly number[];
  readonly values: readonly Json[];
}

/** Maps ids to values and back. Equal values have the same id, whatever the order of their properties. */
export class Values {
  readonly #values: Json[] = [null];
  #dense = new Int32Array(DENSE_MIN).fill(NONE);
  /** The ids of numbers, strings and booleans. */
  readonly #primitives = new Map<Json, number>();
  /** The ids of lists and objects, by their canonical text. */
  readonly #composites = new Map<string, number>();
  get size(): number {
    return this.#values.length;
  }

  at(id: number): Json {
    return this.#values[id] ?? null;
  }

  has(value: Json): boolean {
    if (value === null) return true;
    if (typeof value === 'object') return this.#composites.has(canonical(value));
    return (
      this.#primitives.has(value) ||
      (typeof value === 'number' && value in this.#dense && this.#dense[value] !== NONE)
    );
  }

  idOf(value: Json): number {
    if (value === null) return NIL;
    if (typeof value === 'number' && value >= 0 && Number.isInteger(value)) {
      if (value < this.#dense.length) return this.#denseIdOf(value);
      if (value < DENSE_FACTOR * (this.#values.length + DENSE_MIN) && !this.#primitives.has(value)) {
        this.#growDense(value);
        return this.#denseIdOf(value);
      }
    }
    if (typeof value === 'object') return this.#idIn(this.#composites, canonical(value), value);
    return this.#idIn(this.#primitives, value, value);
  }

  /** The values whose ids occur in these columns. Negative ids stand for no value. */
  list(columns: readonly Int32Array[]): ValueList {
    const ids = new Set<number>();
    for (const column of columns) for (const id of column) if (id >= 0) ids.add(id);
    return { ids: [...ids], values: [...ids].map((id) => this.at(id)) };
  }

  /** Restores values with the ids that they have in the list. Other values get new ids. */
  static from({ ids, values }: ValueList): Values {
    const made = new Values();
    for (const [place, id] of ids.entries()) made.#place(values[place], id);
    return made;
  }

  #place(value: Json, id: number): void {
    while (this.#values.length <= id) this.#values.push(null);
    this.#values[id] = value;
    if (value === null) return;
    if (typeof value === 'object') this.#composites.set(canonical(value), id);
    else if (typeof value === 'number' && Number.isInteger(value) && value >= 0 && value < this.#dense.length)
      this.#dense[value] = id;
    else this.#primitives.set(value, id);
  }

  #denseIdOf(value: number): number {
    const known = this.#dense[value];
    if (known !== NONE) return known;
    const id = this.#values.push(value) - 1;
    this.#dense[value] = id;
    return id;
  }

  /** Moves integers that were too large for the old array into the new one. */
  #growDense(value: number): void {
    const grown = new Int32Array(2 ** Math.ceil(Math.log2(value + 1))).fill(NONE);
    grown.set(this.#dense);
    for (const [primitive, id] of this.#primitives) {
      const fits = typeof primitive === 'number' && Number.isInteger(primitive) && primitive >= 0;
      if (!fits || primitive >= grown.length) continue;
      grown[primitive] = id;
      this.#primitives.delete(primitive);
    }
    this.#dense = grown;
  }

  #idIn<Key>(ids: Map<Key, number>, key: Key, value: Json): number {
    const known = ids.get(key);
    if (known !== undefined) return known;
    const id = this.#values.push(value) - 1;
    ids.set(key, id);
    return id;
  }
}
