/**
 * Decides for which promises the stack is captured. That takes 30 µs, and a request may make hundreds of promises for
 * each statement. But requests repeat themselves: if a driver has made the 57th promise after the second response, it
 * will do so again. So all stacks are captured at first, and for a while after one was missing, and otherwise only
 * those at such places.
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
