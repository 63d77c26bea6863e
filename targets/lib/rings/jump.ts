/**
 * Jump consistent hashing (Lamping and Veach, "A Fast, Minimal Memory, Consistent Hash Algorithm", 2014). It needs no
 * memory and spreads keys almost evenly. But its nodes are numbers from 0 on, and only the last one can leave. So it
 * suits shards, and not nodes that crash.
 */
import { hash32, type Hash } from './ring.ts';

/** The multiplier of the paper's random number generator, 2862933555777941757, as two 32-bit halves. */
const [HIGH, LOW] = [0x27bb2ee6, 0x87b0b0fd];

/** The higher half of the product of two 32-bit numbers. */
function multiplyHigh(a: number, b: number): number {
  const [aHigh, aLow, bHigh, bLow] = [a >>> 16, a & 0xffff, b >>> 16, b & 0xffff];
  const middle = aHigh * bLow + ((aLow * bLow) >>> 16);
  return (
    aHigh * bHigh + Math.floor(middle / 0x10000) + Math.floor(((middle % 0x10000) + aLow * bHigh) / 0x10000)
  );
}

/**
 * Returns the bucket of a key by jump consistent hashing, as a number from 0 to `buckets` − 1. When a bucket is added,
 * a key either stays or moves to the new one.
 *
 * @example jumpHash('user/17', 10)
 */
export function jumpHash(key: string, buckets: number, hash: Hash = hash32): number {
  if (!(buckets >= 1))
    throw new RangeError(`jumpHash: the number of buckets must be a positive integer, got ${buckets}`);
  // The random numbers have 64 bits. Two halves are much faster than a bigint.
  let [high, low] = [0, hash(key)];
  let bucket = 0;
  for (let next = 0; next < buckets;) {
    bucket = next;
    high = (multiplyHigh(low, LOW) + Math.imul(low, HIGH) + Math.imul(high, LOW)) >>> 0;
    low = (Math.imul(low, LOW) + 1) >>> 0;
    // Adding 1 made the lower half overflow.
    if (low === 0) high = (high + 1) >>> 0;
    next = Math.floor((bucket + 1) * (2 ** 31 / ((high >>> 1) + 1)));
  }
  return bucket;
}
