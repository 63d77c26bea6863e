/**
 * Draws the scenarios of a search, each from its seed. Every run leaves out many features, such as families and kinds
 * of faults, workloads or bad networks. A feature that is always there hides bugs that show only without it, and two
 * features together need room to show their bugs (Groce and others, "Swarm testing", ISSTA 2012).
 *
 * Some kinds of faults are sequences of several steps (`FaultFamily.takesMs`), which any other fault disturbs. A
 * quarter of the runs has one such sequence and nothing else. Alone, one run in two reproduces figure 8 of the Raft
 * paper; among all families, a hundred runs do not.
 *
 * The search is not steered. Scenarios near a run that showed new behaviour, rare `sometimes` or rare code fail no more
 * often than fresh ones (`npm run bench -- steering`), and a seed alone would not repeat them.
 */
import {
  parseSettings,
  type Distribution,
  type LateRule,
  type SimSettings,
} from '../runtimes/sim/options.ts';
import { needsOf, type FaultFamily } from '../cluster/fault.ts';
import { stallMsOf } from '../history/stalls.ts';
import type { JsonObject } from '../base/json.ts';
import type { NodeId } from '../node/program.ts';
import { createRandom, type Random } from '../base/random.ts';
import { sparesWanted, type NemesisPart } from '../run/faults/nemesis-spec.ts';
import { drawSchedule, partsIn, type ScheduledFault } from '../run/faults/schedule.ts';
import { coveringFamily, GOALS, partitionText } from './covering.ts';
import { drawClients, logBetween, type ClientSpace } from './draw-clients.ts';
import { nodeNames } from '../run/cluster-nodes.ts';
import { drawOptions, type OptionRanges, type RangesByWorkload } from '../run/search-options.ts';
import type { Scenario } from '../run/repro/scenario.ts';

export interface SearchSpace extends ClientSpace {
  /** Name or path, as in the scenario. */
  readonly target: string;
  readonly variant?: string;
  readonly workloads: readonly string[];
  /** Numbers of nodes, the usual one first. */
  readonly nodeCounts: readonly number[];
  /** Families that are drawn rarely, because the target drops some claims under them, which then go untested. */
  readonly rareParts?: readonly NemesisPart[];
  /** True: no run has a sequence of faults alone that waits for elections. */
  readonly hasNoElections?: boolean;
  /** Settings of the simulator that are given rather than drawn. */
  readonly settings?: JsonObject;
  /** The target's options that are drawn, for each workload. */
  readonly options?: RangesByWorkload;
  readonly operationTimeoutMs: number;
  readonly progressLimitMs: number;
  /** Absent: the nemesis never waits for the system to recover. */
  readonly recoveryLimitMs?: number;
  /** `all`: every claim is judged under every fault. */
  readonly claims?: 'all';
  /** Present if the runs are made on real clusters. */
  readonly real?: {
    readonly nodes: readonly NodeId[];
    /** The families that take turns, so that each run has a fault and a few runs have them all. */
    readonly inTurn: readonly NemesisPart[];
    /** An outside system has no options and no rare paths. */
    readonly isOutside: boolean;
  };
}

/** Share of the runs with the usual number of nodes. A smaller cluster costs less, and loses quorum sooner. */
const USUAL_SIZE = 0.5;
/** The highest probability that a run includes a fault family, and the probability of each kind within that family. */
const TAKES_PART = 0.5;
/** The mean number of families without a `searchShare` in a run. Many at once stall a system, which hides bugs. */
const OTHERS = [0, 1, 1, 2, 2, 4, 8];
const FEW = 4;
/** The probability that a run includes one rare family, and the limit on the sum over all rare families. */
const RARELY = { each: 0.1, all: 0.4 };
/** Share of the runs with one sequence of faults and nothing else. */
const ALONE = 0.25;
/** Long crashes in the middle of a protocol, and their share of the runs without a sequence. */
const OUTAGES = {
  family: 'crash-point',
  kind: 'any',
  aims: ['leader', 'leader', 'one'],
  intervalMs: 7000,
  share: 0.25,
};
/** Among runs with partitions, the share whose partitions are chosen to cover a goal (covering.ts). */
const COVERED = 0.5;
/** Share of the time limit that stalls may cost before they prolong a run. A new run is worth more than a long one. */
const TOLERATED = 0.5;
/** How often a run goes on when it would have no verdict. */
const OVERTIMES = 3;
/** Time between two faults of a family. Below the lower bound, a fault ends before its target has noticed it. */
const INTERVAL_MS = { low: 400, high: 8000 };
/** Share of the runs with a worse network, and of those with worse disks. */
const WORSE = 0.5;
const LOSS = { low: 0.001, high: 0.1 };
const DUPLICATES = { low: 0.001, high: 0.2 };
/** Rules for late messages (harness/runtimes/sim/late.ts). A late copy stalls nothing, so there can be many more. */
const LATE = {
  rules: [0, 0, 1, 1, 2],
  types: [0.2, 0.5, 1],
  chance: { low: 0.05, high: 1 },
  everyMs: { held: { low: 100, high: 3000 }, copies: { low: 20, high: 1000 } },
  mostMs: { low: 100, high: 15_000 },
};
/** The share of a program's `rarely` points that a run opens. */
const RARE_PATHS = [0, 0, 0.25, 0.5, 1];

/**
 * Real faults take time to inject and to confirm, and come one after another. So a run has few families: the one whose
 * turn it is, and about one more.
 */
const REAL = { intervalMs: { low: 1500, high: 5000 }, others: 1 };

export function drawScenario(space: SearchSpace, seed: string): Scenario {
  const random = createRandom(seed).fork('explore');
  if (space.real !== undefined) return drawReal(space, space.real, seed, random);
  const nodes = nodeNames(sizeOf(space.nodeCounts, random.fork('nodes')));
  const sequence =
    drawSequence(space, nodes, random.fork('story')) ?? drawOutages(space, nodes, random.fork('outages'));
  const faults = sequence ?? drawFaults(space, nodes, random.fork('faults'));
  const workload = random.fork('workload').pick(space.workloads);
  return {
    ...ofSpace(space),
    workload,
    seed,
    nodes,
    ...sparesFor(faults, space, nodes.length),
    ...drawClients(space, nodes, random.fork('clients')),
    settings: sequence === undefined ? drawSettings(space, random.fork('settings')) : usual(space),
    faults,
    probesAside: true,
    ...recoveryFor(faults, space),
    ...drawProgram(space.options?.[workload] ?? {}, random.fork('program')),
  };
}

/** A search on real clusters has few runs, so workloads take turns too. Each run stops at its first violation. */
function drawReal(
  space: SearchSpace,
  { nodes, inTurn, isOutside }: NonNullable<SearchSpace['real']>,
  seed: string,
  random: Random,
): Scenario {
  const { workloads, parts, rareParts = [], timeLimitMs: limitMs } = space;
  const workload = workloads[Number(seed) % workloads.length];
  const lead = inTurn.at(Number(seed) % inTurn.length);
  const chosen = [
    ...parts.filter(
      (part) => part === lead || random.chance(Math.min(TAKES_PART, REAL.others / parts.length)),
    ),
    ...rareParts.filter((part) => part === lead || random.chance(RARELY.each / rareParts.length)),
  ];
  const faults = chosen
    .flatMap((part) => {
      const own = random.fork(`${part.family.name}/schedule`);
      const drawnMs = Math.max(logBetween(own, REAL.intervalMs), part.family.intervalMsMin ?? 0);
      return drawSchedule([part], nodes, own, { limitMs, intervalMs: Math.min(drawnMs, limitMs) });
    })
    .sort((a, b) => a.start - b.start)
    .map((fault, id) => ({ ...fault, id, keepsLength: true }));
  return {
    ...ofSpace(space),
    workload,
    seed,
    nodes,
    ...sparesFor(faults, space, nodes.length),
    ...drawClients(
      { ...space, isTimely: isOutside || space.isTimely === true },
      nodes,
      random.fork('clients'),
    ),
    settings: usual(space),
    faults,
    failFast: true,
    ...recoveryFor(faults, space),
    ...(!isOutside && drawProgram(space.options?.[workload] ?? {}, random.fork('program'))),
  };
}

/** What the node program is told: its options, and its rare paths. */
function drawProgram(ranges: OptionRanges, random: Random): Pick<Scenario, 'options' | 'rarePaths'> {
  const options = drawOptions(ranges, random.fork('options'));
  const rarePaths = random.pick(RARE_PATHS);
  return { ...(Object.keys(options).length > 0 && { options }), ...(rarePaths > 0 && { rarePaths }) };
}

/** Settings for recovery. The stall threshold exceeds the longest fault, so a lone fault is never cut short. */
function recoveryFor(
  faults: readonly ScheduledFault[],
  { recoveryLimitMs, operationTimeoutMs, timeLimitMs }: SearchSpace,
): Pick<Scenario, 'recoveryLimitMs' | 'stallMs' | 'toleratedMs' | 'overtimes'> {
  if (recoveryLimitMs === undefined) return {};
  const intervalMs = faults.reduce((most, { start, end }) => Math.max(most, end - start), 0);
  return {
    recoveryLimitMs,
    stallMs: stallMsOf({ intervalMs, operationTimeoutMs }),
    toleratedMs: TOLERATED * timeLimitMs,
    overtimes: OVERTIMES,
  };
}

/** As many spare nodes as the drawn faults need. */
function sparesFor(
  faults: readonly ScheduledFault[],
  { parts, rareParts = [] }: SearchSpace,
  after: number,
): Pick<Scenario, 'spares'> {
  const taking = partsIn(
    faults,
    [...parts, ...rareParts].map(({ family }) => family),
  );
  const count = sparesWanted(taking);
  return count === 0 ? {} : { spares: nodeNames(count, after) };
}

/** The fields that all scenarios of a space share. */
function ofSpace(
  space: SearchSpace,
): Pick<
  Scenario,
  'target' | 'variant' | 'timeLimitMs' | 'operationTimeoutMs' | 'progressLimitMs' | 'claims' | 'final'
> {
  const { target, variant, timeLimitMs, operationTimeoutMs, progressLimitMs, claims } = space;
  return {
    target,
    ...(variant === undefined ? {} : { variant }),
    timeLimitMs,
    operationTimeoutMs,
    progressLimitMs,
    ...(claims === undefined ? {} : { claims }),
    final: true,
  };
}

function sizeOf([usual = 1, ...others]: readonly number[], random: Random): number {
  return others.length === 0 || random.chance(USUAL_SIZE) ? usual : random.pick(others);
}

/** In some runs: one sequence of faults, repeated with different durations. */
function drawSequence(
  { parts, hasNoElections, timeLimitMs: limitMs }: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] | undefined {
  const sequences = parts.flatMap((part) =>
    part.kinds.flatMap((kind) => {
      const takesMs = part.family.takesMs?.[kind];
      return takesMs === undefined ? [] : [{ part: { ...part, kinds: [kind] }, takesMs }];
    }),
  );
  if (sequences.length === 0 || !random.chance(ALONE)) return undefined;
  const { part, takesMs } = random.pick(sequences);
  // A family that cannot be aimed at nodes picks its own victims: one leader after another.
  if (hasNoElections === true && part.family.aimed === undefined) return undefined;
  if (takesMs === Infinity) {
    const [first] = drawSchedule([part], nodes, random, { limitMs, intervalMs: limitMs / 10 });
    return [{ ...first, end: limitMs }];
  }
  // On average, a fault lasts half of its interval.
  return drawSchedule([part], nodes, random, { limitMs, intervalMs: 2 * takesMs });
}

/**
 * A target that needs timely messages takes a long silence for a crash. Its code for that runs only if one node stays
 * down for seconds while the others stay up, which hardly happens among other faults.
 */
function drawOutages(
  { parts, isTimely, timeLimitMs: limitMs }: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] | undefined {
  const { kind, aims, intervalMs, share } = OUTAGES;
  const part = parts.find(({ family, kinds }) => family.name === OUTAGES.family && kinds.includes(kind));
  if (isTimely !== true || part === undefined || limitMs < intervalMs || !random.chance(share))
    return undefined;
  const kinds = aims.map((aim) => `${kind}@${aim}`);
  return drawSchedule([{ ...part, kinds }], nodes, random, { limitMs, intervalMs });
}

/** Some families, each with some of its kinds and an interval of its own. */
function drawFaults(space: SearchSpace, nodes: readonly NodeId[], random: Random): ScheduledFault[] {
  const { parts, rareParts = [], timeLimitMs: limitMs } = space;
  const some = (from: readonly NemesisPart[], share: number): NemesisPart[] =>
    from.filter(({ family }) => random.fork(family.name).chance(share));
  const others = parts.filter(({ family }) => family.searchShare === undefined).length;
  // A few families that the user has named should not be rare.
  const usual = others <= FEW ? TAKES_PART : Math.min(TAKES_PART, random.pick(OTHERS) / others);
  return [
    ...parts.flatMap((part) => some([part], Math.max(usual, part.family.searchShare ?? 0))),
    ...some(rareParts, Math.min(RARELY.each, RARELY.all / rareParts.length)),
  ]
    .flatMap((part) => {
      const own = random.fork(`${part.family.name}/schedule`);
      const kinds = part.kinds.filter(() => own.chance(TAKES_PART));
      const chosen = { ...part, kinds: kinds.length === 0 ? [own.pick(part.kinds)] : kinds };
      const intervalMs = logBetween(own, {
        ...INTERVAL_MS,
        low: part.family.intervalMsMin ?? INTERVAL_MS.low,
      });
      const drawn = drawSchedule([chosen], nodes, own, { limitMs, intervalMs });
      const covering = partsFreely(part) && own.chance(COVERED);
      return covering ? covered(drawn, part.family, nodes, own) : drawn;
    })
    .sort((a, b) => a.start - b.start)
    .map((fault, id) => ({ ...fault, id, keepsLength: true }));
}

/** Whether this family accepts explicit partitions, and its kinds are not restricted. */
function partsFreely({ family, kinds }: NemesisPart): boolean {
  return (
    needsOf(family, '').includes('cut') &&
    family.explicit !== undefined &&
    kinds.length === Object.keys(family.kinds).length
  );
}

/** Keeps the times of the faults, and replaces their partitions by ones that cover a goal. */
function covered(
  faults: readonly ScheduledFault[],
  family: FaultFamily,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] {
  const partitions = coveringFamily(random.pick(GOALS), nodes, random, faults.length);
  return faults.map((fault, index) => {
    const partition = partitions.at(index % partitions.length);
    if (partition === undefined) return fault;
    return { ...fault, plan: family.plan(partitionText(partition), nodes, random) };
  });
}

/** The given settings, with the default network and disks. */
function usual({ settings }: SearchSpace): SimSettings {
  return parseSettings({ ...settings });
}

function drawSettings({ settings, isTimely, timeLimitMs }: SearchSpace, random: Random): SimSettings {
  const network = random.fork('network');
  const disks = random.fork('disks');
  const worseDisks = disks.chance(WORSE)
    ? { syncMs: { exponential: { least: 0.1, mean: disks.between(1, 30) } } }
    : {};
  if (isTimely === true) return parseSettings({ ...worseDisks, ...settings });
  const late = drawLate(timeLimitMs, random.fork('late'));
  return parseSettings({
    ...(network.chance(WORSE) ? { latencyMs: network.pick(latencies(network)) } : {}),
    ...(network.chance(WORSE) ? { loss: logBetween(network, LOSS) } : {}),
    ...(network.chance(WORSE) ? { duplicates: logBetween(network, DUPLICATES) } : {}),
    ...worseDisks,
    ...(late.length > 0 && { late }),
    ...settings,
  });
}

function drawLate(untilMs: number, random: Random): LateRule[] {
  return Array.from({ length: random.pick(LATE.rules) }, () => {
    const copies = random.chance(0.5);
    return {
      types: { share: random.pick(LATE.types), seed: random.int(1000) },
      chance: Number(logBetween(random, LATE.chance).toPrecision(2)),
      everyMs: Math.round(logBetween(random, copies ? LATE.everyMs.copies : LATE.everyMs.held)),
      mostMs: Math.round(logBetween(random, LATE.mostMs)),
      copies,
      untilMs,
    };
  });
}

/** Latency distributions: constant, widely spread, or mostly short with a long tail. */
function latencies(random: Random): Distribution[] {
  return [
    { constant: random.between(0.2, 10) },
    { uniform: [0.2, random.between(2, 50)] },
    { exponential: { least: 0.2, mean: random.between(1, 20) } },
  ];
}
