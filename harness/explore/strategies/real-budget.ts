/**
 * Fits the runs of a search on real clusters into its time budget.
 *
 * A run has two phases. During its *work*, clients send operations and faults are injected. During its *closing*, the
 * system recovers, is audited, and the history is checked. A run that is aborted cannot pass. So the last run must end
 * its work early enough to close within the budget, and the slowest closing so far predicts how early that is.
 *
 * A run whose faults follow a schedule needs its full time limit. A run in steps can end its work at any moment.
 */
import type { Scenario } from '../../repro/run/scenario.ts';

const OVERHEAD_MS = 120_000;
/** A run's work counts as hung once it has exceeded both of these limits. */
const HUNG_TIME_LIMIT_FACTOR = 2;
const HUNG_BUDGET_SHARE = 1 / 3;
/** The least work for which a run in steps is worth its start. */
const STEPS_WORK_MS_MIN = 8000;
const INITIAL_CLOSING_MS = 3000;
/** At most this share of the budget is reserved for a closing, so that one slow recovery does not end the search. */
const CLOSING_SHARE_MAX = 1 / 4;
const GRACE_MS = 15_000;

type Run = Pick<Scenario, 'steps' | 'timeLimitMs' | 'recoveryLimitMs'>;

/** The time limits of one run. Both count from the moment at which its nodes are ready. */
interface RunLimits {
  /** After this time, the run ends its work and begins to close. */
  readonly workMs: number;
  /** After this time, the run is aborted. */
  readonly allMs: number;
}

export class RealBudget {
  readonly #budgetMs: number;
  readonly #workloadCount: number;
  readonly #now: () => number;
  readonly #deadlineMs: number;
  #closingMs = INITIAL_CLOSING_MS;
  #startedRuns = 0;

  constructor(budgetMs: number, workloadCount: number, now = (): number => performance.now()) {
    this.#budgetMs = budgetMs;
    this.#workloadCount = workloadCount;
    this.#now = now;
    this.#deadlineMs = now() + budgetMs;
  }

  fits(scenario: Run): boolean {
    return this.#deadlineMs - this.#closingMs - this.#now() > findLeastWorkMs(scenario);
  }

  /** Call once for each run, when its nodes are ready. */
  limitRun(run: Run): RunLimits {
    const remainingMs = this.#deadlineMs - this.#now();
    const limits =
      run.steps === undefined
        ? this.#limitScheduledRun(run, remainingMs)
        : this.#limitRunInSteps(run, remainingMs);
    this.#startedRuns++;
    return limits;
  }

  #limitScheduledRun(run: Run, remainingMs: number): RunLimits {
    const hungMs = this.#findHungMs(run);
    // The first run is completed however small the budget is, and however slow its start was.
    if (this.#startedRuns === 0) return { workMs: hungMs, allMs: findAbortMs(run, hungMs) };
    const workMs = Math.min(hungMs, Math.max(remainingMs - this.#closingMs, findLeastWorkMs(run)));
    const budgetLimitMs = Math.max(workMs + this.#closingMs, remainingMs) + GRACE_MS;
    return { workMs, allMs: Math.min(findAbortMs(run, workMs), budgetLimitMs) };
  }

  #limitRunInSteps(run: Run, remainingMs: number): RunLimits {
    // A pass needs a run of each workload, so this run leaves time for the workloads that have had none.
    const runsToFit = Math.max(1, this.#workloadCount - this.#startedRuns);
    const availableMs = remainingMs / runsToFit - this.#closingMs;
    const workMs = Math.min(this.#findHungMs(run), Math.max(availableMs, findLeastWorkMs(run)));
    // The budget's end does not abort the run. It is late only if the system is slow to recover, which may be a bug.
    return { workMs, allMs: findAbortMs(run, workMs) };
  }

  /** The time after which the work of a run is stopped even if the budget has time left, since it probably hangs. */
  #findHungMs({ timeLimitMs }: Run): number {
    return Math.max(HUNG_BUDGET_SHARE * this.#budgetMs, HUNG_TIME_LIMIT_FACTOR * timeLimitMs + OVERHEAD_MS);
  }

  /** Call after each run, with the time from the end of its work to its verdict. */
  recordClosingTime(closingMs: number): void {
    this.#closingMs = Math.max(this.#closingMs, Math.min(closingMs, CLOSING_SHARE_MAX * this.#budgetMs));
  }
}

/** The time after which a run is aborted because its closing probably hangs. */
function findAbortMs({ recoveryLimitMs = 0 }: Run, workMs: number): number {
  return workMs + OVERHEAD_MS + recoveryLimitMs;
}

function findLeastWorkMs({ steps, timeLimitMs }: Run): number {
  return steps === undefined ? timeLimitMs : Math.min(timeLimitMs, STEPS_WORK_MS_MIN);
}
