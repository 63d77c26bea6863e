/** The token bucket with a fake clock. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { TokenBucket } from '../../../../../harness/cluster/links/token-bucket.ts';

describe('token bucket', () => {
  it('should let a burst through, then wait as long as the rate requires', () => {
    const bucket = new TokenBucket(10_000, 0);
    assert.deepEqual(bucket.reserve(500, 0), { count: 500, due: 0 });
    assert.deepEqual(bucket.reserve(100, 0), { count: 100, due: 10 });
    assert.deepEqual(bucket.reserve(100, 20), { count: 100, due: 20 });
  });

  it('should not let a small message overtake a long one that waits', () => {
    const bucket = new TokenBucket(10_000, 0);
    bucket.reserve(500, 0);
    assert.deepEqual(bucket.reserve(5000, 0), { count: 250, due: 25 });
    assert.deepEqual(bucket.reserve(10, 5), { count: 10, due: 26 });
  });

  it('should never exceed the rate by more than a burst, and reach it', async () => {
    const rates = fc.integer({ min: 1000, max: 1_000_000 });
    await fc.assert(
      fc.property(rates, fc.array(fc.integer({ min: 1, max: 65_536 }), { minLength: 1 }), (rate, sizes) => {
        const bucket = new TokenBucket(rate, 0);
        const burst = Math.max(256, rate / 20);
        let now = 0;
        let passed = 0;
        for (const size of sizes) {
          for (let rest = size; rest > 0;) {
            const { count: taken, due } = bucket.reserve(rest, now);
            now = due;
            rest -= taken;
            passed += taken;
            assert.ok(passed <= burst + (now * rate) / 1000 + 1);
          }
        }
        assert.ok(passed >= (now * rate) / 1000 - burst, 'it never waits longer than it must');
      }),
    );
  });
});
