/** The pairs of workload and fault family that a search has tested. A pass says nothing about the others. */
import { COMPLETE_RUN } from '../run/checks/requirements.ts';
import type { Outcome } from './evaluate/evaluate.ts';
import type { SearchSpace, Strategy } from './strategies/strategy.ts';

export interface PairCoverage {
  /** The number of pairs of workload and fault type that a passing run tested. */
  readonly tested: number;
  /** The number of pairs that the search could have tested. */
  readonly all: number;
  /** For each workload, the fault types under which it was not tested. */
  readonly missed: Readonly<Record<string, readonly string[]>>;
}

/** Whether the run has passed, or would have without its known failures. */
export function isEvidence({ valid, isKnown, shown }: Outcome): boolean {
  return valid === true || (isKnown === true && shown?.met.includes(COMPLETE_RUN) === true);
}

export class Pairs {
  readonly #open: ReadonlyMap<string, Set<string>>;
  readonly #all: number;

  constructor({ workloads, parts }: SearchSpace, { listPlanned }: Strategy) {
    const listFamilies = (workload: string): string[] =>
      [...parts, ...(listPlanned?.(workload) ?? [])].map(({ family }) => family.name);
    this.#open = new Map(workloads.map((workload) => [workload, new Set(listFamilies(workload))]));
    this.#all = this.#countOpen();
  }

  add(workload: string, outcome: Outcome): void {
    if (isEvidence(outcome))
      for (const family of outcome.confirmed ?? []) this.#open.get(workload)?.delete(family);
  }

  get coverage(): PairCoverage {
    const missed = [...this.#open].filter(([, { size }]) => size > 0);
    return {
      tested: this.#all - this.#countOpen(),
      all: this.#all,
      missed: Object.fromEntries(missed.map(([workload, families]) => [workload, [...families]])),
    };
  }

  #countOpen(): number {
    return [...this.#open.values()].reduce((sum, { size }) => sum + size, 0);
  }
}
