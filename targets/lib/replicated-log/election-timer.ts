/**
 * The election timeout of a replica. Each timeout is drawn at random, so that two replicas rarely become
 * candidates at the same time.
 */
import type { NodeContext } from '../../../harness/node/program.ts';

/** Uses one timer that checks the deadline when it fires: cheaper than a new timer for each message from the leader. */
export class ElectionTimer {
  readonly #context: NodeContext;
  readonly #range: readonly [number, number];
  #deadline = 0;

  /** @param range the shortest and the longest timeout, in milliseconds */
  constructor(context: NodeContext, range: readonly [number, number]) {
    this.#context = context;
    this.#range = range;
  }

  start(timedOut: () => void): void {
    this.reset();
    this.#arm(timedOut);
  }

  /** Draws a new timeout, counted from now. */
  reset(): void {
    this.#deadline = this.#context.clock.monotonic() + this.#context.random.between(...this.#range);
  }

  #arm(timedOut: () => void): void {
    const left = this.#deadline - this.#context.clock.monotonic();
    this.#context.timers.after(Math.max(left, 0), () => {
      if (this.#context.clock.monotonic() >= this.#deadline) {
        this.reset();
        timedOut();
      }
      this.#arm(timedOut);
    });
  }
}
