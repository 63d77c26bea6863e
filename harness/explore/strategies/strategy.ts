/**
 * A search has a space, which is all that the options leave open, and a strategy, which picks a run from that space for
 * each seed. The strategies are swarm.ts, rounds.ts and application-turns.ts, and weights.ts has their probabilities.
 */
import type { JsonObject } from '../../base/json.ts';
import { type Random, createRandom, logBetween } from '../../base/random.ts';
import { stallThresholdMs } from '../../history/stalls.ts';
import { FAILOVER, type Requirement, requiredFaults, underFault } from '../../run/checks/requirements.ts';
import type { NemesisPart } from '../../run/faults/nemesis-spec.ts';
import type { ScheduledFault } from '../../run/faults/schedule.ts';
import { findLongestFaultMs } from '../../run/faults/stretches.ts';
import type { FixedFields, Scenario } from '../../run/repro/scenario.ts';
import type { RangesByWorkload } from '../../run/target/search-options.ts';
import type { SimSettings } from '../../simulator/options.ts';
import { type AttackRequest, attacksLeader } from './attacks.ts';
import { WEIGHTS } from './weights.ts';

export interface SearchSpace {
  readonly fixed: FixedFields;
  readonly workloads: readonly string[];
  /** Numbers of nodes, the usual one first. */
  readonly nodeCounts: readonly number[];
  readonly parts: readonly NemesisPart[];
  /** Families that are drawn rarely, because the target drops some claims under them, which then go untested. */
  readonly rareParts?: readonly NemesisPart[];
  /** True: some claims do not cover `parts`, so those act only in the schedule, where claims can exclude them. */
  readonly isPartlyClaimed?: boolean;
  /** The number of clients for a number of nodes; default: drawn. */
  readonly concurrency?: ((nodes: number) => number) | undefined;
  /** Operations per simulated second; default: drawn. */
  readonly rate?: number | undefined;
  /** The rates of the workloads that limit theirs. */
  readonly rates?: Readonly<Record<string, number | undefined>>;
  /** Replaces the longest mean time between two faults of a family. */
  readonly intervalMsMax?: number;
  /** Whether some clients may wait longer than the operation timeout. */
  readonly allowsPatience?: boolean;
  /** Whether a run in steps on a real cluster may be longer than the time limit. */
  readonly allowsLongRuns?: boolean;
  /** Whether the instances of an application are devices. */
  readonly hasDevices?: boolean;
  /** True: messages always arrive in time, except under faults, because the target's claims depend on it. */
  readonly isTimely?: boolean | undefined;
  /** True: no run has a sequence of faults alone that waits for elections. */
  readonly hasNoElections?: boolean | undefined;
  /** How the leader may be attacked. Default: not at all. */
  readonly attacks?: Omit<AttackRequest, 'nodes'> | undefined;
  /** Settings of the simulator that are given rather than drawn. */
  readonly settings?: JsonObject;
  /** The target's options that are drawn, for each workload. */
  readonly options?: RangesByWorkload;
}

export interface Strategy {
  /** After this many seeds, the turns begin again. They begin at seed 1, as the seeds of `--runs` do. */
  readonly turns: number;
  readonly draw: (seed: string) => Scenario;
  /** Whether chance could leave out a workload, so that a pass needs evidence of each. */
  readonly hasFewRuns: boolean;
  /** Each fault meets each workload once. So with `--keep-going`, no run may end early or leave out a fault. */
  readonly needsWholeRuns?: boolean;
  /** The families that are certain to meet this workload, even if they are rare. */
  readonly listPlanned?: (workload: string) => readonly NemesisPart[];
}

/** A strategy draws the conditions of a run first, and then the load that suits them. */
export type Conditions = Pick<Scenario, 'workload' | 'nodes' | 'settings' | 'faults' | 'probesAside'>;
export type Load = Pick<Scenario, 'concurrency'> & Partial<Scenario>;

export function forkSearch(seed: string): Random {
  return createRandom(seed).fork('explore');
}

/** With this chance each, TCP splits and joins some writes of ordinary programs. */
export function drawSegments(search: Random, chance: number): Partial<SimSettings> {
  const random = search.fork('segments');
  const draw = (): number => Number(logBetween(random, WEIGHTS.simulator.segments.share).toPrecision(2));
  return {
    ...(random.chance(chance) && { splits: draw() }),
    ...(random.chance(chance) && { joins: draw() }),
  };
}

export function listParts({
  parts,
  rareParts = [],
}: Pick<SearchSpace, 'parts' | 'rareParts'>): NemesisPart[] {
  return [...parts, ...rareParts];
}

/**
 * A strategy that picks one of the spaces for each seed. It picks at random, because turns would keep in step with the
 * turns inside each space.
 */
export function mixStrategies(
  spaces: readonly SearchSpace[],
  create: (space: SearchSpace) => Strategy,
): Strategy {
  const strategies = spaces.map(create);
  return {
    ...strategies[0],
    turns: strategies.reduce((sum, { turns }) => sum + turns, 0),
    draw: (seed) => forkSearch(seed).fork('claims').pick(strategies).draw(seed),
    listPlanned: (workload) =>
      spaces.flatMap(({ workloads, parts }) => (workloads.includes(workload) ? parts : [])),
  };
}

/**
 * What the runs of a search must show together.
 *
 * @param nemesis the user's option
 * @param calm the workloads whose claims hold only without faults
 */
export function listRequirements(
  space: SearchSpace,
  strategy: Strategy,
  nemesis: string | undefined,
  calm: readonly string[] = [],
): Requirement[] {
  // Claims that rule out every possible fault do not pass without one, unless they are about no fault at all.
  const hasFaults = listParts(space).length > 0 || space.fixed.leftOut !== undefined;
  const faults = hasFaults && calm.length < space.workloads.length ? requiredFaults(nemesis) : [];
  const each = (strategy.hasFewRuns ? space.workloads : []).map((name) =>
    faults.length === 0 || calm.includes(name) ? `workload ${name}` : underFault(`workload ${name}`),
  );
  // Brief runs alone say nothing about devices that come back after a long time.
  const long = space.hasDevices ? space.parts.filter(({ family }) => family.lastsMs !== undefined) : [];
  return [
    ...new Set([...faults, ...long.flatMap(({ family }) => requiredFaults(family.name))]),
    ...(nemesis === undefined && attacksLeader(strategy.draw('1')) ? [FAILOVER] : []),
    ...each,
  ];
}

/**
 * The index of the family whose turn it is. Workloads and families both advance with the seed, so their pairs would
 * repeat after the least common multiple of their numbers. The families move on by one more then, so that any
 * `workloads * families` consecutive seeds have each pair. Rounds begin at 1, as `--runs` does.
 */
export function rotateFamilies(seed: number, workloads: number, families: number): number {
  const pairs = workloads * families;
  let period = families;
  while (period % workloads !== 0) period += families;
  return (seed + Math.floor(((seed - 1 + pairs) % pairs) / period)) % families;
}

/** A fault that waits for an event keeps its length anyway. */
export function mergeFaults(faults: readonly ScheduledFault[]): ScheduledFault[] {
  return faults
    .toSorted((a, b) => a.start - b.start)
    .map((fault, id) => ({ ...fault, id, ...(fault.until === undefined && { keepsLength: true }) }));
}

/** The stall threshold exceeds the longest fault, so a lone fault is never cut short. */
export function planStalls(faults: readonly ScheduledFault[], { fixed }: SearchSpace): Partial<Scenario> {
  if (fixed.recoveryLimitMs === undefined) return {};
  const { tolerated, overtimes } = WEIGHTS.stalls;
  return {
    stallMs: stallThresholdMs({ ...fixed, intervalMs: findLongestFaultMs(faults) }),
    toleratedMs: tolerated * fixed.timeLimitMs,
    overtimes,
  };
}
