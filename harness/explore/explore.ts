/**
 * The main loop of `splitbrain explore`. For one seed after another, it has the evaluator run and check the scenario,
 * and adds the outcome to the totals. As many runs are in progress as the evaluator can take.
 *
 * No further run begins once the runs or the time budget are used up, or once the search is *stopped*: by a failure
 * (unless it is told to keep going), by a bug in the target's client, or by a harness that cannot make any run. Runs in
 * progress are still awaited and counted, with two exceptions: see `#canEndEarly` and `isLostToBudget`.
 */
import { messageOf, UsageError } from '../base/errors.ts';
import { defined } from '../base/json.ts';
import type { Scenario } from '../repro/run/scenario.ts';
import { type Evaluator, type EvaluateOptions, type Outcome, NO_MEASUREMENTS } from './evaluate/evaluate.ts';
import { type Exploration, ExplorationTally, type FailurePolicy } from './exploration.ts';
import type { Rerun, Triage } from '../findings/search/triage.ts';

export interface ExploreRequest extends FailurePolicy {
  readonly draw: (seed: string) => Scenario;
  readonly evaluator: Evaluator;
  readonly firstSeed: number;
  /** The most runs to make. Default: no limit. */
  readonly runs?: number;
  /** The budget in real time. Runs in progress get a few more seconds, and are not counted if they need longer. */
  readonly budgetMs?: number;
  /** Whether a simulated run may take all of the budget. It then takes fewer steps, so that it ends in time. */
  readonly hasSlowRuns?: boolean;
  /** Receives every run, to sort the failures into findings. In the simulator, it makes reruns between the runs. */
  readonly triage?: Triage | undefined;
  /** Tells whether the rest of the budget is enough for this run. Present exactly if the clusters are real. */
  readonly fitsBudget?: ((scenario: Scenario) => boolean) | undefined;
  /** The search gives up if the harness itself fails in this many runs from the start. Default: 10. */
  readonly harnessFailuresMax?: number;
  readonly counted?: EvaluateOptions['counted'];
  readonly signal: AbortSignal;
  readonly ended?: (scenario: Scenario, outcome: Outcome, durationMs: number) => void;
}

/** Observing the behaviours of a run slows it down, so only one run in this many is observed. */
const OBSERVE_EVERY_RUNS = 16;
const HARNESS_FAILURES_TO_GIVE_UP = 10;
/** A simulated run may take this share of the budget, but at least `minMs`, so that others get time too. */
const SHARE_OF_RUN = { ofBudget: 1 / 3, minMs: 30_000 };
const GRACE_MS = 5000;
/** The first runs get at least this long, however small the budget is, because they also load the target. */
const FIRST_RUN_MS_MIN = 15_000;

/** The outcome of a run that the harness could not perform. Callers add the reason as `unknown`. */
export const HARNESS_FAILURE_OUTCOME = { ...NO_MEASUREMENTS, valid: 'unknown', harnessFailed: true } as const;

/** A failure of the harness makes only its own run unknown. A UsageError would hit every run, and is rethrown. */
export function unknownIfHarnessFails(outcome: Promise<Outcome>, signal?: AbortSignal): Promise<Outcome> {
  return outcome.catch((error: unknown) => {
    if (error instanceof UsageError || signal?.aborted === true) throw error;
    return { ...HARNESS_FAILURE_OUTCOME, unknown: messageOf(error) };
  });
}

export class Explorer {
  readonly #request: ExploreRequest;
  readonly #tally: ExplorationTally;
  readonly #startedAtMs = performance.now();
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
    try {
      while (this.#mayStartRun()) {
        if ((await this.#makeRun()) === 'dropped') return;
        if (triage !== undefined && this.#isSimulated) await this.#makeReruns(triage);
      }
    } catch (error) {
      if (signal.aborted) return;
      this.#isStopped = true;
      throw error;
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

  async #makeRun(): Promise<'counted' | 'dropped'> {
    const { draw, triage, ended, hasSlowRuns = false } = this.#request;
    const seed = this.#nextSeed;
    const isObserved = this.#startedRuns % OBSERVE_EVERY_RUNS === 0;
    this.#startedRuns++;
    const scenario = draw(String(seed));
    this.#inProgress.set(seed, scenario);
    const startedAtMs = performance.now();
    const { isEndOfBudget } = this.#findLimit();
    const outcome = await this.#evaluate(scenario, { features: isObserved, mayEndEarly: hasSlowRuns });

    // A run that the end of the budget has cut short before it failed says nothing about the system. If no other run
    // has ended, it is counted anyway, because it tells the user where the time went.
    const hasBudgetEnded = this.#isSimulated ? isEndOfBudget : this.#remainingMs <= 0;
    const isLostToBudget = hasBudgetEnded && outcome.wasCutShort === true && outcome.valid !== false;
    if (this.#canEndEarly() || (isLostToBudget && this.#tally.totals.runs > 0)) return 'dropped';

    // If a failing run was cut short, `cut` is a shorter scenario that still reaches the failure.
    this.#tally.add(outcome.cut ?? scenario, outcome);
    if (this.#mustStopAfter(outcome)) this.#isStopped = true;
    triage?.add(scenario, outcome);
    ended?.(scenario, outcome, performance.now() - startedAtMs);
    this.#inProgress.delete(seed);
    if (this.#canEndEarly()) this.#earlyEnd.resolve(undefined);
    return 'counted';
  }

  /** The time limit of a simulated run that begins now: its share of the budget, or the budget's end if sooner. */
  #findLimit(): { limitMs: number; isEndOfBudget: boolean } {
    const { budgetMs = Infinity, hasSlowRuns = false } = this.#request;
    const leastMs = this.#tally.totals.runs === 0 ? FIRST_RUN_MS_MIN : 0;
    const shareMs = hasSlowRuns ? Infinity : Math.max(SHARE_OF_RUN.ofBudget * budgetMs, SHARE_OF_RUN.minMs);
    const untilEndMs = Math.max(this.#remainingMs + GRACE_MS, leastMs);
    return { limitMs: Math.ceil(Math.min(shareMs, untilEndMs)), isEndOfBudget: untilEndMs < shareMs };
  }

  #evaluate(scenario: Scenario, options: EvaluateOptions = {}): Promise<Outcome> {
    const { evaluator, signal, counted, budgetMs } = this.#request;
    // On real clusters, the evaluator limits the runs (strategies/real-budget.ts).
    const isLimited = budgetMs !== undefined && this.#isSimulated;
    const realLimitMs = isLimited ? this.#findLimit().limitMs : undefined;
    const outcome = evaluator.evaluate(scenario, { ...options, ...defined({ counted, realLimitMs }) });
    return unknownIfHarnessFails(outcome, signal);
  }

  #mustStopAfter(countedOutcome: Outcome): boolean {
    const { keepGoing, harnessFailuresMax = HARNESS_FAILURES_TO_GIVE_UP } = this.#request;
    const tally = this.#tally;
    if (!keepGoing && tally.hasAwaitedFailure) return true;
    // A client that reports wrong outcomes would spoil further runs too.
    if (countedOutcome.hasClientBug === true) return true;
    const hasHarnessAlwaysFailed = tally.unknownRuns.state.harnessFailures === tally.totals.runs;
    return tally.totals.runs === harnessFailuresMax && hasHarnessAlwaysFailed;
  }

  /** A run in progress that is longer than a failed run cannot give a shorter example, and is not awaited. */
  #canEndEarly(): boolean {
    if (!this.#isStopped) return false;
    const isLongerThanAFailedRun = ({ timeLimitMs }: Scenario): boolean =>
      this.#tally.failureGroups.some(({ scenario }) => timeLimitMs > scenario.timeLimitMs);
    return [...this.#inProgress.values()].every(isLongerThanAFailedRun);
  }

  /** Lets triage repeat failing runs with fewer faults, until it has nothing to investigate or the time is up. */
  async #makeReruns(triage: Triage): Promise<void> {
    const hasTime = (): boolean => this.#remainingMs > 0 && !this.#request.signal.aborted;
    const rerun: Rerun = async (scenario) => (hasTime() ? this.#evaluate(scenario) : undefined);
    let hasMoreToDo = true;
    while (hasMoreToDo && hasTime()) hasMoreToDo = await triage.investigate(rerun);
  }
}
