/**
 * Renumbers the values of one part of a history from 0 up. All parts share one table of values, which can hold
 * millions, while a part may have a hundred calls. With these small numbers a monitor can keep an array with an entry
 * for each value.
 */
import { grown } from '../../../../harness/base/collections.ts';
import type { Json } from '../../../../harness/base/json.ts';
import type { Values } from '../../../common/values.ts';

/**
 * For each shared id, its small number plus one, or 0. Reused, because allocating it costs more than checking a part.
 */
let scratch = new Int32Array(1024);

/** Numbers values 0, 1, 2, … as it meets them. Only one instance can be active at a time; `release` ends it. */
export class SmallNumbers {
  readonly #values: Values;
  #ids: Int32Array;
  #count = 0;

  /** Expects up to `capacity` different values, and grows if there are more. */
  constructor(values: Values, capacity: number) {
    this.#values = values;
    this.#ids = new Int32Array(Math.max(1, capacity));
  }

  /** Number of distinct values seen so far. */
  get count(): number {
    return this.#count;
  }

  /** The small number of a value, given its id in the shared table. */
  of(id: number): number {
    if (id >= scratch.length) scratch = grown(scratch, 2 ** Math.ceil(Math.log2(id + 1)));
    const known = scratch[id];
    if (known !== 0) return known - 1;
    if (this.#count === this.#ids.length) this.#ids = grown(this.#ids, 2 * this.#count);
    this.#ids[this.#count++] = id;
    scratch[id] = this.#count;
    return this.#count - 1;
  }

  ofValue(value: Json): number {
    return this.of(this.#values.idOf(value));
  }

  /** The value with this small number. Also works after the release. */
  at(small: number): Json {
    return this.#values.at(this.#ids[small]);
  }

  /** Clears the shared array for the next instance. */
  release(): void {
    for (let small = 0; small < this.#count; small++) scratch[this.#ids[small]] = 0;
  }
}
