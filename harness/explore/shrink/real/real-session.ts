/**
 * Keeps the best result of one shrinking on real clusters (real.ts). The stages propose *candidates*: smaller
 * versions of the best scenario (the description of a run). A *try* is one run of a candidate, and a *miss* is a try
 * that does not show the original failure. The session *accepts* a candidate that fails before it has missed too often.
 *
 * A failure can be luck. So the session also *measures* the best scenario, by running it again, and keeps all accepted
 * scenarios, so that it can go back to the previous one.
 */
import type { MeasuredFailureRate } from '../../../run/repro/repro.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import { hashScenario } from '../candidate-runner.ts';
import { type Clock, readRealTime } from '../clock.ts';
import { exceedsOriginal, hasOriginalFailure } from './real-compare.ts';
import type { ShrinkProgress } from '../session.ts';
import { measureLengthMs } from '../simplify/timeline.ts';
import { type Trier, type Try, TryRunner } from './try-runner.ts';

export interface RealOptions {
  readonly budgetMs: number;
  readonly signal: AbortSignal;
  /** Is called after each try. */
  readonly progress?: (state: ShrinkProgress) => void;
  /** The clock on which the budget is measured. Default: real time. */
  readonly now?: Clock;
}

/** A scenario that has failed on a fresh cluster. */
export interface FailingScenario extends Omit<Try, 'isFresh'> {
  readonly scenario: Scenario;
}

interface AcceptedScenario extends FailingScenario {
  /** How long one try takes. */
  tryMs: number;
  /** How often the reruns have failed. The try that got the scenario accepted would be a bias, and is left out. */
  fails: MeasuredFailureRate;
}

/** A candidate is accepted when it has this many failures, and rejected when it has this many misses. */
export interface Threshold {
  readonly failures: number;
  readonly misses: number;
}

/** A measurement makes `runs` reruns. As long as none has failed, it goes on up to `runsWithoutFailure`. */
export interface Measurement {
  readonly runs: number;
  readonly runsWithoutFailure: number;
}

/** The tries of a candidate before any failure rate is measured. */
export const INITIAL_TRIES = 2;
/** An early measurement guides shrinking. The final measurement gives the rate that the user sees. */
export const EARLY_MEASUREMENT: Measurement = { runs: 3, runsWithoutFailure: 6 };
export const FINAL_MEASUREMENT: Measurement = { runs: 5, runsWithoutFailure: 10 };
/** The most of the budget that an early measurement takes, and that is set aside for the final measurement. */
const MEASUREMENT_BUDGET_SHARE = { early: 0.2, final: 0.3 };
const UNMEASURED: MeasuredFailureRate = { times: 0, of: 0 };

export class RealSession {
  readonly runner: TryRunner;
  readonly now: Clock;
  readonly budgetMs: number;
  /** Set when shrinking leaves candidates untried, as when the time is up. No stage then proposes any more. */
  isUnfinished = false;

  readonly #progress: RealOptions['progress'];
  readonly #deadlineMs: number;
  /** The original scenario, and then each accepted scenario. The last entry is the best. */
  readonly #path: AcceptedScenario[];
  /** The number of misses of each candidate that has missed, by its hash. */
  readonly #misses = new Map<string, number>();
  /** The hashes of the candidates that have failed, but by luck or in a run that was larger than the original. */
  readonly #ruledOut = new Set<string>();

  constructor(original: FailingScenario, trier: Trier, options: RealOptions) {
    const { budgetMs, signal, progress, now = readRealTime } = options;
    this.runner = new TryRunner(trier, { signal, now, onTried: () => progress?.(this.state) });
    this.now = now;
    this.budgetMs = budgetMs;
    this.#progress = progress;
    this.#deadlineMs = now() + budgetMs;
    this.#path = [{ ...original, tryMs: measureLengthMs(original.scenario), fails: UNMEASURED }];
  }

  get original(): FailingScenario {
    return this.#path[0];
  }

  get best(): Readonly<AcceptedScenario> {
    return this.#path[this.acceptedCount];
  }

  /** The number of candidates that were accepted, and not discarded again. */
  get acceptedCount(): number {
    return this.#path.length - 1;
  }

  /** Whether the workload generates the operations of the best scenario. */
  get isRecipe(): boolean {
    return this.best.scenario.operations === undefined;
  }

  get state(): ShrinkProgress {
    const { scenario, outcome } = this.best;
    return { scenario, outcome, tried: this.runner.triedCount, accepted: this.acceptedCount };
  }

  /** Whether this scenario was tried and missed, and was not ruled out for a failure. */
  hasMissed(scenario: Scenario): boolean {
    const hash = hashScenario(scenario);
    return this.#misses.has(hash) && !this.#ruledOut.has(hash);
  }

  /** Replaces the best scenario, without a try, by another description of the same run. */
  restateBest(scenario: Scenario): void {
    this.#path[this.acceptedCount] = { ...this.best, scenario };
  }

  /** Tries a candidate until it reaches the threshold, and returns whether it was accepted. Earlier misses count. */
  async acceptIfFailing(scenario: Scenario, threshold: Threshold): Promise<boolean> {
    const hash = hashScenario(scenario);
    if (this.#ruledOut.has(hash)) return false;
    // Old data changes how a system takes load, and could hide the failure of a recipe.
    let needsFresh = scenario.operations === undefined;
    let misses = this.#misses.get(hash) ?? 0;
    let failures = 0;
    while (misses < threshold.misses) {
      const startMs = this.now();
      const latestStartMs = this.#deadlineMs - this.#finalMeasurementMs - measureLengthMs(scenario);
      const tried = await this.runner.run(scenario, { needsFresh, latestStartMs, isRerun: false });
      if (tried === undefined) {
        this.isUnfinished = true;
        return false;
      }
      switch (this.#classifyTry(scenario, tried)) {
        case 'miss':
          misses++;
          this.#misses.set(hash, misses);
          break;
        case 'too-large':
          this.#ruledOut.add(hash);
          return false;
        case 'failure-on-used-cluster':
          // Old data may have caused this failure, so a fresh cluster must confirm it.
          needsFresh = true;
          break;
        case 'failure':
          failures++;
          if (failures < threshold.failures) break;
          this.#path.push({ ...tried, scenario, tryMs: this.now() - startMs, fails: UNMEASURED });
          this.#progress?.(this.state);
          return true;
      }
    }
    return false;
  }

  #classifyTry(scenario: Scenario, tried: Try): 'miss' | 'too-large' | 'failure-on-used-cluster' | 'failure' {
    const { outcome } = tried;
    if (!hasOriginalFailure(outcome, this.original)) return 'miss';
    // A repro that leaves its check nothing to judge can never show that the bug is fixed. A guess is accepted all the
    // same, because it saves most of the time.
    const mustJudge = this.best.hasJudged === true && !this.best.guesses.includes(scenario);
    if (mustJudge && tried.hasJudged !== true) return 'miss';
    if (exceedsOriginal({ scenario, outcome }, this.original)) return 'too-large';
    return tried.isFresh ? 'failure' : 'failure-on-used-cluster';
  }

  /** The time that candidates must leave for the final measurement. */
  get #finalMeasurementMs(): number {
    const neededMs = FINAL_MEASUREMENT.runs * this.best.tryMs;
    return Math.min(neededMs, MEASUREMENT_BUDGET_SHARE.final * this.budgetMs);
  }

  /** Like `measure`, but within a share of the budget. */
  measureEarly(measurement: Measurement): Promise<void> {
    const untilMs = this.now() + MEASUREMENT_BUDGET_SHARE.early * this.budgetMs;
    return this.measure(measurement, Math.min(this.#deadlineMs, untilMs));
  }

  /** Reruns the best scenario on fresh clusters, as far as the time allows, and adds the results to its `fails`. */
  async measure({ runs, runsWithoutFailure }: Measurement, untilMs = this.#deadlineMs): Promise<void> {
    const best = this.#path[this.acceptedCount];
    while (best.fails.of < (best.fails.times > 0 ? runs : runsWithoutFailure)) {
      const startMs = this.now();
      const latestStartMs = untilMs - best.tryMs;
      const tried = await this.runner.run(best.scenario, { needsFresh: true, latestStartMs, isRerun: true });
      if (tried === undefined) return;
      const hasFailed = hasOriginalFailure(tried.outcome, this.original);
      best.tryMs = this.now() - startMs;
      best.fails = { times: best.fails.times + (hasFailed ? 1 : 0), of: best.fails.of + 1 };
    }
  }

  /** Whether the best scenario is an accepted candidate that has had at least this many reruns, and no failure. */
  wasAcceptedByLuck(rerunsMin: number): boolean {
    const { fails } = this.best;
    const neverFailedAgain = fails.times === 0 && fails.of >= rerunsMin;
    return this.acceptedCount > 0 && neverFailedAgain;
  }

  /** Goes back to the previous scenario. The discarded scenario is never tried again. */
  discardBest(): void {
    this.#ruledOut.add(hashScenario(this.best.scenario));
    this.#path.pop();
  }
}
