/**
 * Keeps the best run of one shrinking, and watches its time. The stages (shrink.ts) propose tries, and the session
 * *accepts* the first that fails like the original run. It keeps all accepted runs, because it may have to go back:
 *
 * - A run stops at its failure. So a simpler scenario, in which the failure comes later, can make a *larger* run: one
 *   that performs more operations or faults than the original did. That may be a step on the way, but not the result.
 * - Unless runs repeat exactly, a run can fail by chance. So the session *measures* the best scenario by reruns.
 */
import { countRunsToFail } from '../../repro/run/recipe.ts';
import type { MeasuredFailureRate } from '../../repro/run/repro.ts';
import { type Scenario, hasOperationsWithNodes } from '../../repro/run/scenario.ts';
import type { Try } from './candidates.ts';
import { type Clock, readRealTime } from './clock.ts';
import { countPerformed, exceedsLimit } from './performed.ts';
import type { ShrinkRules } from './rules.ts';
import { type Run, type Runner, hashScenario } from './runner.ts';
import { countPortabilityGain } from './simplify/faults.ts';
import { measureLengthMs } from './simplify/timeline.ts';
import { countListed } from './size.ts';

/** If unfinished shrinking has left more faults than this, most of them matter only by shifting the timing. */
const FEW_FAULTS_MAX = 3;
/** The measurement during shrinking makes `runs` reruns. If none of them fails, it makes up to `runsWithoutFailure`. */
const EARLY_MEASUREMENT = { runs: 3, runsWithoutFailure: 6, budgetShare: 0.2 };
/** The measurement whose result the user sees. The tries of candidates leave up to `budgetShare` of the time for it. */
const FINAL_MEASUREMENT = { runs: 5, runsWithoutFailure: 10, budgetShare: 0.3 };
/**
 * A smaller scenario may still have the bug, and pass by chance. So it is run several times: often enough that the
 * chance of missing the bug is below `missChance`, judged by how often the best scenario fails, but at most `most`.
 */
const MEASURED_TRIES = { missChance: 0.15, most: 6 };
/** A candidate that replaces a recipe is rerun, and must fail `failures` times before it has passed `passes` times. */
const CONFIRMATION = { usual: { failures: 1, passes: 5 }, withLessLoad: { failures: 2, passes: 1 } };

export interface SessionOptions {
  readonly budgetMs: number;
  /** After this time, shrinking stops as soon as few faults are left. Default: it uses its whole budget. */
  readonly enoughMs?: number;
  /** The clock on which the budget is measured. Default: real time. */
  readonly now?: Clock | undefined;
  readonly signal?: AbortSignal;
  readonly progress?: (state: ShrinkProgress) => void;
}

/** The smallest failing scenario so far, with its outcome. */
export interface ShrinkProgress extends Pick<Run, 'scenario' | 'outcome'> {
  readonly tried: number;
  readonly accepted: number;
}

interface AcceptedRun extends Run {
  /** How long one run of the scenario takes on a real cluster. */
  runMs: number;
  /** How often the reruns have failed. The accepted try is not counted, because it was selected for failing. */
  fails: MeasuredFailureRate;
}

export class ShrinkSession {
  readonly runner: Runner;
  readonly rules: ShrinkRules;
  readonly budgetMs: number;
  /** Set when the time is up, when the user interrupts, or when the harness keeps failing. No more tries are made. */
  isStopped = false;
  triesMin: number;

  readonly #options: SessionOptions;
  readonly #readElapsedMs: Clock;
  readonly #whenAborted: Promise<undefined>;
  /** The first entry is the original run, and the last entry is the best. */
  readonly #acceptedRuns: AcceptedRun[] = [];
  /** The hashes of the scenarios that have failed once, but not in the reruns that should confirm that. */
  readonly #discarded = new Set<string>();
  #allowsLargerRuns = false;
  /** Replaces the budget once `extendTime` has been called. */
  #extendedLimitMs: number | undefined;

  /** @param startMs the time on the clock of the options at which the budget began */
  constructor(original: Run, runner: Runner, rules: ShrinkRules, options: SessionOptions, startMs: number) {
    const { budgetMs, signal, progress, now = readRealTime } = options;
    this.runner = runner;
    this.rules = rules;
    this.budgetMs = budgetMs;
    this.triesMin = rules.effort.triesMin;
    this.#options = options;
    this.#readElapsedMs = () => now() - startMs;
    this.#whenAborted = new Promise((resolve) => signal?.addEventListener('abort', () => resolve(undefined)));
    this.#push(original, measureLengthMs(original.scenario));
    runner.onTried = () => progress?.(this.state);
  }

  get original(): Run {
    return this.#acceptedRuns[0];
  }

  get best(): AcceptedRun {
    return this.#acceptedRuns[this.#acceptedRuns.length - 1];
  }

  get state(): ShrinkProgress {
    const { scenario, outcome } = this.best;
    return { scenario, outcome, tried: this.runner.triedCount, accepted: this.#acceptedRuns.length - 1 };
  }

  get elapsedMs(): number {
    return this.#readElapsedMs();
  }

  get isRecipe(): boolean {
    return this.best.scenario.operations === undefined;
  }

  get hasFewFaults(): boolean {
    return this.best.scenario.faults.length <= FEW_FAULTS_MAX;
  }

  extendTime(limitMs: number): void {
    this.#extendedLimitMs = limitMs;
    this.isStopped = false;
  }

  /** Returns the try that was accepted, if any. No try begins after `limitMs` from the start of shrinking. */
  async acceptFirst<T extends Try>(tries: Iterable<T>, limitMs = Infinity): Promise<T | undefined> {
    for (const next of this.runner.prefetch(tries)) {
      if (!this.mayBegin(next) || this.elapsedMs >= limitMs) return undefined;
      if (await this.acceptIfFailing(next)) return next;
    }
    this.isStopped ||= this.runner.hasEnded;
    return undefined;
  }

  /** Stops the session if it is too late for this try. */
  mayBegin({ scenario }: Try): boolean {
    this.isStopped ||= this.runner.hasEnded || this.elapsedMs >= this.#findLatestStartMs(scenario);
    return !this.isStopped;
  }

  /** Makes the try even if the time is up, and returns whether it was accepted. */
  async acceptIfFailing(next: Try): Promise<boolean> {
    const startMs = this.elapsedMs;
    const run = await Promise.race([this.runner.run(next), this.#whenAborted]);
    if (run === undefined || this.runner.hasEnded || !this.#isAcceptable(run, next)) return false;
    return this.#accept(run, next, this.elapsedMs - startMs);
  }

  revertTo(run: AcceptedRun): void {
    this.#acceptedRuns.length = this.#acceptedRuns.indexOf(run) + 1;
  }

  allowLargerRuns(): void {
    this.#allowsLargerRuns = true;
  }

  /** Also goes back to the last accepted run that was not larger than the original. */
  forbidLargerRuns(): void {
    this.#allowsLargerRuns = false;
    while (this.isLargerThanOriginal(this.best)) this.#acceptedRuns.pop();
  }

  isLargerThanOriginal(run: Run): boolean {
    const limit = countPerformed(this.original);
    const operationsVary = this.rules.isChaotic && run.scenario.operations === undefined;
    return exceedsLimit(run, operationsVary ? { ...limit, operations: Infinity } : limit);
  }

  /** Sets `triesMin` by how often the best scenario fails. A recipe is not measured, because its runs are long. */
  async adjustTries(): Promise<void> {
    if (this.rules.isExact || this.isRecipe) return;
    const { runs, runsWithoutFailure, budgetShare } = EARLY_MEASUREMENT;
    const limitMs = Math.min(this.budgetMs, this.elapsedMs + budgetShare * this.budgetMs);
    await this.#measure(({ times, of }) => of >= (times > 0 ? runs : runsWithoutFailure), limitMs);
    const { fails } = this.best;
    if (fails.of > 0)
      this.triesMin = Math.min(MEASURED_TRIES.most, countRunsToFail(fails, MEASURED_TRIES.missChance));
  }

  /** Measures the best scenario. If it never fails again, the previous one takes its place, and is measured too. */
  async measureResult(): Promise<void> {
    if (this.rules.isExact) return;
    const { runs, runsWithoutFailure } = FINAL_MEASUREMENT;
    await this.#measure(({ times, of }) => {
      // The operations of a recipe vary from run to run, so a recipe always gets the larger number of reruns.
      const needsFewRuns = times > 0 && !this.isRecipe;
      return of >= (needsFewRuns ? runs : runsWithoutFailure);
    });
    const { fails } = this.best;
    const neverFailsAgain = fails.times === 0 && fails.of >= runsWithoutFailure;
    if (!neverFailsAgain || this.best === this.original) return;
    this.#acceptedRuns.pop();
    // The previous scenario has candidates that were never tried, so shrinking does not count as finished.
    this.isStopped = true;
    await this.measureResult();
  }

  async #measure(isEnough: (fails: MeasuredFailureRate) => boolean, limitMs = this.budgetMs): Promise<void> {
    const { best } = this;
    while (!isEnough(best.fails) && this.elapsedMs + best.runMs <= limitMs) {
      const startMs = this.elapsedMs;
      const outcome = await this.runner.rerun(best.scenario);
      if (outcome === undefined) return;
      const hasFailed = this.rules.effort.isSameFailure(outcome, this.original);
      best.runMs = this.elapsedMs - startMs;
      best.fails = { times: best.fails.times + Number(hasFailed), of: best.fails.of + 1 };
    }
  }

  /** The elapsed time after which no try of this candidate may begin. */
  #findLatestStartMs(candidate: Scenario): number {
    const { budgetMs, enoughMs = budgetMs } = this.#options;
    if (this.rules.isExact) return this.#extendedLimitMs ?? (this.hasFewFaults ? enoughMs : budgetMs);
    const { runs, budgetShare } = FINAL_MEASUREMENT;
    const finalMeasurementMs = Math.min(runs * this.best.runMs, budgetShare * budgetMs);
    return budgetMs - finalMeasurementMs - measureLengthMs(candidate);
  }

  #push(run: Run, runMs: number): void {
    this.#acceptedRuns.push({ ...run, runMs, fails: { times: 0, of: 0 } });
    this.#options.progress?.(this.state);
  }

  /** A candidate that fails only rarely must not replace a recipe that fails reliably, so reruns must confirm it. */
  async #accept(run: Run, { kind }: Try, runMs: number): Promise<boolean> {
    const needsConfirmation = !this.rules.isExact && this.isRecipe && run.scenario.steps === undefined;
    this.#push(run, runMs);
    if (!needsConfirmation) return true;
    const { failures, passes } = kind === 'load' ? CONFIRMATION.withLessLoad : CONFIRMATION.usual;
    const hasPassedTooOften = ({ times, of }: MeasuredFailureRate): boolean => of - times >= passes;
    await this.#measure((fails) => fails.times >= failures || hasPassedTooOften(fails));
    if (!hasPassedTooOften(this.best.fails)) return true;
    this.#discarded.add(hashScenario(run.scenario));
    this.#acceptedRuns.pop();
    return false;
  }

  #isAcceptable(run: Run, { kind }: Try): boolean {
    const { outcome } = run;
    if (!this.rules.effort.isSameFailure(outcome, this.original)) return false;
    if (this.#discarded.has(hashScenario(run.scenario))) return false;
    // A failure can be listed as known for one kind of fault. Replacing a fault by that kind must not hide a new bug.
    if (outcome.isKnown === true && this.best.outcome.isKnown !== true) return false;
    if (!this.#allowsLargerRuns && this.isLargerThanOriginal(run)) return false;
    // A guess saves most of the time, and so is exempt from the remaining conditions.
    if (kind === 'guess') return true;
    // If the check has no operations to judge, the repro can never pass, and so cannot show that the bug is fixed.
    const losesEvidence = this.best.outcome.hasJudged === true && outcome.hasJudged !== true;
    if (!this.rules.isExact && losesEvidence) return false;
    // A run without a fault proves that fault needless, even if the clients do more in it.
    return kind === 'proof' || !this.#onlyAddsOperations(run);
  }

  /** Whether the candidate removes nothing, yet its clients do more, as when final reads must wait for an election. */
  #onlyAddsOperations({ scenario, outcome }: Run): boolean {
    const { best, rules } = this;
    if (rules.isChaotic || this.isRecipe || outcome.operations <= best.outcome.operations) return false;
    if (countPortabilityGain(scenario, best.scenario, rules.processes) > 0) return false;
    // If operations name their nodes, only the removal of a fault justifies more operations. Otherwise a single read at
    // the right node could be replaced by many final reads that search for that node.
    if (hasOperationsWithNodes(best.scenario)) return scenario.faults.length >= best.scenario.faults.length;
    return countListed(scenario) >= countListed(best.scenario);
  }
}
