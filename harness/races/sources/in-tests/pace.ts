/**
 * Tracks how one run of the user's tests divides its time between the tests themselves and the races that follow each
 * test. With a slow application, the races of the first tests would use up the search's time budget, although the most
 * promising pair of requests may be in the last test. So recorded-pairs.ts asks this class whether the races are slow,
 * and if they are, it postpones a part of them until all tests have run.
 *
 * The limits are heuristics. Lower limits reach the last test sooner, but postpone more, which costs another run.
 */

/** Races are slow once they have taken both this multiple of the tests' time, and this share of the budget. */
const SLOW_RACES = { multipleOfTests: 2, shareOfBudget: 0.05 };
/** The share of the budget for one test's races. A `before` hook may add dozens of requests to a single test. */
const TEST_SHARE_MAX = 0.05;

/** Create it when the run begins. The getters are valid only while `measure` is running. */
export class Pace {
  readonly #budgetMs: number;
  readonly #runBegunAtMs = performance.now();
  /** The total duration of the races of earlier tests. */
  #earlierRacesMs = 0;
  #currentRacesBegunAtMs = 0;

  constructor(budgetMs: number) {
    this.#budgetMs = budgetMs;
  }

  /** How long the run has taken so far, without any races. */
  get testsMs(): number {
    return this.#currentRacesBegunAtMs - this.#runBegunAtMs - this.#earlierRacesMs;
  }

  /** Whether the races of all tests together have taken too long. */
  get areRacesSlow(): boolean {
    const limitMs = Math.max(
      SLOW_RACES.multipleOfTests * this.testsMs,
      SLOW_RACES.shareOfBudget * this.#budgetMs,
    );
    return this.#earlierRacesMs + this.#currentRacesMs > limitMs;
  }

  /** Whether the races of the current test alone have taken too long. */
  get isTestOverdue(): boolean {
    return this.#currentRacesMs > TEST_SHARE_MAX * this.#budgetMs;
  }

  /** Calls `raceTest`, which runs all races of one test, and counts its duration as time spent on races. */
  async measure(raceTest: () => Promise<void>): Promise<void> {
    this.#currentRacesBegunAtMs = performance.now();
    await raceTest();
    this.#earlierRacesMs += this.#currentRacesMs;
  }

  get #currentRacesMs(): number {
    return performance.now() - this.#currentRacesBegunAtMs;
  }
}
