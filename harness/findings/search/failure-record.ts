/**
 * Everything that triage.ts knows about the failures with one name: the runs that showed them, and their causes.
 *
 * An *investigation* repeats a witness with fewer faults (needs.ts), to find a *cause*: a set of faults that the
 * failure needs. A cause *explains* each run that had all of its faults. One name can have several causes, because two
 * bugs can break the same rule. For example, writes may be lost both under `kill` and under `partition`. Runs on real
 * clusters are never repeated, so nearly all of them stay unexplained.
 */
import type { Symptom } from '../finding.ts';
import { type Triggers, hasFaults, parseName } from '../key.ts';
import { groupByCommonFault } from './join.ts';
import type { Cause, Witness } from './needs.ts';

export interface TriagedSymptom extends Symptom {
  readonly witness: Witness;
}

interface FailedRun {
  readonly seed: string;
  /** The shortest list of suspected faults with which the run or a rerun has shown the failure. */
  readonly faults: readonly string[];
  readonly afterMs: number;
}

/** The most runs with one failure that are investigated. More would take reruns away from other failures. */
const INVESTIGATIONS_MAX = 6;
/** The most unexplained witnesses that are kept in a simulated search, where thousands of runs may fail. */
const UNEXPLAINED_MAX = 20;

export class FailureRecord {
  readonly name: string;
  readonly #isReal: boolean;
  readonly #runsBySeed = new Map<string, FailedRun>();
  #causes: Cause[] = [];
  /** The witnesses that no cause explains. The best candidate for an investigation comes first. */
  #unexplained: Witness[] = [];
  readonly #investigatedSeeds = new Set<string>();
  #isBeingInvestigated = false;

  constructor(name: string, { isReal }: { readonly isReal: boolean }) {
    this.name = name;
    this.#isReal = isReal;
  }

  get investigationCount(): number {
    return this.#investigatedSeeds.size;
  }

  /** Counts the run, and keeps it for an investigation unless a cause explains it. */
  addWitness(witness: Witness, afterMs: number): void {
    const { seed, faults } = witness;
    // The reruns of a run have its seed, so they can only shorten its list of faults.
    const earlier = this.#runsBySeed.get(seed);
    if (earlier === undefined || faults.length < earlier.faults.length)
      this.#runsBySeed.set(seed, { seed, faults, afterMs: earlier?.afterMs ?? afterMs });
    if (this.#causes.some(({ needs }) => hasFaults(faults, needs))) return;
    const sorted = [...this.#unexplained, witness].sort((a, b) => this.#compareWitnesses(a, b));
    this.#unexplained = this.#isReal ? sorted : sorted.slice(0, UNEXPLAINED_MAX);
  }

  #compareWitnesses(a: Witness, b: Witness): number {
    // A run can have several failures, and the first decides its verdict. If that is this failure, the run can be
    // stored as an example of it without any change.
    const isDecidedByAnother = ({ outcome }: Witness): boolean => outcome.symptoms?.names[0] !== this.name;
    return (
      Number(a.hasCrashedOrTimedOut) - Number(b.hasCrashedOrTimedOut) ||
      a.faults.length - b.faults.length ||
      Number(isDecidedByAnother(a)) - Number(isDecidedByAnother(b)) ||
      a.outcome.operations - b.outcome.operations
    );
  }

  /** Adds a cause, which replaces the causes that need its faults and more. Returns false if it tells nothing new. */
  addCause(cause: Cause): boolean {
    const isRedundant = this.#causes.some((known) => {
      const isAtLeastAsCertain = known.isProved || !cause.isProved;
      return isAtLeastAsCertain && hasFaults(cause.needs, known.needs);
    });
    if (isRedundant) return false;
    this.#causes = [...this.#causes.filter((known) => !hasFaults(known.needs, cause.needs)), cause];
    this.#unexplained = this.#unexplained.filter(({ faults }) => !hasFaults(faults, cause.needs));
    return true;
  }

  /** The witness to investigate next. Undefined if none is worth it, or while another is being investigated. */
  findNextWitness(): Witness | undefined {
    if (this.#isBeingInvestigated || this.investigationCount >= INVESTIGATIONS_MAX) return undefined;
    return this.#unexplained.find(
      ({ seed, hasCrashedOrTimedOut }) => !hasCrashedOrTimedOut && !this.#investigatedSeeds.has(seed),
    );
  }

  /** Until `endInvestigation`, no other witness is offered: this investigation may explain the others too. */
  beginInvestigation(): void {
    this.#isBeingInvestigated = true;
  }

  /** The run of this witness is not offered again, even if it is still unexplained. */
  endInvestigation({ seed }: Witness): void {
    this.#investigatedSeeds.add(seed);
    this.#isBeingInvestigated = false;
  }

  /** The sets of faults that are known or suspected to cause the failure. Empty if it occurs without faults too. */
  listTriggersToAvoid(): Triggers {
    const knownTriggers = this.#causes.map(({ needs }) => needs);
    if (knownTriggers.some((needs) => needs.length === 0)) return [];
    const suspectedTrigger = listCommonFaults(this.#unexplained);
    return [...knownTriggers, suspectedTrigger];
  }

  listSymptoms(): TriagedSymptom[] {
    const runsByCause = Map.groupBy(this.#runsBySeed.values(), (run) => this.#findExplainingCause(run));
    return [...runsByCause].flatMap(([cause, runs]) => {
      // Real runs are never repeated. If they have no fault in common, they are taken to show separate bugs.
      const groups =
        this.#isReal && cause === undefined ? groupByCommonFault(runs, ({ faults }) => faults) : [runs];
      return groups.flatMap((group) => this.#createSymptom(group, cause) ?? []);
    });
  }

  /** Prefers the cause that the reruns of this very run have found. */
  #findExplainingCause({ seed, faults }: FailedRun): Cause | undefined {
    return (
      this.#causes.find(({ witness }) => witness.seed === seed) ??
      this.#causes.find(({ needs }) => hasFaults(faults, needs))
    );
  }

  /** Without a cause, the symptom needs the faults that all its runs had. Undefined if no witness of it was kept. */
  #createSymptom(runs: readonly FailedRun[], cause: Cause | undefined): TriagedSymptom | undefined {
    const seeds = new Set(runs.map(({ seed }) => seed));
    const witness = cause?.witness ?? this.#unexplained.find(({ seed }) => seeds.has(seed));
    if (witness === undefined) return undefined;
    const { needs, isProved } = cause ?? { needs: listCommonFaults(runs), isProved: false };
    // The runs are in the order in which they first showed the failure.
    const [{ afterMs }] = runs;
    const key = parseName(this.name);
    return { key, needs, isProved, witness, runs: seeds.size, seeds: [...seeds], afterMs };
  }
}

function listCommonFaults(runs: readonly { readonly faults: readonly string[] }[]): string[] {
  const candidates = runs.at(0)?.faults ?? [];
  return candidates.filter((fault) => runs.every(({ faults }) => faults.includes(fault)));
}
