/** Room on the timeline for the calls that a problem names. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { laneHeights, periodAround, spreadOut } from '../../../../../reports/html/page/marked.ts';

describe('marked calls', () => {
  it('should lie side by side within the plot, each wide enough to see', async () => {
    const times = fc.array(fc.integer({ min: -50, max: 250 }), { maxLength: 20 });
    const property = fc.property(times, (unsorted) => {
      const ends = unsorted.toSorted((a, b) => a - b);
      let free = 0;
      for (const { from, to } of spreadOut(
        ends.slice(1).map((end, place) => ({ from: ends[place], to: end })),
        0,
        200,
      )) {
        assert(free <= from && from + 9 <= to && to <= 200);
        free = to;
      }
    });
    await fc.assert(property, { seed: 1 });
  });

  it('should stay true to scale where there is room', () => {
    const extents = [10, 100].map((from) => ({ from, to: from + 30 }));
    assert.deepEqual(spreadOut(extents, 0, 200), extents);
  });

  it('should get tall rows among many clients', () => {
    const heights = laneHeights(1000, [{ lane: 3 }, { lane: 999 }]);
    assert.deepEqual([heights[3], heights[999]], [24, 24]);
    assert.equal(Math.round(heights.reduce((sum, height) => sum + height)), 320);
    assert.equal(laneHeights(1000, [])[3], 7);
  });

  it('should leave no room to clients without operations', () => {
    assert.deepEqual(laneHeights(3, [{ lane: 2 }], new Set([1])), [24, 0, 24]);
  });

  it('should not stretch the period to the end of the run for a call that never returned', () => {
    assert.deepEqual(
      periodAround([
        { start: 100, end: 9e9 },
        { start: 150, completion: { time: 200 } },
      ]),
      [88, 212],
    );
  });
});
