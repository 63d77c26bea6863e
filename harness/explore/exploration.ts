/**
 * Adds up the runs of a search (explore.ts) to an `Exploration`, from which the progress line and the report are made.
 *
 * Failing runs are grouped by their kind of failure, and each group keeps one run as its example. A failure that the
 * user has listed as *known* is only counted, and forms no group.
 */
import { isKnownFailure } from '../findings/finding.ts';
import type { Scenario } from '../repro/run/scenario.ts';
import { type Failure, type Outcome, listFailureNames } from './evaluate/evaluate.ts';
import { listPlannedKinds } from '../findings/search/scenarios.ts';
import { UnknownRunTally, type UnknownRunSummary } from './unknown-runs.ts';

/** The runs that have failed with one kind of failure (`Failure.kind`), represented by one example run. */
export interface FailureGroup {
  readonly scenario: Scenario;
  readonly failure: Failure;
  /** The names of all failures of the example run. The failure that decided the verdict comes first. */
  readonly names?: readonly string[];
  /** The number of runs that had ended when the example run did, including that run. */
  readonly after: number;
  readonly count: number;
  /** Whether the expected checker (`FailurePolicy.caughtBy`) failed in the example run. */
  readonly isCaught?: boolean;
}

interface Totals {
  runs: number;
  operations: number;
  leaderChanges?: number;
  simulatedMs: number;
  /** Whether a run took more than its share of the budget, and was cut short. */
  hasCutRuns?: boolean;
  /** For each claim: the number of runs in which it held or was violated, and their confirmed fault types. */
  readonly tested: Map<string, { runs: number; readonly under: Set<string> }>;
  /** For each name of a known failure, the number of runs that had it. Known failures do not end the search. */
  readonly known: Map<string, number>;
}

export interface Exploration extends Readonly<Totals> {
  /** The lowest seed whose run has not been counted. A later search can continue there. */
  readonly next: number;
  readonly elapsedMs: number;
  /** The number of distinct behaviours (evaluate/behaviours.ts) in a sample of the runs. */
  readonly behaviours: number;
  /** One entry for each kind of failure, in the order of discovery. Entries with `isCaught` come first. */
  readonly found: readonly FailureGroup[];
  readonly unjudged: UnknownRunSummary;
  readonly interrupted: boolean;
}

export interface FailurePolicy {
  readonly keepGoing: boolean;
  /** The checker that should catch a variant's deliberate bug. Failures of other checkers do not end the search. */
  readonly caughtBy?: string | undefined;
}

type Example = Omit<FailureGroup, 'count'>;

export class ExplorationTally {
  readonly totals: Totals = { runs: 0, operations: 0, simulatedMs: 0, tested: new Map(), known: new Map() };
  readonly unknownRuns = new UnknownRunTally();
  readonly #policy: FailurePolicy;
  readonly #groupsByKind = new Map<string, FailureGroup>();
  readonly #behaviourHashes = new Set<number>();

  constructor(policy: FailurePolicy) {
    this.#policy = policy;
  }

  get failureGroups(): FailureGroup[] {
    return [...this.#groupsByKind.values()];
  }

  /** Whether the checker `caughtBy` has failed in some run, or any checker if the policy names none. */
  get hasAwaitedFailure(): boolean {
    if (this.#policy.caughtBy === undefined) return this.#groupsByKind.size > 0;
    return this.failureGroups.some(({ isCaught }) => isCaught === true);
  }

  add(scenario: Scenario, outcome: Outcome): void {
    const { totals } = this;
    totals.runs++;
    totals.hasCutRuns ||= outcome.wasCutShort === true;
    totals.operations += outcome.operations;
    if (outcome.leaderChanges !== undefined)
      totals.leaderChanges = (totals.leaderChanges ?? 0) + outcome.leaderChanges;
    totals.simulatedMs += outcome.simulatedMs;
    for (const hash of outcome.features) this.#behaviourHashes.add(hash);
    if (hasKnownFailure(scenario, outcome)) {
      for (const name of listFailureNames(outcome)) totals.known.set(name, (totals.known.get(name) ?? 0) + 1);
    } else if (outcome.failure !== undefined) {
      this.#addFailure(scenario, outcome.failure, outcome);
    }
    for (const property of outcome.tested ?? []) {
      const claim = totals.tested.getOrInsert(property, { runs: 0, under: new Set() });
      claim.runs++;
      for (const family of outcome.confirmed ?? []) claim.under.add(family);
    }
    this.unknownRuns.add(scenario, outcome);
  }

  /** The totals so far, together with the fields that only the loop of the search knows. */
  summarize(loop: Pick<Exploration, 'next' | 'elapsedMs' | 'interrupted'>): Exploration {
    const caughtFirst = (a: FailureGroup, b: FailureGroup): number =>
      Number(b.isCaught === true) - Number(a.isCaught === true);
    return {
      ...structuredClone(this.totals),
      ...loop,
      behaviours: this.#behaviourHashes.size,
      found: this.failureGroups.sort(caughtFirst),
      unjudged: this.unknownRuns.state,
    };
  }

  #addFailure(scenario: Scenario, failure: Failure, { symptoms }: Outcome): void {
    const { caughtBy } = this.#policy;
    // Each of `kinds` has the form `checker: kind of problem`.
    const isCaught =
      caughtBy !== undefined && symptoms?.kinds.some((kind) => kind.startsWith(`${caughtBy}: `)) === true;
    const latest: Example = {
      scenario,
      failure,
      after: this.totals.runs,
      ...(symptoms && { names: symptoms.names }),
      ...(isCaught && { isCaught }),
    };
    const group = this.#groupsByKind.get(failure.kind);
    const example = group === undefined || this.#isBetterExample(latest, group) ? latest : group;
    this.#groupsByKind.set(failure.kind, { ...example, count: (group?.count ?? 0) + 1 });
  }

  /** The best example is the first run that the expected checker has caught. */
  #isBetterExample(latest: Example, current: Example): boolean {
    if (current.isCaught === true) return false;
    if (latest.isCaught === true) return true;
    // Concurrent runs end in any order, and a shorter run is easier to read and to shrink.
    return !this.#policy.keepGoing && latest.scenario.timeLimitMs < current.scenario.timeLimitMs;
  }
}

function hasKnownFailure(scenario: Scenario, outcome: Outcome): boolean {
  if (outcome.isKnown === true) return true;
  // A run that ended its process was never checked, so nothing has set `isKnown`.
  const hasEndedProcess = outcome.failure !== undefined && outcome.symptoms === undefined;
  if (!hasEndedProcess) return false;
  const [name] = listFailureNames(outcome);
  return isKnownFailure(scenario.known ?? [], name, listPlannedKinds(scenario));
}
