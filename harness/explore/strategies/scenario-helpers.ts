/**
 * Pieces that all search strategies (strategy.ts) use when they turn a seed into a scenario, which is the complete
 * description of one run.
 */
import { fnv1a } from '../../base/fnv.ts';
import { type Random, createRandom } from '../../base/random.ts';
import { stallThresholdMs } from '../../history/service/stalls.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import type { ScheduledFault } from '../../run/script/schedule.ts';
import { findLongestFaultMs } from '../../run/script/stretches.ts';
import type { FixedFields, Scenario } from '../../run/repro/scenario.ts';
import { WEIGHTS } from './weights.ts';

/** The part of a `SearchSpace` that these helpers need: the fields that the user's options set for all scenarios. */
interface HasFixedFields {
  readonly fixed: FixedFields;
}

/** The random numbers for picking a scenario. They are independent of the numbers that the run itself uses. */
export function createSearchRandom(seed: string): Random {
  return createRandom(seed).fork('explore');
}

export function withTimeLimit<Space extends HasFixedFields>(space: Space, timeLimitMs: number): Space {
  return { ...space, fixed: { ...space.fixed, timeLimitMs } };
}

/** Each *part* is a fault type with its allowed kinds. Keeps only the wanted kinds, and drops parts that have none. */
export function filterKinds(
  parts: readonly NemesisPart[],
  isWanted: (part: NemesisPart, kind: string, kindIndex: number) => boolean,
): NemesisPart[] {
  return parts
    .map((part) => ({ ...part, kinds: part.kinds.filter((kind, index) => isWanted(part, kind, index)) }))
    .filter(({ kinds }) => kinds.length > 0);
}

/**
 * Pairs each workload with each *partner*, such as a fault type. Run number `n` has the workload `n % workloadCount`,
 * and this function returns the index of its partner. The runs from 1 to `workloadCount * partnerCount` have each pair
 * once, and then the pairs repeat.
 *
 * `n % partnerCount` would not do: with two workloads and two partners, each workload would always get the same
 * partner. So the index moves on by an extra one whenever the pairs would repeat. Runs 1 to 4 then get 1, 0, 0 and 1.
 */
export function pickPartnerIndex(runNumber: number, workloadCount: number, partnerCount: number): number {
  const pairCount = workloadCount * partnerCount;
  // Without the shift, the pairs would repeat after this many runs.
  let leastCommonMultiple = partnerCount;
  while (leastCommonMultiple % workloadCount !== 0) leastCommonMultiple += partnerCount;
  // Adding `pairCount` keeps the remainder from being negative for run number 0.
  const earlierRunsInCycle = (runNumber - 1 + pairCount) % pairCount;
  const extraShift = Math.floor(earlierRunsInCycle / leastCommonMultiple);
  return (runNumber + extraShift) % partnerCount;
}

/**
 * Makes one schedule from faults that were planned separately: sorts them, numbers them, and lets each fault keep its
 * duration if it is injected late. A fault that is held `until` an event keeps its duration anyway.
 */
export function mergeFaults(faults: readonly ScheduledFault[]): ScheduledFault[] {
  return faults
    .toSorted((a, b) => a.start - b.start)
    .map((fault, id) => ({ ...fault, id, ...(fault.until === undefined && { keepsLength: true }) }));
}

/**
 * The fields that say how a run handles a *stall*, which is a time in which no operation succeeds. After `stallMs`, the
 * run heals its faults and waits for the system. That threshold exceeds the longest fault, so that a single fault is
 * never healed early. Returns no fields if the search does not wait for recovery.
 */
export function planStalls(faults: readonly ScheduledFault[], { fixed }: HasFixedFields): Partial<Scenario> {
  if (fixed.recoveryLimitMs === undefined) return {};
  return {
    stallMs: stallThresholdMs({ ...fixed, intervalMs: findLongestFaultMs(faults) }),
    toleratedMs: WEIGHTS.toleratedStallShare * fixed.timeLimitMs,
  };
}

/** The seed of a suite's entry may be any text. It is hashed, unless it is an integer that a `number` holds exactly. */
export function toRunNumber(seed: string): number {
  return /^\d{1,15}$/.test(seed) ? Number(seed) : fnv1a(seed);
}
