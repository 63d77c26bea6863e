/**
 * Sorts calls by position in linear time. Positions are whole numbers below 2^31, so a radix sort does it. Monitors
 * sort millions of calls, and comparisons would dominate their running time.
 */

const DIGIT_BITS = 11;
const DIGITS = 1 << DIGIT_BITS;
const PASSES = 3;
/** Below this length insertion sort is faster. */
const SHORT_LENGTH = 48;
/** It is also faster up to this many moves for each key. The returns of a few clients are that close to sorted. */
const MOVES_PER_KEY = 8;

/** The indices of `keys` by ascending key. Equal keys stay in order of index. Keys must not be negative. */
export function orderBy(keys: Int32Array): Int32Array {
  let order: Int32Array = new Int32Array(keys.length);
  if (sortByInsertion(keys, order)) return order;
  for (let index = 0; index < keys.length; index++) order[index] = index;
  for (let pass = 0; pass < PASSES; pass++) order = sortedByDigit(order, keys, pass * DIGIT_BITS);
  return order;
}

/** Fills `order`. Gives up and returns false as soon as the keys prove to be far from sorted. */
function sortByInsertion(keys: Int32Array, order: Int32Array): boolean {
  let movesLeft = SHORT_LENGTH * SHORT_LENGTH;
  for (let index = 0; index < keys.length && movesLeft >= 0; index++) {
    const key = keys[index];
    let place = index;
    for (; place > 0 && keys[order[place - 1]] > key; place--) order[place] = order[place - 1];
    order[place] = index;
    movesLeft += MOVES_PER_KEY - (index - place);
  }
  return movesLeft >= 0;
}

function sortedByDigit(order: Int32Array, keys: Int32Array, shift: number): Int32Array {
  const { length } = keys;
  const starts = new Int32Array(DIGITS + 1);
  for (let at = 0; at < length; at++) starts[((keys[at] >>> shift) & (DIGITS - 1)) + 1]++;
  for (let digit = 1; digit < DIGITS; digit++) starts[digit] += starts[digit - 1];
  const sorted = new Int32Array(length);
  for (let at = 0; at < length; at++)
    sorted[starts[(keys[order[at]] >>> shift) & (DIGITS - 1)]++] = order[at];
  return sorted;
}
