/**
 * Collects values by key in memory, on both sides of a shuffle. A block is one flat JSON list of keys, each followed by
 * the number of its values and by the values. A list for each key would keep the garbage collector busier than the job.
 */
import type { Json } from '../../../harness/base/json.ts';
import type { Key } from '../../lib/batch-jobs/api.ts';
import { compareKeys } from '../../lib/batch-jobs/keys.ts';
import { sizeOf } from '../records.ts';

/** The order of keys: ascending, or any that is the same each time. */
export type KeyOrder = 'sorted' | 'unsorted';

export type Combiner = (a: Json, b: Json) => Json;

/** The estimated memory of a key's entry in the table, without the key and its values. */
const PLACE_BYTES = 64;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** An empty block has no bytes. */
export function encodeBlock(items: readonly Json[]): Uint8Array {
  return encoder.encode(items.length === 0 ? '' : JSON.stringify(items));
}

export function decodeBlock(block: Uint8Array): Json[] {
  return JSON.parse(decoder.decode(block) || '[]') as Json[];
}

export class Groups {
  bytes = 0;
  /** The index of each key in `#held`, so that a record costs one lookup. */
  #places = new Map<Key, number>();
  /** The one value of each key if there is a combiner, and else the list of its values. */
  #held: Json[] = [];
  readonly #combine: Combiner | undefined;

  constructor(combine?: Combiner) {
    this.#combine = combine;
  }

  add(key: Key, value: Json): void {
    const place = this.#places.get(key);
    if (place === undefined) {
      this.#places.set(key, this.#held.push(this.#combine ? value : [value]) - 1);
      this.bytes += PLACE_BYTES + sizeOf(key) + sizeOf(value);
    } else if (this.#combine) {
      const before = sizeOf(this.#held[place]);
      this.#held[place] = this.#combine(this.#held[place], value);
      this.bytes += sizeOf(this.#held[place]) - before;
    } else {
      (this.#held[place] as Json[]).push(value);
      this.bytes += sizeOf(value);
    }
  }

  /** Empties the table. Sorting is cheap for blocks that are sorted already, because JavaScript's sort merges runs. */
  *drain(order: KeyOrder): Generator<[key: Key, values: Json[]]> {
    const places = this.#places;
    const held = this.#held;
    this.#places = new Map();
    this.#held = [];
    this.bytes = 0;
    for (const key of order === 'sorted' ? [...places.keys()].sort(compareKeys) : places.keys()) {
      const entry = held[places.get(key) as number];
      yield [key, this.#combine ? [entry] : (entry as Json[])];
    }
  }
}
