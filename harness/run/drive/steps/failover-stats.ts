/**
 * Learns how long this system's failovers take, for the loop of a simulated run in steps (loop.ts). Each *step* injects
 * a fault and waits until some node serves again. The first steps wait generously. Once a wait has timed out, later
 * steps wait only for a small multiple of the measured failover time, because a wait without a result costs CPU time.
 */
import { FAILOVER_LIMIT_MS } from '../../faults/pace.ts';

/** The lowest estimate of a failover. A system that serves again sooner has probably not needed an election. */
const FAILOVER_MS_MIN = 500;
/** Each step may wait at least this long, until the first wait has timed out. */
export const DEFAULT_WAIT_MS = 10_000;
/**
 * After a timeout, a step still waits `margin` times this quantile of the measured times. The median may be too low: if
 * nodes forward requests, most changes of the serving node are quick, and only the slowest are failovers.
 */
const SLOW_FAILOVER = { quantile: 0.8, margin: 1.5 };
const MEDIAN = 0.5;
/** A system needs all its nodes if more than this many steps have timed out for each step that it has survived. */
const TIMEOUTS_PER_SURVIVAL_MAX = 2;

interface StepOutcome {
  /** The time from the step's fault until the end of its wait. */
  readonly waitedMs: number;
  /** Whether the wait has reached its limit before any node served. */
  readonly hasTimedOut: boolean;
  /** Whether the system served although the step had taken a node away. */
  readonly hasSurvived: boolean;
  /** Whether the system served before the step, and has served at another node after the fault. */
  readonly hasFailedOver: boolean;
}

export class FailoverStats {
  /** The duration of each failover so far, in ascending order. */
  #failoversMs: readonly number[] = [];
  #survivedSteps = 0;
  #timedOutSteps = 0;
  #longestWaitMs = 0;

  /** The usual time of a failover: the median so far, but at least `FAILOVER_MS_MIN`. */
  get failoverMs(): number {
    return Math.max(FAILOVER_MS_MIN, this.#findQuantile(MEDIAN));
  }

  /** Whether the system mostly stops serving when it loses a node, as a sharded store without replicas does. */
  get needsAllNodes(): boolean {
    return this.#timedOutSteps > TIMEOUTS_PER_SURVIVAL_MAX * this.#survivedSteps;
  }

  /**
   * How long the next step waits for a node that serves.
   *
   * @param waitFailovers the wanted wait, as a multiple of the usual time of a failover
   * @param hitsOnlyLeader whether the only active fault has taken a known leader away
   */
  chooseLimitMs(waitFailovers: number, hitsOnlyLeader: boolean): number {
    // The first failover may be very slow. One wait of the full limit is enough to show that none comes.
    const hasNothingMeasured = this.#failoversMs.length === 0 && this.#longestWaitMs < FAILOVER_LIMIT_MS;
    if (hitsOnlyLeader && hasNothingMeasured) return FAILOVER_LIMIT_MS;
    const { quantile, margin } = SLOW_FAILOVER;
    const minMs = this.#timedOutSteps === 0 ? DEFAULT_WAIT_MS : margin * this.#findQuantile(quantile);
    return Math.max(minMs, waitFailovers * this.failoverMs);
  }

  add({ waitedMs, hasTimedOut, hasSurvived, hasFailedOver }: StepOutcome): void {
    this.#longestWaitMs = Math.max(this.#longestWaitMs, waitedMs);
    if (hasTimedOut) this.#timedOutSteps++;
    if (hasSurvived) this.#survivedSteps++;
    if (hasFailedOver) this.#failoversMs = [...this.#failoversMs, waitedMs].sort((a, b) => a - b);
  }

  /** A quantile of the durations of the failovers so far. 0 before the first failover. */
  #findQuantile(share: number): number {
    return this.#failoversMs.at(Math.floor(share * (this.#failoversMs.length - 1))) ?? 0;
  }
}
