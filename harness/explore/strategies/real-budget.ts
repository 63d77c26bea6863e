/**
 * Fits the runs of a search on real clusters into its budget. A run that is cut short has no verdict, so the last run
 * ends its clients' work early enough for the recovery, the audit and the checks.
 */
import type { Scenario } from '../../run/repro/scenario.ts';

/** What a run may need besides twice its time limit: slow failovers, its recovery and its audit. */
const OVERHEAD_MS = 120_000;
/** A run that hangs may take this share of the budget, if that is more. */
const FAIR_SHARE = 1 / 3;
/** The least work for which a run in steps is worth its start. */
const WORK_MS_MIN = 8000;
/** The time that is set aside for the end of the last run: at first, and at most as a share of the budget. */
const CLOSING = { firstMs: 3000, shareMax: 1 / 4 };
/** How long a last run with a schedule may outlast the budget. */
const GRACE_MS = 15_000;

type Run = Pick<Scenario, 'steps' | 'timeLimitMs' | 'recoveryLimitMs'>;

export class RealBudget {
  readonly #budgetMs: number;
  readonly #now: () => number;
  readonly #endMs: number;
  #closingMs = CLOSING.firstMs;
  readonly #workloads: number;
  #runs = 0;

  constructor(budgetMs: number, workloads: number, now = (): number => performance.now()) {
    this.#budgetMs = budgetMs;
    this.#workloads = workloads;
    this.#now = now;
    this.#endMs = now() + budgetMs;
  }

  /** Whether a further run has enough time. Steps can end at any moment, but a schedule needs its time limit. */
  fits(scenario: Run): boolean {
    return this.#endMs - this.#closingMs - this.#now() > findLeastWorkMs(scenario);
  }

  /** Call when the run's nodes are ready. The first run gets its work and its verdict, however slow its start was. */
  limitRun(scenario: Run): { workMs: number; allMs: number } {
    const { steps, timeLimitMs, recoveryLimitMs = 0 } = scenario;
    const fairMs = Math.max(FAIR_SHARE * this.#budgetMs, 2 * timeLimitMs + OVERHEAD_MS);
    const isFirst = this.#runs === 0;
    // A pass needs a run of each workload, and the workloads take turns.
    const dueRuns = steps === undefined ? 1 : Math.max(1, this.#workloads - this.#runs);
    const shareMs = (this.#endMs - this.#now()) / dueRuns - this.#closingMs;
    const leastMs = isFirst && steps === undefined ? fairMs : findLeastWorkMs(scenario);
    const workMs = Math.min(fairMs, Math.max(shareMs, leastMs));
    const lastMs = Math.max(workMs + this.#closingMs, this.#endMs - this.#now()) + GRACE_MS;
    // A run in steps has ended its work in time. It is late only if the system is slow to recover, which may be a bug.
    const mayBeLate = isFirst || steps !== undefined;
    const allMs = Math.min(workMs + OVERHEAD_MS + recoveryLimitMs, mayBeLate ? Infinity : lastMs);
    this.#runs++;
    return { workMs, allMs };
  }

  /** @param ms the time from the end of a run's work to its verdict */
  noteClosing(ms: number): void {
    this.#closingMs = Math.max(this.#closingMs, Math.min(ms, CLOSING.shareMax * this.#budgetMs));
  }
}

function findLeastWorkMs({ steps, timeLimitMs }: Run): number {
  return steps === undefined ? timeLimitMs : Math.min(timeLimitMs, WORK_MS_MIN);
}
