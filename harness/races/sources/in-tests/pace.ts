/**
 * Compares the time of a run's races with that of its tests. A slow application would use up the budget on its first
 * tests, and the most promising pair may be in the last test. So slow races are postponed until all tests have run.
 */

/** The races of a run are slow once they have taken both shares. */
const SLOW = { ofTests: 2, ofBudget: 0.05 };
/** Of the budget. A `before` hook may send dozens of requests, which all count for one test. */
const TEST_SHARE_MAX = 0.05;

export class Pace {
  readonly #budgetMs: number;
  readonly #begunMs = performance.now();
  #racesMs = 0;
  #racingSinceMs = 0;

  constructor(budgetMs: number) {
    this.#budgetMs = budgetMs;
  }

  /** These three hold during `measure`. */
  get testsMs(): number {
    return this.#racingSinceMs - this.#begunMs - this.#racesMs;
  }

  get isSlow(): boolean {
    const limitMs = Math.max(SLOW.ofTests * this.testsMs, SLOW.ofBudget * this.#budgetMs);
    return this.#racesMs + this.#presentMs > limitMs;
  }

  get isTestOverdue(): boolean {
    return this.#presentMs > TEST_SHARE_MAX * this.#budgetMs;
  }

  /** @param race makes the races of one test */
  async measure(race: () => Promise<void>): Promise<void> {
    this.#racingSinceMs = performance.now();
    await race();
    this.#racesMs += this.#presentMs;
  }

  get #presentMs(): number {
    return performance.now() - this.#racingSinceMs;
  }
}
