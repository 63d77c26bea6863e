/**
 * Learns from the failovers of a run how long later faults should wait for theirs. pace.ts *holds* a fault, which means
 * that it keeps the fault active, until a failover or until a limit. A long limit suits slow systems, but wastes the
 * run's time when no failover comes.
 *
 * A *chain* is a series of held faults whose planned times assume failovers of a certain duration, the chain's *unit*.
 */
import type { HoldEnd } from './held-fault.ts';

/** Where a failover is in doubt, a hold lasts only `factor` times the slowest failover so far, and at least `minMs`. */
const LEARNED_LIMIT = { factor: 5, minMs: 3000 };

export class FailoverTimes {
  readonly #fullLimitMs: number;
  /** The duration of each failover so far. */
  readonly #durationsMs: number[] = [];
  #hasTimedOut = false;

  /** @param fullLimitMs the longest time for which any fault is held */
  constructor(fullLimitMs: number) {
    this.#fullLimitMs = fullLimitMs;
  }

  /** Whether any hold has reached its limit. */
  get hasTimedOut(): boolean {
    return this.#hasTimedOut;
  }

  add({ outcome, isFailover }: HoldEnd, waitedMs: number): void {
    if (isFailover) this.#durationsMs.push(waitedMs);
    if (!outcome.isReached) this.#hasTimedOut = true;
  }

  /** A hold gets the full limit if it is likely to end in a failover, and otherwise a shorter, learned limit. */
  chooseLimitMs({ mayHitLeader, isInChain }: { mayHitLeader: boolean; isInChain: boolean }): number {
    const slowestMs = Math.max(0, ...this.#durationsMs);
    // In a chain, the other faults may prevent a failover. Outside a chain, earlier failovers say little, because the
    // failover after a partition may take much longer than the failover after a kill.
    const hasLearned = isInChain && slowestMs > 0;
    if (mayHitLeader && !this.#hasTimedOut && !hasLearned) return this.#fullLimitMs;
    return Math.min(this.#fullLimitMs, Math.max(LEARNED_LIMIT.minMs, LEARNED_LIMIT.factor * slowestMs));
  }

  /**
   * Returns how many times as slowly as planned a chain must run. The chain follows the fastest failover, so that one
   * failover that other faults have delayed does not slow it down.
   */
  chooseStretch(unitMs: number): number {
    if (this.#durationsMs.length === 0) return 1;
    return Math.max(1, Math.min(...this.#durationsMs) / unitMs);
  }
}
