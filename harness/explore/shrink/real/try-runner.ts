/**
 * Makes the tries of shrinking on real clusters (real.ts). A *try* is one run of one scenario (the description of a
 * run). On a real cluster the harness itself can fail, as when a node does not start. Such a try says nothing about the
 * scenario, so this file repeats it, and gives up if the harness keeps failing.
 */
import { UsageError } from '../../../base/errors.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import type { Outcome } from '../../evaluate/evaluate.ts';
import { HARNESS_FAILURE_OUTCOME } from '../../explore.ts';
import type { Clock } from '../clock.ts';

/** Shrinking gives up after the harness has failed in this many tries in a row. */
const HARNESS_FAILURES_MAX = 3;

/** One run of a scenario. */
export interface Try {
  readonly outcome: Outcome;
  /** Smaller scenarios that the run's failure suggests, in the order in which to try them. Empty if the run passed. */
  readonly guesses: readonly Scenario[];
  /** Whether the check that failed had operations to judge, and so could have passed on a fixed system. */
  readonly hasJudged?: boolean;
  /** Whether the cluster was started for this try, so that no earlier try has left data on it. */
  readonly isFresh: boolean;
}

/** Makes the runs. tries.ts implements this interface. */
export interface Trier {
  /** A run that the harness could not make has `harnessFailed`. Rejects with a UsageError if the target looks wrong. */
  attempt(scenario: Scenario, needsFresh: boolean): Promise<Try>;
}

interface TryRunnerOptions {
  readonly signal: AbortSignal;
  readonly now: Clock;
  /** Is called after each try. */
  readonly onTried: () => void;
}

export interface TryRequest {
  readonly needsFresh: boolean;
  /** No try begins after this time on the clock. */
  readonly latestStartMs: number;
  /** Whether the scenario is the best so far, and not a new candidate. */
  readonly isRerun: boolean;
}

export class TryRunner {
  readonly #trier: Trier;
  readonly #options: TryRunnerOptions;
  #triedCount = 0;
  /** The reason for each failure of the harness since the last usable try. */
  #harnessFailures: string[] = [];

  constructor(trier: Trier, options: TryRunnerOptions) {
    this.#trier = trier;
    this.#options = options;
  }

  get triedCount(): number {
    return this.#triedCount;
  }

  /** The latest failure of the harness, if it has failed so often that no more tries are made. */
  get reasonForGivingUp(): string | undefined {
    return this.#harnessFailures.length >= HARNESS_FAILURES_MAX ? this.#harnessFailures.at(-1) : undefined;
  }

  /** Undefined if no try can begin in time, if the user has interrupted, or if the harness keeps failing. */
  async run(scenario: Scenario, request: TryRequest): Promise<Try | undefined> {
    while (this.#canStart(request)) {
      const tried = await this.#attempt(scenario, request);
      if (this.#options.signal.aborted) break;
      this.#triedCount++;
      this.#options.onTried();
      const { valid, harnessFailed, unknown: reason = '' } = tried.outcome;
      // A violation counts even if the harness had trouble too.
      if (harnessFailed !== true || valid === false) {
        this.#harnessFailures = [];
        return tried;
      }
      this.#harnessFailures.push(reason);
    }
    return undefined;
  }

  #canStart({ latestStartMs }: TryRequest): boolean {
    const { signal, now } = this.#options;
    if (signal.aborted || this.reasonForGivingUp !== undefined) return false;
    return now() <= latestStartMs;
  }

  /**
   * In a small run, a wrong response of the system can look like a bug in the user's target, because no correct
   * response comes before it. Such a UsageError must not lose the result so far. For a candidate, it counts as a try
   * that did not fail. The best scenario has run without the error before, so there the harness is to blame.
   */
  async #attempt(scenario: Scenario, { needsFresh, isRerun }: TryRequest): Promise<Try> {
    try {
      return await this.#trier.attempt(scenario, needsFresh);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      const outcome = { ...HARNESS_FAILURE_OUTCOME, unknown: error.message, harnessFailed: isRerun };
      return { outcome, guesses: [], isFresh: true };
    }
  }
}
