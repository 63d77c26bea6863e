/**
 * Learns from the waits of a run how long this system's failovers take, and how long later faults should wait for
 * theirs. A long limit suits slow systems, but wastes the run's time when no failover comes.
 */
import type { Pacing } from '../../script/pacing.ts';

/** The longest time for which a fault is held. It is generous, because some systems need half a minute to fail over. */
export const FAILOVER_LIMIT_MS = 60_000;
/** How long a fault is held if a failover is plausible, or may be under way although nothing shows it. */
export const PATIENCE_MS = 10_000;
/** The lowest estimate of a failover. A system that serves again sooner has probably not needed an election. */
const FAILOVER_MS_MIN = 500;
const MEDIAN = 0.5;

export class Failovers {
  /** The number of waits that have reached their limit. */
  misses = 0;
  /** The number of waits in which the system served without the fault's victims. */
  survivals = 0;
  readonly #pacing: Pacing;
  /** In ascending order. */
  #durationsMs: readonly number[] = [];
  #hasMissedFullLimit = false;

  constructor(pacing: Pacing) {
    this.#pacing = pacing;
  }

  get count(): number {
    return this.#durationsMs.length;
  }

  get usualMs(): number {
    return Math.max(FAILOVER_MS_MIN, this.#findQuantile(MEDIAN));
  }

  addFailover(ms: number): void {
    this.#durationsMs = [...this.#durationsMs, ms].sort((a, b) => a - b);
  }

  addMiss(limitMs: number): void {
    this.misses++;
    this.#hasMissedFullLimit ||= limitMs === FAILOVER_LIMIT_MS;
  }

  /** A limit for the next failover, from the lengths so far. It is at least `failovers` times the usual length. */
  findLearnedMs(failovers: number): number {
    const { quantile, margin, minMs } = this.#pacing.learnedLimit;
    return Math.max(minMs, margin * this.#findQuantile(quantile), failovers * this.usualMs);
  }

  /**
   * A failover that is likely gets the full limit, because the failover after a partition may take much longer than the
   * failover after a kill. Once that limit has passed without a failover, later waits get a shorter limit.
   */
  chooseLimitMs(wait: { isLikely: boolean; isPlausible: boolean; failovers: number }): number {
    if (wait.isLikely && !this.#hasMissedFullLimit) return FAILOVER_LIMIT_MS;
    const limitMs = Math.max(wait.isPlausible ? PATIENCE_MS : 0, this.findLearnedMs(wait.failovers));
    return Math.min(FAILOVER_LIMIT_MS, limitMs);
  }

  /** 0 before the first failover. */
  #findQuantile(share: number): number {
    return this.#durationsMs.at(Math.floor(share * (this.count - 1))) ?? 0;
  }
}
