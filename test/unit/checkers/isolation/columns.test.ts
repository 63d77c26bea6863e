import assert from 'node:assert/strict';
import { groupBy } from '../../../../checkers/isolation/columns.ts';
import { createRandom } from '../../../../harness/base/random.ts';

describe('groupBy', () => {
  for (const groups of [50, 2 ** 21]) {
    it(`should keep the order within each of ${groups} groups, and leave out negative values`, () => {
      const random = createRandom(groups);
      const used = [0, groups - 1, ...Array.from({ length: 30 }, () => random.int(groups))];
      const column = Int32Array.from({ length: 500 }, () => random.pick([-1, ...used]));
      const { starts, places } = groupBy(column, groups);
      assert.equal(places.length, column.filter((group) => group >= 0).length);
      for (const group of used) {
        const expected = [...column.keys()].filter((place) => column[place] === group);
        assert.deepEqual([...places.subarray(starts[group], starts[group + 1])], expected);
      }
    });
  }
});
