/** The options that a search draws. */
import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import {
  drawOptions,
  optionRangesShape,
  rangesByWorkload,
  overrideOptions,
} from '../../../../../harness/run/target/search-options.ts';

const draws = (ranges) =>
  Array.from({ length: 400 }, (_, seed) => drawOptions(ranges, 0.5, createRandom(String(seed))));
const valuesOf = (range) => draws({ a: range }).map(({ a }) => a);

describe('search options', () => {
  it('should draw every value of a range or list and no other, or leave the option alone', () => {
    assert.deepEqual(new Set(valuesOf({ least: 0, most: 3 })), new Set([undefined, 0, 1, 2, 3]));
    assert.deepEqual(new Set(valuesOf({ least: 5, most: 5 })), new Set([undefined, 5]));
    assert.deepEqual(new Set(valuesOf({ oneOf: [true, 'x'] })), new Set([undefined, true, 'x']));
  });

  it('should favour small values', () => {
    const values = valuesOf({ least: 1, most: 10_000 }).filter(Boolean);
    assert.ok(values.filter((value) => value <= 100).length > values.length / 3);
    assert.ok(values.some((value) => value > 1000));
  });

  it('should draw the same values for an option when another is added', () => {
    const range = { least: 1, most: 9 };
    assert.deepEqual(
      draws({ b: range, a: range }).map(({ a }) => a),
      valuesOf(range),
    );
  });

  it("should let a workload replace some of its target's ranges, for itself alone", () => {
    const [small, large] = [{ oneOf: [1] }, { oneOf: [9] }];
    const workloads = [{ name: 'usual' }, { name: 'heavy', searchOptions: { chunk: large } }];
    assert.deepEqual(
      rangesByWorkload({ name: 't', searchOptions: { chunk: small, batch: small }, workloads }),
      {
        usual: { chunk: small, batch: small },
        heavy: { chunk: large, batch: small },
      },
    );
  });

  it('should put values at their paths, in a copy', () => {
    const options = { raft: { batch: 64, lease: false }, size: 9 };
    assert.deepEqual(overrideOptions(options, { 'raft.batch': 1, 'new.limit': 2 }), {
      raft: { batch: 1, lease: false },
      size: 9,
      new: { limit: 2 },
    });
    assert.equal(options.raft.batch, 64);
  });

  it('should accept only ranges that have a value', () => {
    const accepts = (range) => optionRangesShape.safeParse({ range }).success;
    assert.ok([{ least: 0, most: 0 }, { oneOf: [null] }].every(accepts));
    const wrong = [{ least: 2, most: 1 }, { least: 0.5, most: 1 }, { min: 1, max: 2 }, { oneOf: [] }, [1, 2]];
    assert.deepEqual(wrong.filter(accepts), []);
  });
});
