/**
 * Keeps track of which pairs of workload and fault type a search has tested, such as `kv` under `partition`. A search
 * that passes says nothing about the pairs that it has missed, so its report lists them.
 *
 * A pair is tested once a run of that workload has passed in which a probe confirmed a fault of that type.
 */
import { sum } from '../base/collections.ts';
import { COMPLETE_RUN } from '../run/checks/requirements.ts';
import type { Outcome } from './evaluate/evaluate.ts';
import type { SearchSpace, Strategy } from './strategies/strategy.ts';

export interface PairCoverage {
  /** The number of pairs that were tested. */
  readonly tested: number;
  /** The number of pairs that the search could have tested. */
  readonly all: number;
  /** The fault types under which a workload was not tested, by workload. A fully tested workload has no entry. */
  readonly missed: Readonly<Record<string, readonly string[]>>;
}

/** Whether the run has passed, or would have passed without the failures that the user has listed as known. */
function countsAsPassed({ valid, isKnown, shown }: Outcome): boolean {
  const wasFullyChecked = shown?.met.includes(COMPLETE_RUN) === true;
  return valid === true || (isKnown === true && wasFullyChecked);
}

export class PairTally {
  readonly #planned: ReadonlyMap<string, ReadonlySet<string>>;
  /** The workloads of the passing runs in which a fault type was confirmed, by the name of that type. */
  readonly confirmed = new Map<string, Set<string>>();

  constructor({ workloads, parts }: SearchSpace, { listPlanned }: Strategy) {
    const listFaultTypes = (workload: string): string[] =>
      [...parts, ...(listPlanned?.(workload) ?? [])].map(({ family }) => family.name);
    this.#planned = new Map(workloads.map((workload) => [workload, new Set(listFaultTypes(workload))]));
  }

  add(workload: string, outcome: Outcome): void {
    if (!countsAsPassed(outcome)) return;
    for (const family of outcome.confirmed ?? []) this.confirmed.getOrInsert(family, new Set()).add(workload);
  }

  get coverage(): PairCoverage {
    const missed: Record<string, string[]> = {};
    for (const [workload, families] of this.#planned) {
      const untested = [...families].filter((family) => !this.confirmed.get(family)?.has(workload));
      if (untested.length > 0) missed[workload] = untested;
    }
    const all = sum([...this.#planned.values()].map(({ size }) => size));
    return { tested: all - Object.values(missed).flat().length, all, missed };
  }
}
