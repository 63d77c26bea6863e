/**
 * The main loop of `splitbrain explore`, which tasks/search/search.ts starts. For one seed after another, it gets a
 * *scenario*, which describes a run completely, has the *evaluator* make and check that run, and adds the outcome to
 * the totals (exploration.ts). As many runs are in progress as the evaluator can take.
 *
 * No further run begins once the runs or the time budget are used up, or once the search is *stopped*: by a failure
 * (unless it is told to keep going), by a bug in the target's client, or by a harness that cannot make any run. Runs in
 * progress are still awaited and counted, with two exceptions: see `#canEndEarly` and `#isLostToBudget`.
 */
import { messageOf, UsageError } from '../base/errors.ts';
import { defined } from '../base/json.ts';
import type { Scenario } from '../run/repro/scenario.ts';
import { type Evaluator, type EvaluateOptions, type Outcome, NO_MEASUREMENTS } from './evaluate/evaluate.ts';
import { type Exploration, ExplorationTally, type FailurePolicy } from './exploration.ts';
import type { Triage } from './findings/triage.ts';
import { type RunLimit, findRunLimit } from './run-limit.ts';

export interface ExploreRequest extends FailurePolicy {
  /** Returns the scenario for a seed. */
  readonly draw: (seed: string) => Scenario;
  readonly evaluator: Evaluator;
  /** The seed of the first run. Each further run has the next integer. */
  readonly firstSeed: number;
  /** The most runs to make. Default: no limit. */
  readonly runs?: number;
  /** The budget in real time. Runs in progress get a few more seconds, and are not counted if they need longer. */
  readonly budgetMs?: number;
  /** Receives every run, to sort the failures into findings. In the simulator, it makes reruns between the runs. */
  readonly triage?: Triage | undefined;
  /** Tells whether the rest of the budget is enough for this run. Present exactly if the clusters are real. */
  readonly fitsBudget?: ((scenario: Scenario) => boolean) | undefined;
  /** The search gives up if the harness itself fails in this many runs from the start. Default: 10. */
  readonly harnessFailuresMax?: number;
  /** The program whose code coverage is measured in each run, if any. */
  readonly counted?: EvaluateOptions['counted'];
  readonly signal: AbortSignal;
  /** Called for each run that is counted, with the real time that it took. */
  readonly ended?: (scenario: Scenario, outcome: Outcome, durationMs: number) => void;
}

/** Observing the behaviours of a run slows it down, so only one run in this many is observed. */
const OBSERVE_EVERY_RUNS = 16;
/** By default, the search gives up if the harness has failed in this many runs from the start. */
const HARNESS_FAILURES_TO_GIVE_UP = 10;

/** The outcome of a run that the harness could not perform. Callers add the reason as `unknown`. */
export const HARNESS_FAILURE_OUTCOME = { ...NO_MEASUREMENTS, valid: 'unknown', harnessFailed: true } as const;

interface StartedRun {
  /** Undefined without a budget, and on real clusters, where the evaluator limits the runs. */
  readonly limit: RunLimit | undefined;
  readonly seed: number;
  readonly scenario: Scenario;
  readonly startedAtMs: number;
}

export class Explorer {
  readonly #request: ExploreRequest;
  readonly #tally: ExplorationTally;
  readonly #startedAtMs = performance.now();
  /** The scenarios of the runs that have begun and are not yet counted, by seed. */
  readonly #inProgress = new Map<number, Scenario>();
  /** Resolves when the search need not wait for the runs in progress. */
  readonly #earlyEnd = Promise.withResolvers<undefined>();
  #startedRuns = 0;
  #isStopped = false;

  constructor(request: ExploreRequest) {
    this.#request = request;
    this.#tally = new ExplorationTally(request);
  }

  /** Searches. Rejects with a UsageError if no scenario can be run. Any other error only makes its run unknown. */
  async run(): Promise<Exploration> {
    const workers = Array.from({ length: this.#request.evaluator.width }, () => this.#work());
    await Promise.race([Promise.all(workers), this.#earlyEnd.promise]);
    return this.state;
  }

  get state(): Exploration {
    return this.#tally.summarize({
      next: Math.min(this.#nextSeed, ...this.#inProgress.keys()),
      elapsedMs: performance.now() - this.#startedAtMs,
      interrupted: this.#request.signal.aborted,
    });
  }

  get #nextSeed(): number {
    return this.#request.firstSeed + this.#startedRuns;
  }

  get #remainingMs(): number {
    return (this.#request.budgetMs ?? Infinity) - (performance.now() - this.#startedAtMs);
  }

  get #isSimulated(): boolean {
    return this.#request.fitsBudget === undefined;
  }

  /** Makes one run after another. Several of these loops go on concurrently. */
  async #work(): Promise<void> {
    const { signal, triage } = this.#request;
    while (this.#mayStartRun()) {
      const isObserved = this.#startedRuns % OBSERVE_EVERY_RUNS === 0;
      const run = this.#startRun();
      try {
        const outcome = await this.#evaluate(run.scenario, run.limit, isObserved);
        if (this.#canEndEarly() || this.#isLostToBudget(run, outcome)) return;
        this.#countRun(run, outcome);
        if (this.#canEndEarly()) this.#earlyEnd.resolve(undefined);
        if (triage !== undefined && this.#isSimulated) await this.#makeReruns(triage);
      } catch (error) {
        if (signal.aborted) return;
        this.#isStopped = true;
        throw error;
      }
    }
  }

  #mayStartRun(): boolean {
    const { runs = Infinity, signal, fitsBudget, draw } = this.#request;
    if (this.#isStopped || signal.aborted) return false;
    if (this.#startedRuns >= runs) return false;
    if (fitsBudget === undefined) return this.#remainingMs > 0;
    // The first run on a real cluster is made however small the budget is.
    return this.#startedRuns === 0 || fitsBudget(draw(String(this.#nextSeed)));
  }

  #startRun(): StartedRun {
    const seed = this.#nextSeed;
    this.#startedRuns++;
    const scenario = this.#request.draw(String(seed));
    this.#inProgress.set(seed, scenario);
    return { seed, scenario, startedAtMs: performance.now(), limit: this.#findLimit() };
  }

  #findLimit(): RunLimit | undefined {
    const { budgetMs } = this.#request;
    if (budgetMs === undefined || !this.#isSimulated) return undefined;
    return findRunLimit({
      budgetMs,
      remainingMs: this.#remainingMs,
      hasEndedRun: this.#tally.totals.runs > 0,
    });
  }

  /** Rejects only with an error that would hit every other run as well, or when the search is interrupted. */
  async #evaluate(scenario: Scenario, limit: RunLimit | undefined, features = false): Promise<Outcome> {
    const { evaluator, signal, counted } = this.#request;
    try {
      return await evaluator.evaluate(scenario, defined({ features, counted, realLimitMs: limit?.limitMs }));
    } catch (error) {
      if (error instanceof UsageError || signal.aborted) throw error;
      return { ...HARNESS_FAILURE_OUTCOME, unknown: messageOf(error) };
    }
  }

  #countRun({ seed, scenario, startedAtMs }: StartedRun, outcome: Outcome): void {
    const { triage, ended } = this.#request;
    // If a failing run was cut short, `cut` is a shorter scenario that still reaches the failure.
    this.#tally.add(outcome.cut ?? scenario, outcome);
    if (this.#mustStopAfter(outcome)) this.#isStopped = true;
    triage?.add(scenario, outcome);
    ended?.(scenario, outcome, performance.now() - startedAtMs);
    this.#inProgress.delete(seed);
  }

  /** Call after the tally has counted the outcome. */
  #mustStopAfter(outcome: Outcome): boolean {
    const { keepGoing, harnessFailuresMax = HARNESS_FAILURES_TO_GIVE_UP } = this.#request;
    const tally = this.#tally;
    if (!keepGoing && tally.hasAwaitedFailure) return true;
    // A client that reports wrong outcomes would spoil further runs too.
    if (outcome.hasClientBug === true) return true;
    return (
      tally.totals.runs === harnessFailuresMax &&
      tally.unknownRuns.state.harnessFailures === harnessFailuresMax
    );
  }

  /**
   * Whether the search is stopped, and every run in progress is longer than some run that has failed. Those runs could
   * not give a shorter example of the failure, so the search abandons them.
   */
  #canEndEarly(): boolean {
    if (!this.#isStopped) return false;
    const isLongerThanAFailedRun = ({ timeLimitMs }: Scenario): boolean =>
      this.#tally.failureGroups.some(({ scenario }) => timeLimitMs > scenario.timeLimitMs);
    return [...this.#inProgress.values()].every(isLongerThanAFailedRun);
  }

  /**
   * Whether the end of the budget has cut the run short before it failed. Such a run says nothing about the system, and
   * is not counted. If no other run has ended, it is counted anyway, because it tells the user where the time went.
   */
  #isLostToBudget({ limit }: StartedRun, outcome: Outcome): boolean {
    const hasBudgetEnded = this.#isSimulated ? limit?.isEndOfBudget === true : this.#remainingMs <= 0;
    const wasCutWithoutFailure = outcome.wasCutShort === true && outcome.valid !== false;
    return hasBudgetEnded && wasCutWithoutFailure && this.#tally.totals.runs > 0;
  }

  /** Lets triage repeat failing runs with fewer faults, for as long as it has questions and the budget has time. */
  async #makeReruns(triage: Triage): Promise<void> {
    const hasTime = (): boolean => this.#remainingMs > 0 && !this.#request.signal.aborted;
    const rerun = async (scenario: Scenario): Promise<Outcome | undefined> => {
      if (!hasTime()) return undefined;
      return this.#evaluate(scenario, this.#findLimit());
    };
    while (hasTime()) {
      const hasInvestigated = await triage.investigate(rerun);
      if (!hasInvestigated) return;
    }
  }
}
