/**
 * Sorts the failures of a search into symptoms. Every failure of a run counts, and not only the one that decides its
 * verdict.
 *
 * 1. Failures are told apart by name. Each name has a record of its runs (failure-record.ts).
 * 2. They are then told apart by the faults that they need. In the simulator, an *investigation* finds these faults by
 *    *reruns* with fewer faults (needs.ts). Until then, a symptom is taken to need the faults that all its runs had. A
 *    real run is too slow to repeat. But it has few faults, and a fault that began after a failure is not its cause.
 * 3. A run or a checker may stop at its first failure. So failing runs are also repeated with their failures listed as
 *    known, which uncovers the names that a user would meet next with `--known-failure`.
 */
import type { FaultFamily } from '../../cluster/fault.ts';
import { isKnownFailure } from '../finding.ts';
import { formatName, parseName } from '../key.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { type Outcome, listFailureNames } from '../../explore/evaluate/evaluate.ts';
import { FailureRecord, type TriagedSymptom } from './failure-record.ts';
import { findTriggersForName, joinSymptoms } from './join.ts';
import { type Cause, type Retry, type Witness, findCause } from './needs.ts';
import { avoidFaults, hasNoFaultAtAll, listPlannedKinds, listSuspectedFaults } from './scenarios.ts';

export interface TriageOptions {
  readonly families: readonly FaultFamily[];
  /** The search's time, summed over its processes. Without it, the number of runs limits the number of reruns. */
  readonly budgetMs?: number | undefined;
  readonly isReal?: boolean;
  /** Receives a line for each new failure, and for each failure whose faults are proved. */
  readonly announce?: (line: string) => void;
}

/** Runs and checks a scenario. Resolves with undefined if there is no time left. */
export type Rerun = (scenario: Scenario) => Promise<Outcome | undefined>;

const MS_PER_SECOND = 1000;
/** The limit on reruns: a share of the budget, or without a budget a number for each run, but at least `min`. */
const RERUNS = { budgetShare: 1 / 3, perRun: 1 / 2, min: 40 };
/** Reruns that uncover hidden failures stop after their share, or after `fruitlessMax` that find nothing. */
const UNCOVERING = { budgetShare: 1 / 10, fruitlessMax: 20, queueMax: 20 };

export class Triage {
  readonly #options: TriageOptions;
  readonly #isReal: boolean;
  readonly #startedAtMs = performance.now();
  readonly #recordsByName = new Map<string, FailureRecord>();
  /** By the scenario as JSON. Several failures of one run ask for the same reruns. */
  readonly #reruns = new Map<string, Promise<Outcome | undefined>>();
  /** Failing runs that may hide further failures. Each scenario lists the failures that it has shown as known. */
  readonly #runsToUncover: Pick<Witness, 'scenario' | 'seed' | 'after'>[] = [];
  #rerunsMs = 0;
  #uncoveringMs = 0;
  #fruitlessCount = 0;
  #runCount = 0;

  constructor(options: TriageOptions) {
    this.#options = options;
    this.#isReal = options.isReal ?? false;
  }

  /** The symptoms so far. The earliest comes first. */
  get symptoms(): TriagedSymptom[] {
    return joinSymptoms([...this.#recordsByName.values()].flatMap((record) => record.listSymptoms()));
  }

  get runCount(): number {
    return this.#runCount;
  }

  /** Usually removes from a new scenario the faults that cause the symptoms so far, so that other bugs can show. */
  avoidKnownTriggers(scenario: Scenario): Scenario {
    const triggers = [...this.#recordsByName.values()].flatMap((record) => record.listTriggersToAvoid());
    return avoidFaults(scenario, triggers);
  }

  add(scenario: Scenario, outcome: Outcome): void {
    this.#runCount++;
    const origin = { seed: scenario.seed, after: this.#runCount };
    this.#planUncovering(this.#recordFailures(scenario, outcome, origin));
  }

  /**
   * Looks for the faults that one unexplained failure needs, or else for the failures that one run has hidden. Resolves
   * with false if there is nothing to do, or if the reruns have used up their share. Several calls may be in progress
   * at once, and then take different failures.
   */
  async investigate(rerun: Rerun): Promise<boolean> {
    const next = this.#pickNextInvestigation();
    if (next === undefined || !this.#mayRerun) return this.#uncover(rerun);
    const { record, witness } = next;
    const retry: Retry = async (scenario) => {
      const outcome = await this.#rerunOnce(scenario, rerun);
      if (outcome === undefined) return { failure: 'unknown' };
      // A rerun often shows further failures that the original run had hidden, so all of them are recorded.
      const witnessesByName = this.#recordFailures(scenario, outcome, witness);
      const newWitness = witnessesByName.get(record.name);
      if (newWitness !== undefined) return { failure: 'shown', witness: newWitness };
      return { failure: wasFullyChecked(outcome) ? 'gone' : 'unknown' };
    };
    record.beginInvestigation();
    const cause = await findCause(witness, retry, record.investigationCount);
    record.endInvestigation(witness);
    if (cause !== undefined) this.#addCause(record, cause);
    return true;
  }

  /** Queues a rerun in which the new failures of one run count as known, so that the run goes on past them. */
  #planUncovering(witnessesByName: ReadonlyMap<string, Witness>): void {
    // All these witnesses are of the same run, so any of them will do.
    const witness = witnessesByName.values().next().value;
    if (witness === undefined || witness.hasCrashedOrTimedOut || this.#isReal) return;
    const { scenario, seed, after } = witness;
    const known = [...(scenario.known ?? []), ...witnessesByName.keys()];
    if (this.#runsToUncover.length < UNCOVERING.queueMax)
      this.#runsToUncover.push({ scenario: { ...scenario, known }, seed, after });
  }

  async #uncover(rerun: Rerun): Promise<boolean> {
    const { budgetMs = Infinity } = this.#options;
    const hasTime = this.#uncoveringMs < UNCOVERING.budgetShare * budgetMs;
    if (!hasTime || this.#fruitlessCount >= UNCOVERING.fruitlessMax) return false;
    const run = this.#runsToUncover.shift();
    if (run === undefined) return false;
    const startMs = performance.now();
    const outcome = await rerun(run.scenario);
    this.#uncoveringMs += performance.now() - startMs;
    if (outcome === undefined) return false;
    const nameCount = this.#recordsByName.size;
    this.#planUncovering(this.#recordFailures(run.scenario, outcome, run));
    const hasFoundNewName = this.#recordsByName.size > nameCount;
    this.#fruitlessCount = hasFoundNewName ? 0 : this.#fruitlessCount + 1;
    return true;
  }

  get #mayRerun(): boolean {
    const { budgetMs } = this.#options;
    return budgetMs === undefined
      ? this.#reruns.size < Math.max(RERUNS.min, RERUNS.perRun * this.#runCount)
      : this.#rerunsMs < RERUNS.budgetShare * budgetMs;
  }

  /** Reuses the outcome of an equal scenario. Undefined if there is none, and the reruns have used up their share. */
  #rerunOnce(scenario: Scenario, rerun: Rerun): Promise<Outcome | undefined> | undefined {
    const key = JSON.stringify(scenario);
    if (!this.#reruns.has(key) && this.#mayRerun) {
      const startMs = performance.now();
      const outcome = rerun(scenario).finally(() => (this.#rerunsMs += performance.now() - startMs));
      this.#reruns.set(key, outcome);
    }
    return this.#reruns.get(key);
  }

  /** The failure with the fewest investigations goes first, so that a frequent failure does not take all reruns. */
  #pickNextInvestigation(): { record: FailureRecord; witness: Witness } | undefined {
    const waiting = [...this.#recordsByName.values()].flatMap((record) => {
      const witness = record.findNextWitness();
      return witness === undefined ? [] : [{ record, witness }];
    });
    return waiting.sort((a, b) => a.record.investigationCount - b.record.investigationCount).at(0);
  }

  /** Returns the witnesses of the failures that are not known, by name. A rerun counts as the run `origin`. */
  #recordFailures(
    scenario: Scenario,
    outcome: Outcome,
    origin: Pick<Witness, 'seed' | 'after'>,
  ): Map<string, Witness> {
    const { failure, symptoms, operations, wasCutShort = false } = outcome;
    if (failure === undefined) return new Map();
    // A run that crashed its process has reported neither its confirmed faults nor its symptoms.
    const faults = outcome.faultKinds ?? listPlannedKinds(scenario);
    const createWitness = (name: string): Witness => ({
      // If the run timed out, `cut` is a shorter scenario that still reaches the failure.
      scenario: outcome.cut ?? scenario,
      outcome: { failure, operations, ...(symptoms && { symptoms }) },
      faults: listSuspectedFaults(outcome.faultsBefore?.[name] ?? faults, this.#options.families),
      seed: origin.seed,
      after: origin.after,
      hasCrashedOrTimedOut: wasCutShort || symptoms === undefined,
    });
    const newNames = listFailureNames(outcome).filter(
      (name) => !isKnownFailure(scenario.known ?? [], name, faults),
    );
    const witnessesByName = new Map(newNames.map((name) => [name, createWitness(name)]));
    for (const [name, witness] of witnessesByName) this.#addWitness(name, witness);
    return witnessesByName;
  }

  #addWitness(name: string, witness: Witness): void {
    const afterMs = Math.round(performance.now() - this.#startedAtMs);
    const record = this.#recordsByName.getOrInsertComputed(name, () => {
      const seconds = (afterMs / MS_PER_SECOND).toFixed(1);
      this.#options.announce?.(`failure: ${name} (seed ${witness.seed}, after ${seconds} s)`);
      return new FailureRecord(name, { isReal: this.#isReal });
    });
    // A run without any fault proves by itself that the failure needs none.
    if (hasNoFaultAtAll(witness.scenario)) this.#addCause(record, { needs: [], isProved: true, witness });
    record.addWitness(witness, afterMs);
  }

  #addCause(record: FailureRecord, cause: Cause): void {
    const isNew = record.addCause(cause);
    if (!isNew || !cause.isProved) return;
    const key = { ...parseName(record.name), triggers: findTriggersForName(cause) };
    this.#options.announce?.(`symptom: ${formatName(key)}`);
  }
}

/** Whether the run went as planned and was checked, so that the absence of a failure means something. */
function wasFullyChecked({ shown, wasCutShort, harnessFailed }: Outcome): boolean {
  const wasChecked = shown !== undefined;
  const wasDisrupted = wasCutShort === true || harnessFailed === true;
  return wasChecked && !wasDisrupted;
}
