/**
 * Tracks how one run of the tests divides its time between the tests and their races. With a slow application, the
 * first tests' races would use up the budget, so recorded-pairs.ts postpones some once this class finds them slow.
 */

/** Races are slow beyond both limits. Lower limits reach the last test sooner, but may cost another run. */
const SLOW_RACES = { multipleOfTests: 2, shareOfBudget: 0.05 };
/** The share of the budget for one test's races. A `before` hook may add dozens of requests to a single test. */
const TEST_SHARE_MAX = 0.05;

/** Create it when the run begins. The getters are valid only while `measure` is running. */
export class Pace {
  readonly #budgetMs: number;
  readonly #runBegunAtMs = performance.now();
  #earlierRacesMs = 0;
  #currentRacesBegunAtMs = 0;

  constructor(budgetMs: number) {
    this.#budgetMs = budgetMs;
  }

  /** How long the run has taken so far, without any races. */
  get testsMs(): number {
    return this.#currentRacesBegunAtMs - this.#runBegunAtMs - this.#earlierRacesMs;
  }

  get areRacesSlow(): boolean {
    const limitMs = Math.max(
      SLOW_RACES.multipleOfTests * this.testsMs,
      SLOW_RACES.shareOfBudget * this.#budgetMs,
    );
    return this.#earlierRacesMs + this.#currentRacesMs > limitMs;
  }

  get isTestOverdue(): boolean {
    return this.#currentRacesMs > TEST_SHARE_MAX * this.#budgetMs;
  }

  async measure(raceTest: () => Promise<void>): Promise<void> {
    this.#currentRacesBegunAtMs = performance.now();
    await raceTest();
    this.#earlierRacesMs += this.#currentRacesMs;
  }

  get #currentRacesMs(): number {
    return performance.now() - this.#currentRacesBegunAtMs;
  }
}
