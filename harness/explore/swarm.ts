/**
 * Draws the scenarios of a search, each from its seed. Every run leaves out many features, such as families and kinds
 * of faults, workloads or bad networks. A feature that is always there hides bugs that show only without it, and two
 * features together need room to show their bugs (Groce and others, "Swarm testing", ISSTA 2012). weights.ts has
 * the probabilities.
 *
 * Some kinds of faults are sequences of several steps (`FaultFamily.takesMs`), which any other fault disturbs. A
 * fifth of the runs has one such sequence and nothing else. Alone, one run in two reproduces figure 8 of the Raft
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
import { requiredAbilities, type FaultFamily } from '../cluster/fault.ts';
import { stallThresholdMs } from '../history/stalls.ts';
import { fnv1a } from '../base/fnv.ts';
import type { JsonObject } from '../base/json.ts';
import type { NodeId } from '../node/program.ts';
import { createRandom, type Random } from '../base/random.ts';
import { sparesWanted, type NemesisPart } from '../run/faults/nemesis-spec.ts';
import { generateSchedule, listScheduledFamilies, type ScheduledFault } from '../run/faults/schedule.ts';
import { findLongestFaultMs } from '../run/faults/stretches.ts';
import { coveringFamily, GOALS, partitionText } from './covering.ts';
import { listApplicationTurns, scheduleApplicationTurn } from './draw-application.ts';
import { drawClients, drawServerClients, type ClientSpace } from './draw-clients.ts';
import { type Turn, scheduleTurn } from './rounds.ts';
import { nodeNames } from '../run/cluster-nodes.ts';
import { drawOptions, type OptionRanges, type RangesByWorkload } from '../run/search-options.ts';
import type { Scenario } from '../run/repro/scenario.ts';
import { WEIGHTS, familyWeights, logBetween } from './weights.ts';

export interface SearchSpace extends ClientSpace {
  readonly workloads: readonly string[];
  /** Numbers of nodes, the usual one first. */
  readonly nodeCounts: readonly number[];
  /** Families that are drawn rarely, because the target drops some claims under them, which then go untested. */
  readonly rareParts?: readonly NemesisPart[];
  /** True: no run has a sequence of faults alone that waits for elections. */
  readonly hasNoElections?: boolean | undefined;
  /** Settings of the simulator that are given rather than drawn. */
  readonly settings?: JsonObject;
  /** The target's options that are drawn, for each workload. */
  readonly options?: RangesByWorkload;
  readonly real?: RealSpace | undefined;
  /** The nodes of an application, whether it is simulated or real. */
  readonly application?: readonly NodeId[] | undefined;
}

/** The part of a space that only a search on real clusters has. */
interface RealSpace {
  /** The runs in their order. An application has turns of its own. */
  readonly round?: readonly Turn[] | undefined;
  /** An external system has no options and no rare paths. */
  readonly isOutside: boolean;
}

/** The fields that the simulator and real clusters pick in different ways. */
type Conditions = Pick<Scenario, 'workload' | 'nodes' | 'settings' | 'faults' | 'probesAside' | 'failFast'> &
  Partial<Pick<Scenario, 'timeLimitMs'>>;

/** After this many seeds, the turns of a search begin again. They begin at seed 1, as `--seeds` does. */
export function countTurns({ real, application, parts, rareParts = [], workloads }: SearchSpace): number {
  if (application === undefined) return real?.round?.length ?? WEIGHTS.faults.focus.every;
  return workloads.length * listApplicationTurns([...parts, ...rareParts], real !== undefined).length;
}

export function drawScenario(space: SearchSpace, seed: string): Scenario {
  const { real, parts, rareParts = [] } = space;
  const random = createRandom(seed).fork('explore');
  if (space.application !== undefined) return drawApplication(space, space.application, seed, random);
  const turn = real?.round?.at((Number(seed) - 1) % real.round.length);
  const conditions = turn ? drawTurn(space, turn, random) : drawSimulated(space, Number(seed), random);
  const { workload, nodes, faults, timeLimitMs = space.fixed.timeLimitMs } = conditions;
  const own = {
    ...space,
    fixed: { ...space.fixed, timeLimitMs },
    ...(real?.isOutside && { isTimely: true }),
  };
  const families = [...parts, ...rareParts].map(({ family }) => family);
  const spares = real?.isOutside ? 0 : sparesWanted(listScheduledFamilies(faults, families));
  return {
    ...space.fixed,
    seed,
    ...conditions,
    ...(spares > 0 && { spares: nodeNames(spares, nodes.length) }),
    ...(turn && real?.isOutside
      ? drawServerClients(own, turn, random.fork('clients'))
      : drawClients(own, nodes, random.fork('clients'))),
    ...planStalls(faults, own),
    ...(!real?.isOutside && drawProgram(space.options?.[workload] ?? {}, random.fork('program'))),
  };
}

function drawSimulated(space: SearchSpace, seed: number, random: Random): Conditions {
  const nodes = nodeNames(drawSize(space.nodeCounts, random.fork('nodes')));
  const focus = drawFocus(space, seed, random.fork('focus'));
  const sequence = focus
    ? undefined
    : (drawSequence(space, nodes, random.fork('story')) ?? drawOutages(space, nodes, random.fork('outages')));
  const settings = sequence === undefined && drawSettings(space, random.fork('settings'));
  const faults = random.fork('faults');
  return {
    workload: focus?.workload ?? random.fork('workload').pick(space.workloads),
    nodes,
    settings: parseSettings({ ...settings, ...space.settings }),
    faults: sequence ?? drawFaults(focus?.parts ?? drawFamilies(space, faults), space, nodes, faults),
    probesAside: true,
  };
}

/**
 * In some runs: the pair of workload and family whose turn it is, with few other families. Chance alone rarely gives a
 * certain pair a run without much else, unless the search has few families anyway.
 */
function drawFocus(
  { workloads, parts }: SearchSpace,
  seed: number,
  random: Random,
): { workload: string; parts: NemesisPart[] } | undefined {
  const { focus, others } = WEIGHTS.faults;
  if (seed % focus.every !== 0 || parts.length <= others.few) return undefined;
  const turn = Math.abs(seed) / focus.every;
  const lead = parts[rotateFamilies(turn, workloads.length, parts.length)];
  const main = parts.filter((part) => part !== lead && familyWeights(part.family).searchShare !== undefined);
  const more = random.shuffle(main).slice(0, random.pick(focus.others));
  return { workload: workloads[turn % workloads.length], parts: [lead, ...more] };
}

/** Each run on a real cluster stops at its first violation. */
function drawTurn({ fixed }: SearchSpace, turn: Turn, random: Random): Conditions {
  const { workload, nodes } = turn;
  const { faults, timeLimitMs } = scheduleTurn(turn, fixed.timeLimitMs, random.fork('turn'));
  return {
    workload,
    nodes,
    settings: parseSettings({}),
    faults: mergeFaults(faults),
    timeLimitMs,
    failFast: true,
  };
}

function drawApplication(
  space: SearchSpace,
  nodes: readonly NodeId[],
  seed: string,
  random: Random,
): Scenario {
  const { workloads, parts: usual, rareParts = [], real } = space;
  const isIncluded = (): boolean =>
    usual.length === 0 || random.chance(WEIGHTS.faults.rare.each / rareParts.length);
  const parts = [...usual, ...rareParts.filter(isIncluded)];
  const turns = listApplicationTurns([...usual, ...rareParts], real !== undefined);
  // The seed of a suite's entry may be any text.
  const number = /^\d{1,15}$/.test(seed) ? Number(seed) : fnv1a(seed);
  const turn =
    turns[(rotateFamilies(number, workloads.length, turns.length) + turns.length - 1) % turns.length];
  const limitMs = space.fixed.timeLimitMs;
  const { faults, timeLimitMs } = scheduleApplicationTurn(turn, { parts, nodes, limitMs }, random);
  const rate = space.rate ?? (turn.rate && Math.round(logBetween(random.fork('rate'), turn.rate)));
  const own = { ...space, fixed: { ...space.fixed, timeLimitMs }, rate, isTimely: true };
  const network = real === undefined && drawApplicationNetwork(random.fork('settings'));
  return {
    ...own.fixed,
    seed,
    workload: workloads[number % workloads.length],
    nodes,
    settings: parseSettings({ ...network, ...space.settings }),
    faults,
    failFast: true,
    ...drawClients(own, nodes, random.fork('clients'), WEIGHTS.clients.ofApplication),
    ...planStalls(faults, own),
  };
}

function drawApplicationNetwork(random: Random): Partial<SimSettings> {
  const { worse, applicationLatencyMs } = WEIGHTS.simulator;
  const { least, mean } = applicationLatencyMs;
  return random.chance(worse)
    ? { latencyMs: { exponential: { least, mean: logBetween(random, mean) } } }
    : {};
}

/**
 * The index of the family whose turn it is. Workloads and families both advance with the seed, so their pairs would
 * repeat after the least common multiple of their numbers. The families move on by one more then, so that any
 * `workloads * families` consecutive seeds have each pair. Rounds begin at 1, as `--seeds` does.
 */
function rotateFamilies(seed: number, workloads: number, families: number): number {
  const pairs = workloads * families;
  let period = families;
  while (period % workloads !== 0) period += families;
  return (seed + Math.floor(((seed - 1 + pairs) % pairs) / period)) % families;
}

function mergeFaults(faults: readonly ScheduledFault[]): ScheduledFault[] {
  return faults
    .toSorted((a, b) => a.start - b.start)
    .map((fault, id) => ({ ...fault, id, keepsLength: true }));
}

/** What the node program is told: its options, and its rare paths. */
function drawProgram(ranges: OptionRanges, random: Random): Pick<Scenario, 'options' | 'rarePaths'> {
  const own = random.fork('options');
  const options = drawOptions(ranges, own.pick(WEIGHTS.options), own);
  const rarePaths = random.pick(WEIGHTS.rarePaths);
  return { ...(Object.keys(options).length > 0 && { options }), ...(rarePaths > 0 && { rarePaths }) };
}

/** The stall threshold exceeds the longest fault, so a lone fault is never cut short. */
function planStalls(faults: readonly ScheduledFault[], { fixed }: SearchSpace): Partial<Scenario> {
  if (fixed.recoveryLimitMs === undefined) return {};
  const { tolerated, overtimes } = WEIGHTS.stalls;
  return {
    stallMs: stallThresholdMs({ ...fixed, intervalMs: findLongestFaultMs(faults) }),
    toleratedMs: tolerated * fixed.timeLimitMs,
    overtimes,
  };
}

function drawSize([first, ...others]: readonly number[], random: Random): number {
  return others.length === 0 || random.chance(1 - WEIGHTS.smallCluster.share) ? first : random.pick(others);
}

/** In some runs: one sequence of faults, repeated with different durations. */
function drawSequence(
  { parts, hasNoElections, fixed: { timeLimitMs: limitMs } }: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] | undefined {
  const sequences = parts.flatMap((part) =>
    part.kinds.flatMap((kind) => {
      const takesMs = part.family.takesMs?.[kind];
      return takesMs === undefined ? [] : [{ part: { ...part, kinds: [kind] }, takesMs }];
    }),
  );
  if (sequences.length === 0 || !random.chance(WEIGHTS.faults.sequence)) return undefined;
  const { part, takesMs } = random.pick(sequences);
  // A family that cannot be aimed at nodes picks its own victims: one leader after another.
  if (hasNoElections === true && part.family.aimed === undefined) return undefined;
  if (takesMs === Infinity) {
    const [first] = generateSchedule([part], nodes, random, { limitMs, intervalMs: limitMs / 10 });
    return [{ ...first, end: limitMs }];
  }
  // On average, a fault lasts half of its interval.
  return generateSchedule([part], nodes, random, { limitMs, intervalMs: 2 * takesMs });
}

/**
 * A target that needs timely messages takes a long silence for a crash. Its code for that runs only if one node stays
 * down for seconds while the others stay up, which hardly happens among other faults.
 */
function drawOutages(
  { parts, isTimely, fixed: { timeLimitMs: limitMs } }: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] | undefined {
  const { aims, intervalMs, share } = WEIGHTS.faults.outages;
  const part = parts.find(({ family, kinds }) => family.name === 'crash-point' && kinds.includes('any'));
  if (isTimely !== true || part === undefined || limitMs < intervalMs || !random.chance(share))
    return undefined;
  const kinds = aims.map((aim) => `any@${aim}`);
  return generateSchedule([{ ...part, kinds }], nodes, random, { limitMs, intervalMs });
}

function drawFamilies({ parts, rareParts = [] }: SearchSpace, random: Random): NemesisPart[] {
  const { included, others, rare } = WEIGHTS.faults;
  const isPicked = ({ family }: NemesisPart, share: number): boolean =>
    random.fork(family.name).chance(share);
  const unweighted = parts.filter(({ family }) => familyWeights(family).searchShare === undefined).length;
  // A few families that the user has named should not be rare.
  const share =
    unweighted <= others.few ? included : Math.min(included, random.pick(others.counts) / unweighted);
  return [
    ...parts.filter((part) => isPicked(part, Math.max(share, familyWeights(part.family).searchShare ?? 0))),
    ...rareParts.filter((part) => isPicked(part, Math.min(rare.each, rare.all / rareParts.length))),
  ];
}

/** Each family gets some of its kinds, and an interval of its own. */
function drawFaults(
  parts: readonly NemesisPart[],
  { fixed }: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] {
  const { included, covering, intervalMs: range } = WEIGHTS.faults;
  const faults = parts.flatMap((part) => {
    const { family } = part;
    const own = random.fork(`${family.name}/schedule`);
    const kinds = part.kinds.filter(() => own.chance(included));
    const chosen = { ...part, kinds: kinds.length === 0 ? [own.pick(part.kinds)] : kinds };
    const intervalMs = logBetween(own, { ...range, low: familyWeights(family).intervalMsMin ?? range.low });
    const drawn = generateSchedule([chosen], nodes, own, { limitMs: fixed.timeLimitMs, intervalMs });
    return allowsAnyPartition(part) && own.chance(covering) ? coverGoal(drawn, family, nodes, own) : drawn;
  });
  return mergeFaults(faults);
}

/** Whether this family accepts explicit partitions, and its kinds are not restricted. */
function allowsAnyPartition({ family, kinds }: NemesisPart): boolean {
  return (
    requiredAbilities(family, '').includes('cut') &&
    family.explicit !== undefined &&
    kinds.length === Object.keys(family.kinds).length
  );
}

/** Keeps the times of the faults, and replaces their partitions by ones that cover a goal. */
function coverGoal(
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

function drawSettings({ isTimely, fixed }: SearchSpace, random: Random): Partial<SimSettings> {
  const { worse, syncMs, loss, duplicates } = WEIGHTS.simulator;
  const network = random.fork('network');
  const disks = random.fork('disks');
  const worseDisks = disks.chance(worse)
    ? { syncMs: { exponential: { least: syncMs.least, mean: disks.between(...syncMs.mean) } } }
    : {};
  if (isTimely === true) return worseDisks;
  const late = drawLate(fixed.timeLimitMs, random.fork('late'));
  return {
    ...(network.chance(worse) && { latencyMs: drawLatency(network) }),
    ...(network.chance(worse) && { loss: logBetween(network, loss) }),
    ...(network.chance(worse) && { duplicates: logBetween(network, duplicates) }),
    ...worseDisks,
    ...(late.length > 0 && { late }),
  };
}

function drawLate(untilMs: number, random: Random): LateRule[] {
  const { late } = WEIGHTS;
  return Array.from({ length: random.pick(late.rules) }, () => {
    const copies = random.chance(late.copies);
    return {
      types: { share: random.pick(late.types), seed: random.int(1000) },
      chance: Number(logBetween(random, late.chance).toPrecision(2)),
      everyMs: Math.round(logBetween(random, copies ? late.everyMs.copies : late.everyMs.held)),
      mostMs: Math.round(logBetween(random, late.mostMs)),
      copies,
      untilMs,
    };
  });
}

/** Constant, widely spread, or mostly short with a long tail. */
function drawLatency(random: Random): Distribution {
  const { least, constant, uniform, exponential } = WEIGHTS.simulator.latencyMs;
  return random.pick<Distribution>([
    { constant: random.between(...constant) },
    { uniform: [least, random.between(...uniform)] },
    { exponential: { least, mean: random.between(...exponential) } },
  ]);
}
