/**
 * Makes the *reruns* of triage.ts, which repeat a failing scenario with fewer faults. Reruns take time from the search
 * for new failures, so they get only a share of it. Several failures of one run ask for the same reruns, so each
 * scenario is run at most once.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Outcome } from '../evaluate/evaluate.ts';

/** Runs and checks a scenario. Resolves with undefined if there is no time left. */
export type Rerun = (scenario: Scenario) => Promise<Outcome | undefined>;

/** Reruns may take this share of the budget. The remainder is for finding new failures. */
const BUDGET_SHARE = 1 / 3;
/** Without a budget, there may be one rerun for every two runs, and `RERUNS_MIN` even in a short search. */
const RERUNS_PER_RUN = 1 / 2;
const RERUNS_MIN = 40;

export class Reruns {
  readonly #budgetMs: number | undefined;
  /** The key is the scenario as JSON. */
  readonly #outcomes = new Map<string, Promise<Outcome | undefined>>();
  #spentMs = 0;

  /** `budgetMs` is the time of the whole search, or undefined if only its number of runs is limited. */
  constructor(budgetMs: number | undefined) {
    this.#budgetMs = budgetMs;
  }

  /** Whether the reruns are still within their share, after the search has made this many runs of its own. */
  hasShareLeft(searchRuns: number): boolean {
    return this.#budgetMs === undefined
      ? this.#outcomes.size < Math.max(RERUNS_MIN, RERUNS_PER_RUN * searchRuns)
      : this.#spentMs < BUDGET_SHARE * this.#budgetMs;
  }

  /** Reuses the outcome of an equal scenario. Resolves with undefined if there is none, and no share is left. */
  async run(scenario: Scenario, rerun: Rerun, searchRuns: number): Promise<Outcome | undefined> {
    const key = JSON.stringify(scenario);
    if (!this.#outcomes.has(key) && !this.hasShareLeft(searchRuns)) return undefined;
    return getOrInsert(this.#outcomes, key, async () => {
      const startMs = performance.now();
      const outcome = await rerun(scenario);
      this.#spentMs += performance.now() - startMs;
      return outcome;
    });
  }
}
