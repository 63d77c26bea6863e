/**
 * Decides for which promises the stack is captured. A capture takes 30 µs, and a request may create hundreds of
 * promises for each statement. But requests repeat themselves: if the driver's promise was the 57th after the second
 * response, it will be so again. These two counts are the promise's *place*.
 *
 * All stacks are captured at first, and for a while after a needed one was missing. Otherwise, only the stacks at
 * places that were needed before are captured.
 */

/** How far a request has got. */
export interface Progress {
  responses: number;
  /** Since the last response. */
  promises: number;
}

const AFTER_MISS = 100;
const PROMISES_MAX = 100_000;
/** A request that has got further is probably in a loop, as background work is. */
const RESPONSES_MAX = 30;

export class StackSampler {
  readonly #places = new Set<number>();
  #spare: number;

  /** @param spare the number of stacks that are captured at first */
  constructor(spare: number) {
    this.#spare = spare;
  }

  /** Counts a promise, and returns its place. */
  count(progress: Progress): number {
    return Math.min(progress.responses, RESPONSES_MAX) * PROMISES_MAX + (++progress.promises % PROMISES_MAX);
  }

  wants(place: number): boolean {
    if (this.#places.has(place)) return true;
    if (this.#spare === 0) return false;
    this.#spare--;
    return true;
  }

  /** Call when the stack of this place was needed. */
  learn(place: number, wasCaptured: boolean): void {
    this.#places.add(place);
    if (!wasCaptured) this.#spare += AFTER_MISS;
  }
}
