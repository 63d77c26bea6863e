/**
 * Computes when the faults of a run's main phase end, for recovery.ts. The end is the plan's time limit, which three
 * things can extend:
 *
 * - Faults that stay active until a failover has happened stop the schedule's clock (faults/pace.ts).
 * - Time in which the system serves nothing is lost to the test, and is made up for.
 * - A run with too few successes for a verdict gets an *overtime*, in which the rest of its schedule runs.
 *
 * All times are on the test's clock.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import type { TestPlan } from '../../store/results.ts';
import type { Pace } from '../faults/pace.ts';

/** Lost time prolongs a run by at most this multiple of its time limit, or by the recovery limit if that is more. */
const EXTENSION_FACTOR_MAX = 2;
/** The length of an overtime, as a share of the time limit. A verdict needs service for a smaller share than this. */
const OVERTIME_SHARE = 0.5;

export class TimeLimit {
  /** The time that has been lost so far. */
  lostNs = 0;
  readonly #plan: TestPlan;
  readonly #pace: Pick<Pace, 'toLatestNs'> | undefined;
  #overtimes = 0;
  #overtimeEndNs = 0;
  #fixedEndNs: number | undefined;

  constructor(plan: TestPlan, pace: Pick<Pace, 'toLatestNs'> | undefined) {
    this.#plan = plan;
    this.#pace = pace;
  }

  get endNs(): number {
    if (this.#fixedEndNs !== undefined) return this.#fixedEndNs;
    const { timeLimitMs, toleratedMs = 0, recoveryLimitMs = 0 } = this.#plan;
    const plannedNs = Math.round(timeLimitMs * NANOS_PER_MS);
    // The first `toleratedMs` of lost time are not made up for.
    const excessLostNs = Math.max(0, this.lostNs - Math.round(toleratedMs * NANOS_PER_MS));
    const extensionMaxNs = Math.max(EXTENSION_FACTOR_MAX * plannedNs, recoveryLimitMs * NANOS_PER_MS);
    const pacedNs = this.#pace?.toLatestNs(plannedNs) ?? plannedNs;
    return Math.max(pacedNs + Math.min(excessLostNs, extensionMaxNs), this.#overtimeEndNs);
  }

  /** Replaces the computed end. No extension applies afterwards. */
  fixEnd(endNs: number): void {
    this.#fixedEndNs = endNs;
  }

  get hasOvertimeLeft(): boolean {
    return this.#overtimes < (this.#plan.overtimes ?? 0);
  }

  beginOvertime(nowNs: number): void {
    this.#overtimes++;
    this.#overtimeEndNs = nowNs + Math.round(OVERTIME_SHARE * this.#plan.timeLimitMs * NANOS_PER_MS);
  }
}
