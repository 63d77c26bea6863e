/** Jump consistent hashing, beside the algorithm as published. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { jumpHash } from '../../../../../targets/lib/rings/jump.ts';

describe('jump hash', () => {
  /** The algorithm as published, with 64-bit numbers. */
  function published(hash, buckets) {
    let [state, bucket] = [BigInt(hash), 0];
    for (let next = 0; next < buckets;) {
      bucket = next;
      state = BigInt.asUintN(64, state * 2862933555777941757n + 1n);
      next = Math.floor((bucket + 1) * (2 ** 31 / (Number(state >> 33n) + 1)));
    }
    return bucket;
  }

  it('should give the same buckets as the published algorithm', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 0, max: 2 ** 32 - 1 }),
        fc.integer({ min: 1, max: 5000 }),
        (hash, buckets) => {
          assert.equal(
            jumpHash('x', buckets, () => hash),
            published(hash, buckets),
          );
        },
      ),
    );
  });

  it('should refuse less than one bucket', () => {
    assert.throws(() => jumpHash('x', 0), RangeError);
    assert.equal(jumpHash('x', 1), 0);
  });
});
