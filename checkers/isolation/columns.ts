/** Growable columns of integers. A million transactions take a few integers each, not an object each. */

const FIRST_CAPACITY = 256;

export class Ints {
  #values: Int32Array<ArrayBuffer>;
  length = 0;

  /** `capacity` is the expected number of values. A good estimate avoids growing, which touches all memory again. */
  constructor(capacity = FIRST_CAPACITY) {
    this.#values = new Int32Array(Math.max(capacity, FIRST_CAPACITY));
  }

  push(value: number): number {
    if (this.length === this.#values.length) this.#grow();
    this.#values[this.length] = value;
    return this.length++;
  }

  at(place: number): number {
    return this.#values[place];
  }

  set(place: number, value: number): void {
    this.#values[place] = value;
  }

  /** A view of the values. It shares memory with the column, and becomes invalid when the column grows. */
  get values(): Int32Array {
    return this.#values.subarray(0, this.length);
  }

  #grow(): void {
    // Growing fourfold copies less, and the system allocates the unused pages only when they are written.
    const full = this.#values;
    this.#values = new Int32Array(4 * full.length);
    this.#values.set(full);
    release(full);
  }
}

/** Indices grouped by a small number, such as the steps of each key. Within a group they keep their order. */
export interface Groups {
  /** Where each group starts in `places`, followed by the end of the last group. */
  readonly starts: Int32Array;
  readonly places: Int32Array;
}

/** Up to this many groups, the counters of one counting sort fit into the processor's cache. */
const ONE_PASS_GROUPS_MAX = 1 << 20;
const LOW_BITS = 14;

/** Groups the indices of a column by their value, which is below `groups`. Negative values are in no group. */
export function groupBy(column: Int32Array, groups: number): Groups {
  if (groups <= ONE_PASS_GROUPS_MAX) return groupInOnePass(column, groups);
  // Sorting by the high bits first keeps each pass within the cache.
  const high = new Int32Array(column.length);
  for (let place = 0; place < column.length; place++) high[place] = (column[place] >> LOW_BITS) + 1;
  const coarse = groupInOnePass(high, (groups >> LOW_BITS) + 2);
  const sorted = sortedBy(high, coarse.starts, column);
  release(high);
  const { starts, places } = groupInOnePass(sorted, groups);
  for (let at = 0; at < places.length; at++) places[at] = coarse.places[places[at]];
  release(sorted, coarse.places);
  return { starts, places };
}

function groupInOnePass(column: Int32Array, groups: number): Groups {
  const starts = startsOf(column, groups);
  const next = starts.slice(0, groups);
  const places = new Int32Array(starts[groups]);
  for (let place = 0; place < column.length; place++) {
    if (column[place] >= 0) places[next[column[place]]++] = place;
  }
  release(next);
  return { starts, places };
}

/** Where each group would start if the column were sorted, followed by the end of the last group. */
export function startsOf(column: Int32Array, groups: number): Int32Array {
  const starts = new Int32Array(groups + 1);
  for (let place = column.length - 1; place >= 0; place--)
    if (column[place] >= 0) starts[column[place] + 1]++;
  for (let group = 0; group < groups; group++) starts[group + 1] += starts[group];
  return starts;
}

/**
 * The values in the order of their groups. With few groups, this is much faster than looking each one up by `places`,
 * because it reads the values in order.
 */
export function sortedBy(column: Int32Array, starts: Int32Array, values: Int32Array): Int32Array {
  const next = starts.slice();
  const sorted = new Int32Array(values.length);
  for (let place = 0; place < column.length; place++) sorted[next[column[place]]++] = values[place];
  release(next);
  return sorted;
}

export function gather(values: Int32Array, places: Int32Array): Int32Array {
  const found = new Int32Array(places.length);
  for (let at = 0; at < places.length; at++) found[at] = values[places[at]];
  return found;
}

export function inverse(permutation: Int32Array): Int32Array {
  const places = new Int32Array(permutation.length);
  for (let place = 0; place < permutation.length; place++) places[permutation[place]] = place;
  return places;
}

/** The numbers from 0 up to the length. */
export function sequence(length: number): Int32Array {
  const numbers = new Int32Array(length);
  for (let number = 0; number < length; number++) numbers[number] = number;
  return numbers;
}

/** The first detached buffer makes V8 compile all code on typed arrays again, which small checks should not pay for. */
const RELEASED_MIN = 1 << 13;

/** Frees large columns at once. The garbage collector would leave them until the next ones are allocated too. */
export function release(...columns: readonly Int32Array[]): void {
  for (const column of columns) if (column.length > RELEASED_MIN) (column.buffer as ArrayBuffer).transfer(0);
}
