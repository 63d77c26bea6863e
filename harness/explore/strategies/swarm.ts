/**
 * The swarm: the strategy for node programs and servers in the simulator. Every run leaves out many features, such as
 * families and kinds of faults, workloads or bad networks. A feature that is always there hides bugs that show only
 * without it, and two features together need room to show their bugs (Groce and others, "Swarm testing", ISSTA 2012).
 *
 * Some kinds of faults are sequences of several steps (`FaultFamily.takesMs`), which any other fault disturbs. A
 * fifth of the runs has one such sequence and nothing else. Alone, one run in two reproduces figure 8 of the Raft
 * paper; among all families, a hundred runs do not.
 *
 * Other runs go in steps (draw-steps.ts). Random faults rarely cause failovers in a row.
 *
 * The search is not steered. Scenarios near a run that showed new behaviour, rare `sometimes` or rare code fail no more
 * often than fresh ones, and a seed alone would not repeat them.
 */
import {
  parseSettings,
  type Distribution,
  type LateRule,
  type SimSettings,
} from '../../simulator/options.ts';
import { requiredAbilities, type FaultFamily } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import { type Random, logBetween } from '../../base/random.ts';
import { sparesWanted, type NemesisPart } from '../../run/faults/nemesis-spec.ts';
import { generateSchedule, listScheduledFamilies, type ScheduledFault } from '../../run/faults/schedule.ts';
import { LATEST_RULES } from '../../cluster/rules.ts';
import { drawStepFaults, drawStepSettings } from './draw-steps.ts';
import { planFirstAttacks } from './attacks.ts';
import { coveringFamily, GOALS, partitionText } from './covering.ts';
import { drawClients, drawFailoverClients } from './draw-clients.ts';
import type { Conditions, Load, SearchSpace, Strategy } from './strategy.ts';
import { drawSegments, forkSearch, listParts, mergeFaults, planStalls, rotateFamilies } from './strategy.ts';
import { nodeNames } from '../../run/cluster-nodes.ts';
import { drawOptions, type OptionRanges } from '../../run/target/search-options.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { WEIGHTS, familyWeights } from './weights.ts';

/** One run in this number has the attack on the leader that a pass needs. */
const ATTACK_EVERY = 32;

export function createSwarm(space: SearchSpace): Strategy {
  const draw = (seed: string): Scenario => {
    const scenario = withFailovers(drawScenario(space, seed), space, WEIGHTS.steps.shareOfProgram);
    return { ...scenario, ...planSpares(space, scenario) };
  };
  return { turns: ATTACK_EVERY, draw, hasFewRuns: false };
}

export function drawScenario(space: SearchSpace, seed: string): Scenario {
  const random = forkSearch(seed);
  const conditions = drawSimulated(space, Number(seed), random);
  return { ...space.fixed, seed, ...conditions, ...drawProgramLoad(space, conditions, random) };
}

/** An attack on the leader replaces the faults in the first run of each turn, and steps in this share of the others. */
function withFailovers(scenario: Scenario, space: SearchSpace, share: number): Scenario {
  const seed = Number(scenario.seed);
  const random = forkSearch(scenario.seed).fork('attacks');
  const isPicked = random.chance(share) && seed % WEIGHTS.faults.focus.every !== 0;
  if (seed % ATTACK_EVERY === 1) return withAttack(scenario, space, random);
  return isPicked && scenario.nodes.length > 1 ? withSteps(scenario, space, random) : scenario;
}

function withAttack(scenario: Scenario, space: SearchSpace, random: Random): Scenario {
  const { spares: _spares, nodes, ...rest } = scenario;
  const request = { parts: [], ...space.attacks, nodes };
  const { faults, endMs: timeLimitMs } = planFirstAttacks(request, space.fixed.timeLimitMs, random);
  if (faults.length === 0) return scenario;
  const short = { ...space, fixed: { ...space.fixed, timeLimitMs } };
  const clients = drawFailoverClients(short, nodes, random.fork('clients'));
  return { ...rest, nodes, timeLimitMs, faults, ...clients, ...planStalls(faults, short) };
}

function withSteps(scenario: Scenario, space: SearchSpace, random: Random): Scenario {
  // The loop itself heals a cluster that has stalled.
  const {
    spares: _spares,
    stallMs: _stall,
    toleratedMs: _tolerated,
    overtimes: _overtimes,
    ...rest
  } = scenario;
  const { nodes } = scenario;
  const { timeLimitMs } = space.fixed;
  const faults = drawStepFaults(space.parts, nodes, timeLimitMs, random.fork('faults'));
  if (faults.length === 0) return scenario;
  return {
    ...rest,
    ...drawFailoverClients(space, nodes, random.fork('clients')),
    timeLimitMs,
    faults,
    // A user who names a rate wants the workload's own operations.
    steps: drawStepSettings(space.rate !== undefined, random.fork('settings')),
    rules: LATEST_RULES,
  };
}

/** A server's messages are bytes, so none is late for its type. TCP splits and joins them instead. */
export function createServerSwarm(whole: SearchSpace, fixedNodes: readonly NodeId[] | undefined): Strategy {
  const draw = (seed: string): Scenario => {
    const random = forkSearch(seed);
    const space = random.fork('length').chance(WEIGHTS.faults.shortServer.share) ? shorten(whole) : whole;
    const conditions = drawSimulated(space, Number(seed), random, fixedNodes);
    const { late: _late, ...drawn } = conditions.settings;
    const segments = drawSegments(random, WEIGHTS.simulator.segments.ofServer);
    const faults =
      conditions.faults.length > 0 ? conditions.faults : drawOneFamily(space, conditions, random);
    const scenario = {
      ...space.fixed,
      seed,
      ...conditions,
      settings: parseSettings({ ...drawn, ...segments, ...space.settings }),
      faults,
      failFast: true,
      // The requests of its clients are lost only by faults.
      ...drawClients({ ...space, isTimely: true }, conditions.nodes, random.fork('clients')),
      ...planStalls(faults, space),
    };
    return withFailovers(scenario, whole, 1);
  };
  return { ...createSwarm(whole), draw, hasFewRuns: true };
}

/** Many short runs try more combinations of faults than a few long runs. */
function shorten(space: SearchSpace): SearchSpace {
  const timeLimitMs = Math.min(space.fixed.timeLimitMs, WEIGHTS.faults.shortServer.ms);
  return { ...space, fixed: { ...space.fixed, timeLimitMs }, intervalMsMax: timeLimitMs / 2 };
}

/** A server's run costs seconds, so few are spent without any fault. */
function drawOneFamily(space: SearchSpace, { nodes }: Conditions, search: Random): ScheduledFault[] {
  const random = search.fork('one family');
  if (space.parts.length === 0 || random.chance(WEIGHTS.faults.calmServer)) return [];
  return drawFaults([random.pick(space.parts)], space, nodes, random);
}

/** The rest of a run of node programs: its spare nodes, its clients, and what the program is told. */
export function drawProgramLoad(
  space: SearchSpace,
  { workload, nodes, faults }: Conditions,
  random: Random,
): Load {
  return {
    ...planSpares(space, { nodes, faults }),
    ...drawClients(space, nodes, random.fork('clients')),
    ...planStalls(faults, space),
    ...drawProgram(space.options?.[workload] ?? {}, random.fork('program')),
  };
}

function planSpares(
  space: SearchSpace,
  { nodes, faults }: Pick<Scenario, 'nodes' | 'faults'>,
): Pick<Scenario, 'spares'> {
  const families = listParts(space).map(({ family }) => family);
  const spares = sparesWanted(listScheduledFamilies(faults, families));
  return spares > 0 ? { spares: nodeNames(spares, nodes.length) } : {};
}

function drawSimulated(
  space: SearchSpace,
  seed: number,
  random: Random,
  nodes: readonly NodeId[] = nodeNames(drawSize(space.nodeCounts, random.fork('nodes'))),
): Conditions {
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

/** What the node program is told: its options, and its rare paths. */
function drawProgram(ranges: OptionRanges, random: Random): Pick<Scenario, 'options' | 'rarePaths'> {
  const own = random.fork('options');
  const options = drawOptions(ranges, own.pick(WEIGHTS.options), own);
  const rarePaths = random.pick(WEIGHTS.rarePaths);
  return { ...(Object.keys(options).length > 0 && { options }), ...(rarePaths > 0 && { rarePaths }) };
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
  { fixed, intervalMsMax }: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] {
  const { included, covering, intervalMs: range } = WEIGHTS.faults;
  const faults = parts.flatMap((part) => {
    const { family } = part;
    const own = random.fork(`${family.name}/schedule`);
    const kinds = part.kinds.filter(() => own.chance(included));
    const chosen = { ...part, kinds: kinds.length === 0 ? [own.pick(part.kinds)] : kinds };
    const low = familyWeights(family).intervalMsMin ?? range.low;
    const intervalMs = logBetween(own, { low, high: Math.max(low, intervalMsMax ?? range.high) });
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
