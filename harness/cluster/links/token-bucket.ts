/** A token bucket, which limits a rate but lets short bursts through. */

/** The size of a burst, in milliseconds at the full rate. */
const BURST_MS = 50;

/** Smallest burst in bytes, so that a slow link still moves small messages whole. */
const BURST_BYTES_MIN = 256;

export interface Reservation {
  readonly count: number;
  readonly due: number;
}

/** One token is one byte. Tokens arrive at `rate` per second, up to the size of a burst. */
export class TokenBucket {
  readonly #rate: number;
  readonly #burst: number;
  #tokens: number;
  #filledAt: number;

  /**
   * @param rate bytes per second
   * @param now milliseconds, on the same clock as in the other calls
   */
  constructor(rate: number, now: number) {
    this.#rate = rate;
    this.#burst = Math.max(BURST_BYTES_MIN, (rate * BURST_MS) / 1000);
    this.#tokens = this.#burst;
    this.#filledAt = now;
  }

  /**
   * Reserves up to `bytes`, and borrows future tokens if necessary. The reserved `count` may be sent at `due`. So
   * connections that share the bucket take turns, and one with many small messages cannot starve the others.
   */
  reserve(bytes: number, now: number): Reservation {
    this.#fill(now);
    const count = Math.min(bytes, Math.floor(Math.max(this.#tokens, this.#burst / 2)));
    this.#tokens -= count;
    return { count, due: now + (Math.max(0, -this.#tokens) * 1000) / this.#rate };
  }

  #fill(now: number): void {
    this.#tokens = Math.min(this.#burst, this.#tokens + ((now - this.#filledAt) * this.#rate) / 1000);
    this.#filledAt = now;
  }
}
