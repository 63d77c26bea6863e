/**
 * The search for a failure. It evaluates scenario after scenario, as many in parallel as the evaluator can, until it
 * finds a failure or its budget is spent.
 */
import { messageOf, UsageError } from '../base/errors.ts';
import { defined } from '../base/json.ts';
import { fatalName } from '../history/failure-name.ts';
import { isKnownFailure } from '../history/findings/finding.ts';
import type { Evaluator, Extras, Failure, Outcome } from './evaluate/evaluate.ts';
import { listPlannedKinds } from './findings/scenarios.ts';
import type { Triage } from './findings/triage.ts';
import type { Scenario } from '../run/repro/scenario.ts';
import { UnjudgedRuns, type Unjudged } from './unjudged.ts';

export interface ExploreRequest {
  readonly draw: (seed: string) => Scenario;
  readonly evaluator: Evaluator;
  /** Seed of the first run; each further run has the next one. */
  readonly firstSeed: number;
  /** The most runs to make; default: no limit. */
  readonly runs?: number;
  /** Budget in real time. Runs in progress get a few more seconds. Those that need more are not counted. */
  readonly budgetMs?: number;
  readonly keepGoing: boolean;
  /** Gets every run. In the simulator, its reruns take turns with the search. */
  readonly triage?: Triage | undefined;
  /** Present on real clusters, whose evaluator keeps the budget. Whether a further run has enough time. */
  readonly fitsBudget?: ((scenario: Scenario) => boolean) | undefined;
  /** The checker that a broken variant exists to test. Failures of other checks count, but do not end the search. */
  readonly caughtBy?: string | undefined;
  /** The search gives up if the harness fails in all of its first runs, this many of them. Default: 10. */
  readonly hopeless?: number;
  /** The program whose coverage each outcome has. */
  readonly counted?: Extras['counted'];
  readonly signal: AbortSignal;
  /** Called for each finished run, with the real time that it took. */
  readonly ended?: (scenario: Scenario, outcome: Outcome, ms: number) => void;
}

/** The first failure of a kind, and the number of runs that failed in the same way. */
export interface Found {
  readonly scenario: Scenario;
  readonly failure: Failure;
  /** The names of all failures of that run, the deciding one first. */
  readonly names?: readonly string[];
  /** Number of runs up to and including this one. */
  readonly after: number;
  readonly count: number;
  /** The request's `caughtBy` failed in this run. */
  readonly isCaught?: boolean;
}

/** Progress of a search. All counts grow. */
export interface Exploration {
  readonly runs: number;
  /** The lowest seed whose run has not ended. */
  readonly next: number;
  /** Client operations of all runs. */
  readonly operations: number;
  /** Absent if no node was seen to lead. */
  readonly leaderChanges?: number | undefined;
  readonly simulatedMs: number;
  readonly elapsedMs: number;
  readonly behaviours: number;
  /** By kind, in the order in which they were found, but one that `isCaught` comes first. */
  readonly found: readonly Found[];
  /** For each claim, the number of runs in which it held or was violated. */
  readonly tested?: ReadonlyMap<string, number>;
  /** The number of runs with each failure that the scenarios list as known. The search goes on past those. */
  readonly known?: ReadonlyMap<string, number>;
  /** Runs without a verdict. */
  readonly unjudged: Unjudged;
  /** Whether a run took more than its share of the budget, and was cut short. */
  readonly hasCutRuns?: boolean;
  readonly interrupted: boolean;
}

/** Observing the behaviours of a run slows it down, so only one run in this number is observed. */
const LOOK_AT = 16;
const HOPELESS = 10;
/** How long a run may outlast the budget, and the least time of the first runs, which also load the target. */
const GRACE_MS = { end: 5000, first: 15_000 };
/** A simulated run may take this share of the budget, so that one which spins leaves time for others. */
const FAIR_SHARE = { share: 1 / 3, leastMs: 30_000 };

/** The outcome of a run that the harness could not perform. */
export const UNMADE = {
  valid: 'unknown',
  harnessFailed: true,
  operations: 0,
  faults: [],
  simulatedMs: 0,
  checksum: '',
  features: [],
} as const;

export class Explorer {
  readonly #request: ExploreRequest;
  readonly #begun = performance.now();
  readonly #found = new Map<string, Found>();
  readonly #unjudged = new UnjudgedRuns();
  readonly #tested = new Map<string, number>();
  readonly #known = new Map<string, number>();
  readonly #behaviours = new Set<number>();
  /** The runs in progress, by seed. */
  readonly #underWay = new Map<number, Scenario>();
  readonly #decided = Promise.withResolvers<undefined>();
  #started = 0;
  #runs = 0;
  #operations = 0;
  #leaderChanges: number | undefined;
  #simulatedMs = 0;
  #hasCutRuns = false;
  #over = false;

  constructor(request: ExploreRequest) {
    this.#request = request;
  }

  /** Searches. Rejects with a UsageError when the scenarios cannot be run. Any other error belongs to its run. */
  async run(): Promise<Exploration> {
    const { evaluator } = this.#request;
    const lanes = Array.from({ length: evaluator.width }, () => this.#lane());
    await Promise.race([Promise.all(lanes), this.#decided.promise]);
    return this.state;
  }

  get state(): Exploration {
    return {
      runs: this.#runs,
      next: Math.min(this.#request.firstSeed + this.#started, ...this.#underWay.keys()),
      operations: this.#operations,
      leaderChanges: this.#leaderChanges,
      simulatedMs: this.#simulatedMs,
      elapsedMs: performance.now() - this.#begun,
      behaviours: this.#behaviours.size,
      found: [...this.#found.values()].sort((a, b) => Number(b.isCaught ?? 0) - Number(a.isCaught ?? 0)),
      tested: new Map(this.#tested),
      known: new Map(this.#known),
      unjudged: this.#unjudged.state,
      hasCutRuns: this.#hasCutRuns,
      interrupted: this.#request.signal.aborted,
    };
  }

  get #leftMs(): number {
    return (this.#request.budgetMs ?? Infinity) - (performance.now() - this.#begun);
  }

  get #spent(): boolean {
    const { runs = Infinity, signal, fitsBudget, draw, firstSeed } = this.#request;
    if (this.#over || signal.aborted || this.#started >= runs) return true;
    if (fitsBudget === undefined) return this.#leftMs <= 0;
    return this.#started > 0 && !fitsBudget(draw(String(firstSeed + this.#started)));
  }

  /** Whether a failure has ended the search and only longer runs remain, which the search abandons. */
  #isDecided(): boolean {
    const shortestMs = Math.min(...[...this.#found.values()].map(({ scenario }) => scenario.timeLimitMs));
    return this.#over && [...this.#underWay.values()].every(({ timeLimitMs }) => timeLimitMs > shortestMs);
  }

  async #lane(): Promise<void> {
    const { draw, firstSeed, signal, ended, triage, fitsBudget } = this.#request;
    while (!this.#spent) {
      const features = this.#started % LOOK_AT === 0;
      const seed = firstSeed + this.#started++;
      const scenario = draw(String(seed));
      this.#underWay.set(seed, scenario);
      try {
        const begun = performance.now();
        const { limitMs, isLast } = this.#limitRun();
        const outcome = await this.#evaluate(scenario, features, limitMs);
        if (this.#isDecided()) return;
        // The end of the budget says nothing about the system. A lone run stays, because it tells where the time went.
        const hasMetEnd = fitsBudget === undefined ? isLast : this.#leftMs <= 0;
        if (hasMetEnd && this.#runs > 0 && outcome.wasCutShort === true && outcome.valid !== false) return;
        this.#count(outcome.cut ?? scenario, outcome);
        triage?.add(scenario, outcome);
        ended?.(scenario, outcome, performance.now() - begun);
        this.#underWay.delete(seed);
        if (this.#isDecided()) this.#decided.resolve(undefined);
        if (triage !== undefined && fitsBudget === undefined) await this.#investigate(triage);
      } catch (error) {
        if (signal.aborted) return;
        this.#over = true;
        throw error;
      }
    }
  }

  async #investigate(triage: Triage): Promise<void> {
    const hasTime = (): boolean => this.#leftMs > 0 && !this.#request.signal.aborted;
    const rerun = async (scenario: Scenario): Promise<Outcome | undefined> =>
      hasTime() ? this.#evaluate(scenario, false, this.#limitRun().limitMs) : undefined;
    while (hasTime() && (await triage.investigate(rerun)));
  }

  /** The real time that a simulated run may take, and whether the end of the budget sets that limit. */
  #limitRun(): { limitMs: number | undefined; isLast: boolean } {
    const { budgetMs, fitsBudget } = this.#request;
    if (budgetMs === undefined || fitsBudget !== undefined) return { limitMs: undefined, isLast: false };
    const fairMs = Math.max(FAIR_SHARE.share * budgetMs, FAIR_SHARE.leastMs);
    const leastMs = this.#runs > 0 ? 0 : GRACE_MS.first;
    const lastMs = Math.max(this.#leftMs + GRACE_MS.end, leastMs);
    return { limitMs: Math.ceil(Math.min(fairMs, lastMs)), isLast: lastMs < fairMs };
  }

  /** Rejects only with an error that would hit every other run as well, or when the search is interrupted. */
  async #evaluate(scenario: Scenario, features: boolean, realLimitMs?: number): Promise<Outcome> {
    const { evaluator, signal, counted } = this.#request;
    try {
      return await evaluator.evaluate(scenario, { features, ...defined({ counted, realLimitMs }) });
    } catch (error) {
      if (error instanceof UsageError || signal.aborted) throw error;
      return { ...UNMADE, unknown: messageOf(error) };
    }
  }

  #count(scenario: Scenario, outcome: Outcome): void {
    this.#runs++;
    this.#hasCutRuns ||= outcome.wasCutShort === true;
    this.#operations += outcome.operations;
    if (outcome.leaderChanges !== undefined)
      this.#leaderChanges = (this.#leaderChanges ?? 0) + outcome.leaderChanges;
    this.#simulatedMs += outcome.simulatedMs;
    for (const behaviour of outcome.features) this.#behaviours.add(behaviour);
    const { failure, symptoms, isKnown } = outcome;
    const names = symptoms?.names ?? (failure ? [fatalName(failure.kind, failure.summary)] : []);
    // A run that ended its process was not checked, so nothing has marked it.
    const isKnownDeath =
      failure && !symptoms && isKnownFailure(scenario.known ?? [], names[0], listPlannedKinds(scenario));
    if (isKnown === true || isKnownDeath)
      for (const name of names) this.#known.set(name, (this.#known.get(name) ?? 0) + 1);
    else if (failure !== undefined) this.#fail(scenario, failure, outcome);
    for (const claim of outcome.tested ?? []) this.#tested.set(claim, (this.#tested.get(claim) ?? 0) + 1);
    this.#unjudged.see(scenario, outcome);
    if (outcome.hasClientBug === true) this.#over = true;
    const { hopeless = HOPELESS } = this.#request;
    if (this.#runs === hopeless && this.#unjudged.state.harnessFailures === hopeless) this.#over = true;
  }

  #fail(scenario: Scenario, failure: Failure, { symptoms }: Outcome): void {
    const { keepGoing, caughtBy } = this.#request;
    const isCaught =
      caughtBy !== undefined && symptoms?.kinds.some((kind) => kind.startsWith(`${caughtBy}: `)) === true;
    const before = this.#found.get(failure.kind);
    const own = { scenario, failure, after: this.#runs, ...(symptoms && { names: symptoms.names }) };
    // Runs end in any order, and a shorter one is easier to read and to shrink.
    const isShorter = before?.isCaught !== true && scenario.timeLimitMs < (before?.scenario.timeLimitMs ?? 0);
    const kept = isShorter && !keepGoing ? own : (before ?? own);
    const first = isCaught && before?.isCaught !== true ? { ...own, isCaught } : kept;
    this.#found.set(failure.kind, { ...first, count: (before?.count ?? 0) + 1 });
    if (!keepGoing && (caughtBy === undefined || isCaught)) this.#over = true;
  }
}
