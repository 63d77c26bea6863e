/** The contract between the planning of a search (plan/search.ts) and its strategies. */
import { interleave } from '../../base/collections.ts';
import type { JsonObject } from '../../base/json.ts';
import { countSeed } from '../../base/seeds.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import type { FixedFields, Scenario } from '../../repro/run/scenario.ts';
import type { RangesByWorkload } from '../../run/target/search-options.ts';
import type { AttackRequest } from './attacks.ts';

/** Everything that the user's options leave open. */
export interface SearchSpace {
  readonly fixed: FixedFields;
  readonly workloads: readonly string[];
  /** The possible sizes of the cluster. The first is the default size, and any others are smaller. */
  readonly nodeCounts: readonly number[];
  readonly parts: readonly NemesisPart[];
  /** The faults that few runs use, because the target drops some claims under them, which then go untested. */
  readonly rareParts?: readonly NemesisPart[];
  /**
   * True if some claims do not cover `parts`. The faults then occur only in the schedule, where claims can exclude
   * them, and not through the habits of clients or during the start of an application.
   */
  readonly isPartlyClaimed?: boolean;
  /** Returns the number of clients that the user wants for a number of nodes. Default: picked at random. */
  readonly concurrency?: ((nodes: number) => number) | undefined;
  /** The operations per second that the user wants. Default: picked at random. */
  readonly rate?: number | undefined;
  /** The operations per second to which a workload limits itself, by the workload's name. */
  readonly rates?: Readonly<Record<string, number | undefined>>;
  readonly isExternal?: boolean;
  /** See `Runtime.isOpaque`. Such nodes are emulated, so each operation and each idle second costs real time. */
  readonly isOpaque?: boolean | undefined;
  readonly hasCrashPoints?: boolean;
  /** Whether some clients may wait longer than the operation timeout. */
  readonly allowsPatience?: boolean;
  /** Whether a run in steps on a real cluster may be longer than the time limit. */
  readonly allowsLongRuns?: boolean;
  readonly hasDevices?: boolean;
  /** True if only faults may delay or lose messages, for example because the target's claims depend on that. */
  readonly isTimely?: boolean | undefined;
  /** True if the system elects no new leader. No run then consists of a fault sequence that waits for elections. */
  readonly hasNoElections?: boolean | undefined;
  /** How the leader may be attacked (attacks.ts). Default: not at all. */
  readonly attacks?: Omit<AttackRequest, 'nodes'> | undefined;
  /** The settings of the simulator that the user has given. They replace the settings that are picked at random. */
  readonly settings?: JsonObject;
  readonly options?: RangesByWorkload;
}

export interface Strategy {
  /** The number of seeds after which the strategy repeats its order of runs. That order begins at seed 1. */
  readonly cycleLength: number;
  /** Returns the scenario for a seed. The same seed always gives the same scenario. */
  readonly draw: (seed: string) => Scenario;
  /** Whether a search has so few runs that it could miss a workload. A pass then needs evidence for each workload. */
  readonly hasFewRuns: boolean;
  /** True if each fault meets each workload only once. `--keep-going` must then not end runs early or omit faults. */
  readonly needsWholeRuns?: boolean;
  /** Returns the faults that the strategy is certain to combine with this workload, including rare faults. */
  readonly listPlanned?: (workload: string) => readonly NemesisPart[];
}

export function listParts({
  parts,
  rareParts = [],
}: Pick<SearchSpace, 'parts' | 'rareParts'>): NemesisPart[] {
  return [...parts, ...rareParts];
}

/**
 * Pairs each workload with each *partner*, such as a fault type. Run number `n` has the workload `n % workloadCount`,
 * and this function returns the index of its partner. The runs from 1 to `workloadCount * partnerCount` have each pair
 * once, and then the pairs repeat. Run 1 has the first partner.
 *
 * The remainder of `n` would not do: with two workloads and two partners, each workload would always get the same
 * partner. So the index moves on by an extra one whenever the pairs would repeat. Runs 1 to 4 then get 0, 1, 1 and 0.
 */
export function pickPartnerIndex(runNumber: number, workloadCount: number, partnerCount: number): number {
  const pairCount = workloadCount * partnerCount;
  // Without the shift, the pairs would repeat after this many runs.
  let leastCommonMultiple = partnerCount;
  while (leastCommonMultiple % workloadCount !== 0) leastCommonMultiple += partnerCount;
  // Adding `pairCount` keeps the remainder from being negative for run number 0.
  const earlierRuns = (runNumber - 1 + pairCount) % pairCount;
  return (earlierRuns + Math.floor(earlierRuns / leastCommonMultiple)) % partnerCount;
}

/** Several spaces take turns. Each goes through its own cycle, so a space with a short cycle gets few runs. */
export function mixStrategies(
  spaces: readonly SearchSpace[],
  create: (space: SearchSpace) => Strategy,
): Strategy {
  const strategies = spaces.map(create);
  const cycle = interleave(
    strategies.map((strategy) =>
      Array.from({ length: strategy.cycleLength }, (_, index) => ({ strategy, index })),
    ),
  );
  return {
    // `create` makes the same sort of strategy for each space, so their other fields are equal.
    ...strategies[0],
    cycleLength: cycle.length,
    draw(seed) {
      const earlierRuns = Math.max(0, countSeed(seed) - 1);
      const { strategy, index } = cycle[earlierRuns % cycle.length];
      const ownSeed = Math.floor(earlierRuns / cycle.length) * strategy.cycleLength + index + 1;
      return { ...strategy.draw(String(ownSeed)), seed };
    },
    listPlanned: (workload) =>
      spaces.flatMap(({ workloads, parts }, index) =>
        workloads.includes(workload) ? [...parts, ...(strategies[index].listPlanned?.(workload) ?? [])] : [],
      ),
  };
}
