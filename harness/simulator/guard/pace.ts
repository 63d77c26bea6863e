/**
 * Limits a node's actions per window of virtual time. A node may set timers of 0 ms for ever, or answer every message
 * with two. Each event ends, but time hardly passes, so the run would never finish. No real node reaches these limits.
 */
import { NANOS_PER_MS, NANOS_PER_SECOND } from '../../base/time.ts';

const LIMITS = [
  { spanNs: NANOS_PER_MS, maxActions: 100_000, name: 'millisecond' },
  { spanNs: NANOS_PER_SECOND, maxActions: 1_000_000, name: 'second' },
] as const;

export class Pace {
  readonly #windows = LIMITS.map((limit) => ({ ...limit, startNs: 0, count: 0 }));

  /** Counts one more action; returns the exceeded limit in words, if any. */
  exceeds(now: number): string | undefined {
    for (const window of this.#windows) {
      if (now - window.startNs >= window.spanNs) {
        window.startNs = now;
        window.count = 0;
      }
      if (++window.count > window.maxActions)
        return `${window.maxActions} events and messages in a simulated ${window.name}`;
    }
    return undefined;
  }

  reset(): void {
    for (const window of this.#windows) window.count = 0;
  }
}
