/**
 * Stale reads show only briefly after a failover. So in a simulated run, the clients then send a *burst*: their next
 * few operations begin faster than the plan's rate. failovers.ts and steps/steady-load.ts decide when a burst begins.
 */

/** The length of a burst, and its rate as a multiple of the plan's rate. Each simulated operation costs CPU time. */
const BURST = { operations: 16, speed: 5 };

export class FailoverBurst {
  #operationsLeft = 0;

  begin(): void {
    this.#operationsLeft = BURST.operations;
  }

  countInvocation(): void {
    if (this.#operationsLeft > 0) this.#operationsLeft--;
  }

  /** The factor for the time between two operations. Undefined outside a burst. */
  get slowdown(): number | undefined {
    return this.#operationsLeft > 0 ? 1 / BURST.speed : undefined;
  }
}
