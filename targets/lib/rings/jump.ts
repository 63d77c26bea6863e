/**
 * Jump consistent hashing (Lamping and Veach, "A Fast, Minimal Memory, Consistent Hash Algorithm", 2014). It needs no
 * memory and spreads keys almost evenly. But its nodes are numbers from 0 on, and only the last one can leave. So it
 * suits shards, and not nodes that crash.
 */
import { hash32, type Hash } from './ring.ts';

/** The multiplier of the paper's random number generator, 2862933555777941757, as two 32-bit halves. */
const MULTIPLIER_HIGH = 0x27bb2ee6;
const MULTIPLIER_LOW = 0x87b0b0fd;

function multiplyHigh(a: number, b: number): number {
  const aHigh = a >>> 16;
  const aLow = a & 0xffff;
  const bHigh = b >>> 16;
  const bLow = b & 0xffff;
  const middle = aHigh * bLow + ((aLow * bLow) >>> 16);
  const carry = Math.floor(((middle % 0x10000) + aLow * bHigh) / 0x10000);
  return aHigh * bHigh + Math.floor(middle / 0x10000) + carry;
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
  // The generator's state has 64 bits. Two halves are much faster than a bigint.
  let high = 0;
  let low = hash(key);
  let bucket = 0;
  for (let next = 0; next < buckets;) {
    bucket = next;
    high =
      (multiplyHigh(low, MULTIPLIER_LOW) +
        Math.imul(low, MULTIPLIER_HIGH) +
        Math.imul(high, MULTIPLIER_LOW)) >>>
      0;
    low = (Math.imul(low, MULTIPLIER_LOW) + 1) >>> 0;
    // Adding 1 made the lower half overflow.
    if (low === 0) high = (high + 1) >>> 0;
    next = Math.floor((bucket + 1) * (2 ** 31 / ((high >>> 1) + 1)));
  }
  return bucket;
}
