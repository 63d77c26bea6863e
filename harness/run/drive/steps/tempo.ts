/** What the steps so far have shown of a system's failovers. It decides how long the next step waits for a server. */
import { FAILOVER_LIMIT_MS } from '../../faults/pace.ts';

/** A system that serves again sooner has needed no failover. Its timeouts are still about this long. */
const FAILOVER_MS_MIN = 500;
/** Each step may wait this long, until such a wait has been in vain. */
export const LONG_WAIT_MS = 10_000;
/** If the nodes forward requests, most changes of server are quick, and only the slowest are failovers. */
const SLOW_FAILOVER = { quantile: 0.8, margin: 1.5 };

interface StepOutcome {
  readonly waitedMs: number;
  readonly hasRunOut: boolean;
  /** Whether the system served although the step had taken a node away. */
  readonly hasSurvived: boolean;
  /** Whether the system served until the step, and then at another node. */
  readonly hasFailedOver: boolean;
}

export class Tempo {
  /** In ascending order. */
  #failoversMs: readonly number[] = [];
  #survivedSteps = 0;
  #runOutSteps = 0;
  #longestWaitMs = 0;

  /** The usual time of a failover. */
  get failoverMs(): number {
    return Math.max(FAILOVER_MS_MIN, this.#findQuantile(0.5));
  }

  /** Whether the system mostly stops serving when it loses a node, as a sharded store without replicas does. */
  get needsAllNodes(): boolean {
    return this.#runOutSteps > 2 * this.#survivedSteps;
  }

  /**
   * @param patience a multiple of the usual time of a failover
   * @param isPlainAttack whether the only active fault has taken a known leader away
   */
  chooseLimitMs(patience: number, isPlainAttack: boolean): number {
    if (isPlainAttack && this.#failoversMs.length === 0 && this.#longestWaitMs < FAILOVER_LIMIT_MS)
      return FAILOVER_LIMIT_MS;
    const { quantile, margin } = SLOW_FAILOVER;
    const leastMs = this.#runOutSteps === 0 ? LONG_WAIT_MS : margin * this.#findQuantile(quantile);
    return Math.max(leastMs, patience * this.failoverMs);
  }

  add({ waitedMs, hasRunOut, hasSurvived, hasFailedOver }: StepOutcome): void {
    this.#longestWaitMs = Math.max(this.#longestWaitMs, waitedMs);
    if (hasRunOut) this.#runOutSteps++;
    if (hasSurvived) this.#survivedSteps++;
    if (hasFailedOver) this.#failoversMs = [...this.#failoversMs, waitedMs].sort((a, b) => a - b);
  }

  #findQuantile(share: number): number {
    return this.#failoversMs.at(Math.floor(share * (this.#failoversMs.length - 1))) ?? 0;
  }
}
