/** Binary search. Every picture keeps its items sorted by time, so a frame reads only those in view. */

/** Position of the first number >= `value` in a sorted array, or the array's length if there is none. */
export function lowerBound(sorted: Float64Array, value: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle] < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
