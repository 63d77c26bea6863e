/**
 * The main loop of `splitbrain explore`, which tasks/search/search.ts starts. For one seed after another, it gets a
 * *scenario*, which describes a run completely, and has the *evaluator* make and check that run. As many runs are in
 * progress as the evaluator can take. The search ends at the first failure, unless it is told to keep going, or when
 * its runs or its time budget are used up.
 *
 * In the simulator, this file also limits the real time of each run. On real clusters, the evaluator does that.
 */
import { messageOf, UsageError } from '../base/errors.ts';
import { defined } from '../base/json.ts';
import { fatalName } from '../history/failure-name.ts';
import { isKnownFailure } from '../history/findings/finding.ts';
import type { Evaluator, EvaluateOptions, Failure, Outcome } from './evaluate/evaluate.ts';
import { listPlannedKinds } from './findings/scenarios.ts';
import type { Triage } from './findings/triage.ts';
import type { Scenario } from '../run/repro/scenario.ts';
import { UnknownRunTally, type UnknownRunSummary } from './unknown-runs.ts';

export interface ExploreRequest {
  /** Returns the scenario for a seed. */
  readonly draw: (seed: string) => Scenario;
  readonly evaluator: Evaluator;
  /** The seed of the first run. Each further run has the next integer. */
  readonly firstSeed: number;
  /** The most runs to make. Default: no limit. */
  readonly runs?: number;
  /** The budget in real time. Runs in progress get a few more seconds, and are not counted if they need longer. */
  readonly budgetMs?: number;
  /** Whether the search continues after a failure. */
  readonly keepGoing: boolean;
  /** Receives every run, to sort the failures into findings. In the simulator, it makes reruns between the runs. */
  readonly triage?: Triage | undefined;
  /** Tells whether the rest of the budget is enough for this run. Present exactly if the clusters are real. */
  readonly fitsBudget?: ((scenario: Scenario) => boolean) | undefined;
  /**
   * For a variant with a deliberate bug: the checker that is expected to catch the bug. Failures of other checkers are
   * counted, but do not end the search.
   */
  readonly caughtBy?: string | undefined;
  /** The search gives up if the harness itself fails in this many runs from the start. Default: 10. */
  readonly harnessFailuresMax?: number;
  /** The program whose code coverage is measured in each run, if any. */
  readonly counted?: EvaluateOptions['counted'];
  readonly signal: AbortSignal;
  /** Called for each run that is counted, with the real time that it took. */
  readonly ended?: (scenario: Scenario, outcome: Outcome, durationMs: number) => void;
}

/** The runs that have failed with one kind of failure (`Failure.kind`), represented by one example run. */
export interface FailureGroup {
  readonly scenario: Scenario;
  readonly failure: Failure;
  /** The names of all failures of the example run. The failure that decided the verdict comes first. */
  readonly names?: readonly string[];
  /** The number of runs that had ended when the example run did, including that run. */
  readonly after: number;
  /** The number of runs with this kind of failure. */
  readonly count: number;
  /** Whether the checker `caughtBy` of the request failed in the example run. */
  readonly isCaught?: boolean;
}

/** The progress of a search, and in the end its result. Totals are over all counted runs. */
export interface Exploration {
  readonly runs: number;
  /** The lowest seed whose run has not been counted. A later search can continue there. */
  readonly next: number;
  /** The number of client operations. */
  readonly operations: number;
  /** Undefined if no node was seen to lead. */
  readonly leaderChanges?: number | undefined;
  readonly simulatedMs: number;
  readonly elapsedMs: number;
  /** The number of distinct behaviours (evaluate/behaviours.ts) in a sample of the runs. */
  readonly behaviours: number;
  /** One entry for each kind of failure, in the order of discovery. Entries with `isCaught` come first. */
  readonly found: readonly FailureGroup[];
  /** For each claim, the number of runs in which it held or was violated. */
  readonly tested?: ReadonlyMap<string, number>;
  /** For each name of a known failure, the number of runs that had it. Known failures do not end the search. */
  readonly known?: ReadonlyMap<string, number>;
  /** The runs whose verdict is unknown. */
  readonly unjudged: UnknownRunSummary;
  /** Whether a run took more than its share of the budget, and was cut short. */
  readonly hasCutRuns?: boolean;
  readonly interrupted: boolean;
}

/** Observing the behaviours of a run slows it down, so only one run in this many is observed. */
const OBSERVE_EVERY_RUNS = 16;
/** By default, the search gives up if the harness has failed in this many runs from the start. */
const HARNESS_FAILURES_TO_GIVE_UP = 10;
/** How long a simulated run may outlast the budget. */
const GRACE_MS = 5000;
/** The first runs get at least this long, however small the budget is, because they also load the target. */
const FIRST_RUN_MS_MIN = 15_000;
/** A simulated run may take this share of the budget, but at least `minMs`. So a stuck run leaves time for others. */
const RUN_LIMIT = { budgetShare: 1 / 3, minMs: 30_000 };

/** The outcome of a run that the harness could not perform. Callers add the reason as `unknown`. */
export const HARNESS_FAILURE_OUTCOME = {
  valid: 'unknown',
  harnessFailed: true,
  operations: 0,
  faults: [],
  simulatedMs: 0,
  checksum: '',
  features: [],
} as const;

interface RunLimit {
  /** The real time that the run may take. Undefined if this file sets no limit. */
  readonly limitMs: number | undefined;
  /** Whether the end of the budget has set that limit, and not the run's share of the budget. */
  readonly isEndOfBudget: boolean;
}

export class Explorer {
  readonly #request: ExploreRequest;
  readonly #startedAtMs = performance.now();
  readonly #foundByKind = new Map<string, FailureGroup>();
  readonly #unknownRuns = new UnknownRunTally();
  readonly #runsByClaim = new Map<string, number>();
  readonly #runsByKnownFailure = new Map<string, number>();
  readonly #behaviourHashes = new Set<number>();
  /** The scenarios of the runs that have begun and are not yet counted, by seed. */
  readonly #inProgress = new Map<number, Scenario>();
  /** Resolves when the search need not wait for the runs in progress. */
  readonly #earlyEnd = Promise.withResolvers<undefined>();
  #startedRuns = 0;
  #countedRuns = 0;
  #operations = 0;
  #leaderChanges: number | undefined;
  #simulatedMs = 0;
  #hasCutRuns = false;
  /** True once a failure or an error forbids further runs. */
  #isStopped = false;

  constructor(request: ExploreRequest) {
    this.#request = request;
  }

  /** Searches. Rejects with a UsageError if no scenario can be run. Any other error only makes its run unknown. */
  async run(): Promise<Exploration> {
    const workers = Array.from({ length: this.#request.evaluator.width }, () => this.#work());
    await Promise.race([Promise.all(workers), this.#earlyEnd.promise]);
    return this.state;
  }

  get state(): Exploration {
    const caughtFirst = (a: FailureGroup, b: FailureGroup): number =>
      Number(b.isCaught ?? 0) - Number(a.isCaught ?? 0);
    return {
      runs: this.#countedRuns,
      next: Math.min(this.#nextSeed, ...this.#inProgress.keys()),
      operations: this.#operations,
      leaderChanges: this.#leaderChanges,
      simulatedMs: this.#simulatedMs,
      elapsedMs: performance.now() - this.#startedAtMs,
      behaviours: this.#behaviourHashes.size,
      found: [...this.#foundByKind.values()].sort(caughtFirst),
      tested: new Map(this.#runsByClaim),
      known: new Map(this.#runsByKnownFailure),
      unjudged: this.#unknownRuns.state,
      hasCutRuns: this.#hasCutRuns,
      interrupted: this.#request.signal.aborted,
    };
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

  #mayStartRun(): boolean {
    const { runs = Infinity, signal, fitsBudget, draw } = this.#request;
    if (this.#isStopped || signal.aborted) return false;
    if (this.#startedRuns >= runs) return false;
    if (fitsBudget === undefined) return this.#remainingMs > 0;
    // The first run on a real cluster is made however small the budget is.
    return this.#startedRuns === 0 || fitsBudget(draw(String(this.#nextSeed)));
  }

  /**
   * Whether a failure has stopped the search, and all runs in progress are longer than a run that has failed. They
   * could not give a shorter example, so the search abandons them.
   */
  #canEndEarly(): boolean {
    if (!this.#isStopped) return false;
    const shortestMs = Math.min(
      ...[...this.#foundByKind.values()].map(({ scenario }) => scenario.timeLimitMs),
    );
    return [...this.#inProgress.values()].every(({ timeLimitMs }) => timeLimitMs > shortestMs);
  }

  /** Makes one run after another. Several of these loops go on concurrently. */
  async #work(): Promise<void> {
    const { draw, signal, ended, triage } = this.#request;
    while (this.#mayStartRun()) {
      const observesBehaviours = this.#startedRuns % OBSERVE_EVERY_RUNS === 0;
      const seed = this.#nextSeed;
      this.#startedRuns++;
      const scenario = draw(String(seed));
      this.#inProgress.set(seed, scenario);
      try {
        const runStartMs = performance.now();
        const limit = this.#findRunLimit();
        const outcome = await this.#evaluate(scenario, { observesBehaviours, limitMs: limit.limitMs });
        if (this.#canEndEarly() || this.#isLostToBudget(outcome, limit)) return;
        this.#countRun(outcome.cut ?? scenario, outcome);
        triage?.add(scenario, outcome);
        ended?.(scenario, outcome, performance.now() - runStartMs);
        this.#inProgress.delete(seed);
        if (this.#canEndEarly()) this.#earlyEnd.resolve(undefined);
        if (triage !== undefined && this.#isSimulated) await this.#makeReruns(triage);
      } catch (error) {
        if (signal.aborted) return;
        this.#isStopped = true;
        throw error;
      }
    }
  }

  /**
   * Whether the end of the budget has cut the run short before it failed. Such a run says nothing about the system, and
   * is not counted. If no other run has ended, it is counted anyway, because it tells the user where the time went.
   */
  #isLostToBudget(outcome: Outcome, limit: RunLimit): boolean {
    const hasBudgetEnded = this.#isSimulated ? limit.isEndOfBudget : this.#remainingMs <= 0;
    const wasCutWithoutFailure = outcome.wasCutShort === true && outcome.valid !== false;
    return hasBudgetEnded && wasCutWithoutFailure && this.#countedRuns > 0;
  }

  /** Lets triage repeat failing runs with fewer faults, for as long as it has questions and the budget has time. */
  async #makeReruns(triage: Triage): Promise<void> {
    const hasTime = (): boolean => this.#remainingMs > 0 && !this.#request.signal.aborted;
    const rerun = async (scenario: Scenario): Promise<Outcome | undefined> => {
      if (!hasTime()) return undefined;
      return this.#evaluate(scenario, { observesBehaviours: false, limitMs: this.#findRunLimit().limitMs });
    };
    while (hasTime()) {
      const hasInvestigated = await triage.investigate(rerun);
      if (!hasInvestigated) return;
    }
  }

  #findRunLimit(): RunLimit {
    const { budgetMs } = this.#request;
    if (budgetMs === undefined || !this.#isSimulated) return { limitMs: undefined, isEndOfBudget: false };
    const shareMs = Math.max(RUN_LIMIT.budgetShare * budgetMs, RUN_LIMIT.minMs);
    const guaranteedMs = this.#countedRuns > 0 ? 0 : FIRST_RUN_MS_MIN;
    const untilEndMs = Math.max(this.#remainingMs + GRACE_MS, guaranteedMs);
    return { limitMs: Math.ceil(Math.min(shareMs, untilEndMs)), isEndOfBudget: untilEndMs < shareMs };
  }

  /** Rejects only with an error that would hit every other run as well, or when the search is interrupted. */
  async #evaluate(
    scenario: Scenario,
    { observesBehaviours, limitMs }: { observesBehaviours: boolean; limitMs: number | undefined },
  ): Promise<Outcome> {
    const { evaluator, signal, counted } = this.#request;
    try {
      return await evaluator.evaluate(scenario, {
        features: observesBehaviours,
        ...defined({ counted, realLimitMs: limitMs }),
      });
    } catch (error) {
      if (error instanceof UsageError || signal.aborted) throw error;
      return { ...HARNESS_FAILURE_OUTCOME, unknown: messageOf(error) };
    }
  }

  #countRun(scenario: Scenario, outcome: Outcome): void {
    this.#countedRuns++;
    this.#hasCutRuns ||= outcome.wasCutShort === true;
    this.#operations += outcome.operations;
    if (outcome.leaderChanges !== undefined)
      this.#leaderChanges = (this.#leaderChanges ?? 0) + outcome.leaderChanges;
    this.#simulatedMs += outcome.simulatedMs;
    for (const hash of outcome.features) this.#behaviourHashes.add(hash);
    if (hasKnownFailure(scenario, outcome))
      incrementEach(this.#runsByKnownFailure, listFailureNames(outcome));
    else if (outcome.failure !== undefined) this.#recordFailure(scenario, outcome.failure, outcome);
    incrementEach(this.#runsByClaim, outcome.tested ?? []);
    this.#unknownRuns.add(scenario, outcome);
    // A client that reports wrong outcomes would spoil further runs too.
    if (outcome.hasClientBug === true || this.#isHarnessBroken()) this.#isStopped = true;
  }

  #isHarnessBroken(): boolean {
    const limit = this.#request.harnessFailuresMax ?? HARNESS_FAILURES_TO_GIVE_UP;
    return this.#countedRuns === limit && this.#unknownRuns.state.harnessFailures === limit;
  }

  #recordFailure(scenario: Scenario, failure: Failure, { symptoms }: Outcome): void {
    const { keepGoing, caughtBy } = this.#request;
    const isCaught =
      caughtBy !== undefined && symptoms?.kinds.some((kind) => kind.startsWith(`${caughtBy}: `)) === true;
    const earlier = this.#foundByKind.get(failure.kind);
    const latest = {
      scenario,
      failure,
      after: this.#countedRuns,
      ...(symptoms && { names: symptoms.names }),
    };
    const chooseExample = (): Omit<FailureGroup, 'count'> => {
      if (earlier?.isCaught === true) return earlier;
      if (isCaught) return { ...latest, isCaught };
      if (earlier === undefined) return latest;
      // Concurrent runs end in any order, and a shorter run is easier to read and to shrink.
      return !keepGoing && scenario.timeLimitMs < earlier.scenario.timeLimitMs ? latest : earlier;
    };
    this.#foundByKind.set(failure.kind, { ...chooseExample(), count: (earlier?.count ?? 0) + 1 });
    const isAwaitedFailure = caughtBy === undefined || isCaught;
    if (!keepGoing && isAwaitedFailure) this.#isStopped = true;
  }
}

/** The names of a run's failures. A run that crashed or hung its process has no symptoms, only a summary. */
function listFailureNames({ failure, symptoms }: Outcome): readonly string[] {
  return symptoms?.names ?? (failure ? [fatalName(failure.kind, failure.summary)] : []);
}

/** Whether the scenario lists the failure of its run as known. */
function hasKnownFailure(scenario: Scenario, outcome: Outcome): boolean {
  if (outcome.isKnown === true) return true;
  // A run that ended its process was never checked, so nothing has set `isKnown`.
  const hasEndedProcess = outcome.failure !== undefined && outcome.symptoms === undefined;
  if (!hasEndedProcess) return false;
  const [name] = listFailureNames(outcome);
  return isKnownFailure(scenario.known ?? [], name, listPlannedKinds(scenario));
}

function incrementEach(counts: Map<string, number>, keys: readonly string[]): void {
  for (const key of keys) counts.set(key, (counts.get(key) ?? 0) + 1);
}
