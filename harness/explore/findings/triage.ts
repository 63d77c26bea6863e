/**
 * Sorts the failures of a search into *findings*, which are the distinct bugs in its report. `explore --keep-going` and
 * suites pass it every run. Every failure of a run counts, and not only the failure that decides its verdict.
 *
 * Failures are first told apart by name (failure-record.ts), and then by the faults that they need. In the simulator,
 * *reruns* with fewer faults find those (needs.ts). Until they have, a finding is taken to need the faults that all its
 * runs had. A real run is too slow to repeat. But it has few faults, and those that began after a failure are not its
 * cause. Finally, companions.ts and join.ts join the findings that are probably one bug.
 *
 * A *witness* is a run or a rerun that has shown a certain failure.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { FaultFamily } from '../../cluster/fault.ts';
import { fatalName } from '../../history/failure-name.ts';
import { type Finding, type Sightings, isKnownFailure } from '../../history/findings/finding.ts';
import { formatName, parseName } from '../../history/findings/key.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Outcome } from '../evaluate/evaluate.ts';
import { foldCompanions } from './companions.ts';
import { FailureRecord } from './failure-record.ts';
import { joinFindings } from './join.ts';
import { type Cause, type Retry, type Witness, findCause } from './needs.ts';
import { avoidFaults, withoutAnyFault, listPlannedKinds, listSuspectedFaults } from './scenarios.ts';

export interface TriagedFinding extends Finding, Sightings {
  /** The simplest run that has shown the finding. */
  readonly witness: Witness;
}

export interface TriageOptions {
  /** All fault types of the target. */
  readonly families: readonly FaultFamily[];
  /** The search's time, summed over its processes. Without it, the number of runs limits the number of reruns. */
  readonly budgetMs?: number | undefined;
  /** Whether the runs are on real clusters. */
  readonly isReal?: boolean;
  /** Receives a line for each new failure, and for each finding whose faults are proved. */
  readonly announce?: (line: string) => void;
}

/** Runs and checks a scenario. Resolves with undefined if there is no time left. */
export type Rerun = (scenario: Scenario) => Promise<Outcome | undefined>;

/** Reruns may take this share of the budget. The remainder is for finding new failures. */
const RERUN_BUDGET_SHARE = 1 / 3;
/** Without a budget, there may be one rerun for every two runs, and `RERUNS_MIN` even in a short search. */
const RERUNS_PER_RUN = 1 / 2;
const RERUNS_MIN = 40;
const MS_PER_SECOND = 1000;

export class Triage {
  readonly #options: TriageOptions;
  readonly #isReal: boolean;
  readonly #startedAtMs = performance.now();
  readonly #recordsByName = new Map<string, FailureRecord>();
  /** The outcomes of reruns, by the scenario as JSON. Several failures of one run ask for the same reruns. */
  readonly #reruns = new Map<string, Promise<Outcome | undefined>>();
  #totalRerunMs = 0;
  #runCount = 0;

  constructor(options: TriageOptions) {
    this.#options = options;
    this.#isReal = options.isReal ?? false;
  }

  /** The findings so far. The earliest comes first. */
  get findings(): TriagedFinding[] {
    const separate = [...this.#recordsByName.values()].flatMap((record) => record.listFindings());
    const folded = foldCompanions(separate, { isReal: this.#isReal });
    return joinFindings(folded.map((finding) => ({ ...finding, seeds: [...finding.seeds] })));
  }

  /** Usually removes from a new scenario the faults that cause the findings so far, so that other bugs can show. */
  avoidKnownTriggers(scenario: Scenario): Scenario {
    const triggers = [...this.#recordsByName.values()].flatMap((record) => record.listTriggersToAvoid());
    return avoidFaults(scenario, triggers);
  }

  /** Call for every run of the search, whether it has failed or not. */
  add(scenario: Scenario, outcome: Outcome): void {
    this.#runCount++;
    this.#recordFailures(scenario, outcome, { seed: scenario.seed, after: this.#runCount });
  }

  /**
   * Looks for the faults that one unexplained failure needs. Resolves with false if there is no such failure, or if the
   * reruns have used up their share. Several calls may be in progress at once, and then take different failures.
   */
  async investigate(rerun: Rerun): Promise<boolean> {
    const next = this.#pickNextInvestigation();
    if (next === undefined || !this.#mayRerun()) return false;
    const { record, witness } = next;
    const retry: Retry = async (scenario) => {
      const outcome = await this.#rerunOnce(scenario, rerun);
      if (outcome === undefined) return 'unknown';
      // A rerun often shows further failures that the original run had hidden, so all of them are recorded.
      const witnessesByName = this.#recordFailures(scenario, outcome, witness);
      return witnessesByName.get(record.name) ?? (wasFullyChecked(outcome) ? 'gone' : 'unknown');
    };
    record.beginInvestigation();
    const cause = await findCause(witness, retry, record.investigationCount);
    record.endInvestigation(witness);
    if (cause !== undefined) this.#addCause(record, cause);
    return true;
  }

  /** The failure with the fewest investigations goes first, so that a frequent failure does not take all reruns. */
  #pickNextInvestigation(): { record: FailureRecord; witness: Witness } | undefined {
    const waiting = [...this.#recordsByName.values()].flatMap((record) => {
      const witness = record.findNextWitness();
      return witness === undefined ? [] : [{ record, witness }];
    });
    return waiting.sort((a, b) => a.record.investigationCount - b.record.investigationCount).at(0);
  }

  #mayRerun(): boolean {
    const { budgetMs } = this.#options;
    return budgetMs === undefined
      ? this.#reruns.size < Math.max(RERUNS_MIN, RERUNS_PER_RUN * this.#runCount)
      : this.#totalRerunMs < RERUN_BUDGET_SHARE * budgetMs;
  }

  /** Reuses the outcome of an equal scenario. Resolves with undefined if a new rerun is needed and not allowed. */
  async #rerunOnce(scenario: Scenario, rerun: Rerun): Promise<Outcome | undefined> {
    const key = JSON.stringify(scenario);
    if (!this.#reruns.has(key) && !this.#mayRerun()) return undefined;
    return getOrInsert(this.#reruns, key, async () => {
      const startMs = performance.now();
      const outcome = await rerun(scenario);
      this.#totalRerunMs += performance.now() - startMs;
      return outcome;
    });
  }

  /**
   * Records the failures of a run or a rerun, except for the failures that the user has listed as known. Returns their
   * witnesses by name. A rerun counts as the search's run from which it was derived, which is `origin`.
   */
  #recordFailures(
    scenario: Scenario,
    outcome: Outcome,
    origin: Pick<Witness, 'seed' | 'after'>,
  ): Map<string, Witness> {
    const { failure, symptoms, operations, wasCutShort = false } = outcome;
    if (failure === undefined) return new Map();
    // A run that crashed its process has reported neither its confirmed faults nor its symptoms.
    const faults = outcome.faultKinds ?? listPlannedKinds(scenario);
    const names = symptoms?.names ?? [fatalName(failure.kind, failure.summary)];
    const createWitness = (name: string): Witness => ({
      scenario: outcome.cut ?? scenario,
      outcome: { failure, operations, ...(symptoms && { symptoms }) },
      faults: listSuspectedFaults(outcome.faultsBefore?.[name] ?? faults, this.#options.families),
      seed: origin.seed,
      after: origin.after,
      isCostly: wasCutShort || symptoms === undefined,
    });
    const newNames = names.filter((name) => !isKnownFailure(scenario.known ?? [], name, faults));
    const witnessesByName = new Map(newNames.map((name) => [name, createWitness(name)]));
    for (const [name, witness] of witnessesByName) this.#addWitness(name, witness);
    return witnessesByName;
  }

  #addWitness(name: string, witness: Witness): void {
    const afterMs = Math.round(performance.now() - this.#startedAtMs);
    const record = getOrInsert(this.#recordsByName, name, () => {
      const seconds = (afterMs / MS_PER_SECOND).toFixed(1);
      this.#options.announce?.(`failure: ${name} (seed ${witness.seed}, after ${seconds} s)`);
      return new FailureRecord(name, { isReal: this.#isReal });
    });
    // A run without any fault proves by itself that the failure needs none.
    const hasNoFaultAtAll = withoutAnyFault(witness.scenario) === witness.scenario;
    if (hasNoFaultAtAll) this.#addCause(record, { needs: [], isProved: true, witness });
    record.addWitness(witness, afterMs);
  }

  #addCause(record: FailureRecord, cause: Cause): void {
    const isNew = record.addCause(cause);
    if (!isNew || !cause.isProved) return;
    // Joining a single finding puts its faults into its key, so that the announced name is the name in the report.
    const [{ key }] = joinFindings([{ ...cause, key: parseName(record.name), runs: 1, afterMs: 0 }]);
    this.#options.announce?.(`finding: ${formatName(key)}`);
  }
}

/** Whether the run went as planned and was checked, so that the absence of a failure means something. */
function wasFullyChecked({ shown, wasCutShort, harnessFailed }: Outcome): boolean {
  const wasDisrupted = wasCutShort === true || harnessFailed === true;
  return shown !== undefined && !wasDisrupted;
}
