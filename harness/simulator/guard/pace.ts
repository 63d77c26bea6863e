/**
 * Limits the actions of a node per window of simulated time. A node may set timers of 0 ms for ever, or answer every
 * message with two. Each of its events ends, but virtual time hardly passes, so the run would never finish. No real
 * node does as much as the limits allow, so a node that exceeds them is ended like a crashed one.
 */
import { NANOS_PER_MS, NANOS_PER_SECOND } from '../../base/time.ts';

/** Maximum events and messages in a window of this length. */
const LIMITS = [
  { span: NANOS_PER_MS, most: 100_000, name: 'millisecond' },
  { span: NANOS_PER_SECOND, most: 1_000_000, name: 'second' },
] as const;

export class Pace {
  readonly #windows = LIMITS.map(({ span, most, name }) => ({ span, most, name, begun: 0, count: 0 }));

  /** Counts one more action; returns the exceeded limit in words, if any. */
  exceeds(now: number): string | undefined {
    for (const window of this.#windows) {
      if (now - window.begun >= window.span) {
        window.begun = now;
        window.count = 0;
      }
      if (++window.count > window.most)
        return `${window.most} events and messages in a simulated ${window.name}`;
    }
    return undefined;
  }

  reset(): void {
    for (const window of this.#windows) window.count = 0;
  }
}
