/** Binary search, compared with a linear scan. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { firstIndexWhere, lowerBound } from '../../../../harness/base/searching.ts';

/** Sorted numbers with repeats, a value that may lie outside of them, and a range that may be empty. */
const searches = fc
  .tuple(fc.array(fc.nat(9)), fc.integer({ min: -1, max: 10 }), fc.nat(), fc.nat())
  .map(([numbers, value, ...ends]) => {
    const [low, high] = ends.map((end) => end % (numbers.length + 1)).sort((a, b) => a - b);
    return { sorted: numbers.toSorted((a, b) => a - b), value, low, high };
  });

function scan(low: number, high: number, holds: (index: number) => boolean): number {
  while (low < high && !holds(low)) low++;
  return low;
}

describe('firstIndexWhere', () => {
  it('should find the index that a linear scan finds, and look only inside the range', async () => {
    await fc.assert(
      fc.property(searches, ({ sorted, value, low, high }) => {
        const holds = (index: number): boolean => {
          assert(index >= low && index < high);
          return sorted[index] > value;
        };
        assert.equal(firstIndexWhere(low, high, holds), scan(low, high, holds));
      }),
    );
  });
});

describe('lowerBound', () => {
  it('should find the index that a linear scan finds, in a range and in a whole typed array', async () => {
    await fc.assert(
      fc.property(searches, ({ sorted, value, low, high }) => {
        const holds = (index: number): boolean => sorted[index] >= value;
        assert.equal(lowerBound(sorted, value, low, high), scan(low, high, holds));
        assert.equal(lowerBound(Int32Array.from(sorted), value), scan(0, sorted.length, holds));
      }),
    );
  });
});
