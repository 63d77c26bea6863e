/**
 * The swarm is the search strategy for node programs and servers in the simulator: it turns a seed into a scenario,
 * which describes one run. Every run leaves out many features, such as fault types or a bad network. A feature that is
 * always there hides the bugs that show only without it (Groce and others, "Swarm testing", ISSTA 2012).
 *
 * Each seed first gets a run whose faults follow a schedule (draw-faults.ts). Random faults rarely make another node
 * take over from the leader, so failovers.ts then replaces the faults of some seeds by faults that do.
 *
 * Earlier runs do not guide later runs. Scenarios near a run that showed new behaviour or reached rare code fail no
 * more often than fresh scenarios, and a seed alone would not repeat them.
 */
import type { Random } from '../../base/random.ts';
import type { NodeId } from '../../node/program.ts';
import { nodeNames } from '../../run/cluster-nodes.ts';
import { type NemesisPart, countSpareNodes } from '../../run/script/nemesis-spec.ts';
import { type ScheduledFault, listScheduledFamilies } from '../../run/script/schedule.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type OptionRanges, drawOptions } from '../../run/target/search-options.ts';
import { type SimSettings, parseSettings } from '../../simulator/options.ts';
import { drawClients } from './draw-clients.ts';
import { drawFamilies, drawFocus, drawOutages, drawSchedule, drawSequence } from './draw-faults.ts';
import { withReliableRequests } from './draw-habits.ts';
import { drawClusterSettings, drawTcpSegments } from './draw-settings.ts';
import { ATTACK_EVERY_RUNS, withFailovers } from './failovers.ts';
import { createSearchRandom, planStalls, withTimeLimit } from './scenario-helpers.ts';
import { type Conditions, type Load, type SearchSpace, type Strategy, listParts } from './strategy.ts';
import { WEIGHTS } from './weights.ts';

/** A server's run goes in steps (failovers.ts) whenever its seed is not reserved for another sort of run. */
const SERVER_STEPS_CHANCE = 1;

/** What goes wrong in a run: its scheduled faults, and how the simulated network and disks differ from the defaults. */
interface Disturbances {
  readonly faults: ScheduledFault[];
  readonly settings: Partial<SimSettings>;
}

/** The swarm for node programs. */
export function createSwarm(space: SearchSpace): Strategy {
  const draw = (seed: string): Scenario => {
    const scenario = withFailovers(drawScenario(space, seed), space, WEIGHTS.steps.programChance);
    // Steps may need other spare nodes than the faults that they have replaced.
    return { ...scenario, ...planSpares(space, scenario) };
  };
  return { cycleLength: ATTACK_EVERY_RUNS, draw, hasFewRuns: false };
}

/** A run of node programs whose faults follow a schedule. */
export function drawScenario(space: SearchSpace, seed: string): Scenario {
  const random = createSearchRandom(seed);
  const conditions = drawConditions(space, Number(seed), random);
  return { ...space.fixed, seed, ...conditions, ...drawProgramLoad(space, conditions, random) };
}

/** The spare nodes, clients and options that suit a node program's run. Runs on real clusters use this too. */
export function drawProgramLoad(
  space: SearchSpace,
  { workload, nodes, faults }: Conditions,
  random: Random,
): Load {
  return {
    ...planSpares(space, { nodes, faults }),
    ...drawClients(space, nodes, random.fork('clients')),
    ...planStalls(faults, space),
    ...drawProgramOptions(space.options?.[workload] ?? {}, random.fork('program')),
  };
}

/**
 * The swarm for servers.
 *
 * @param fixedNodes the nodes that the system prescribes, or undefined if the search may pick the size of the cluster
 */
export function createServerSwarm(space: SearchSpace, fixedNodes: readonly NodeId[] | undefined): Strategy {
  const draw = (seed: string): Scenario =>
    withFailovers(drawServerScenario(space, seed, fixedNodes), space, SERVER_STEPS_CHANCE);
  return { cycleLength: ATTACK_EVERY_RUNS, draw, hasFewRuns: true };
}

/** A run of a server whose faults follow a schedule. */
function drawServerScenario(
  searchSpace: SearchSpace,
  seed: string,
  fixedNodes: readonly NodeId[] | undefined,
): Scenario {
  const random = createSearchRandom(seed);
  const isShort = random.fork('length').chance(WEIGHTS.faults.shortServerRun.chance);
  const space = isShort ? shortenRuns(searchSpace) : searchSpace;
  const conditions = drawConditions(space, Number(seed), random, fixedNodes);
  // A server's messages are plain bytes, so no rule can delay them by type. TCP splits and joins them instead.
  const { late: _late, ...settings } = conditions.settings;
  const segments = drawTcpSegments(random, WEIGHTS.simulator.segments.serverChance);
  const faults =
    conditions.faults.length > 0 ? conditions.faults : drawFallbackFaults(space, conditions, random);
  return {
    ...space.fixed,
    seed,
    ...conditions,
    settings: parseSettings({ ...settings, ...segments, ...space.settings }),
    faults,
    failFast: true,
    ...drawClients(withReliableRequests(space), conditions.nodes, random.fork('clients')),
    ...planStalls(faults, space),
  };
}

/** Many short runs try more combinations of faults than a few long runs. Its faults come faster, to fit into it. */
function shortenRuns(space: SearchSpace): SearchSpace {
  const timeLimitMs = Math.min(space.fixed.timeLimitMs, WEIGHTS.faults.shortServerRun.timeLimitMs);
  return { ...withTimeLimit(space, timeLimitMs), intervalMsMax: timeLimitMs / 2 };
}

/** A server's run costs seconds. So if chance has left it without faults, it usually gets one fault type after all. */
function drawFallbackFaults(
  space: SearchSpace,
  { nodes }: Conditions,
  searchRandom: Random,
): ScheduledFault[] {
  const random = searchRandom.fork('one family');
  if (space.parts.length === 0 || random.chance(WEIGHTS.faults.faultlessServerChance)) return [];
  return drawSchedule([random.pick(space.parts)], space, nodes, random);
}

/** Picks the workload, the nodes, the simulator's settings and the fault schedule. */
function drawConditions(
  space: SearchSpace,
  seed: number,
  random: Random,
  fixedNodes?: readonly NodeId[],
): Conditions {
  const nodes = fixedNodes ?? nodeNames(drawNodeCount(space.nodeCounts, random.fork('nodes')));
  // For some seeds, a *focus* prescribes the workload and the fault types.
  const focus = drawFocus(space, seed, random.fork('focus'));
  const { faults, settings } =
    focus === undefined
      ? (drawSoloFault(space, nodes, random) ?? drawMixedFaults(space, nodes, random))
      : drawMixedFaults(space, nodes, random, focus.parts);
  return {
    workload: focus?.workload ?? random.fork('workload').pick(space.workloads),
    nodes,
    settings: parseSettings({ ...settings, ...space.settings }),
    faults,
  };
}

/** One kind of fault that nothing else disturbs, not even a bad network. Undefined for most runs. */
function drawSoloFault(
  space: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
): Disturbances | undefined {
  const faults =
    drawSequence(space, nodes, random.fork('story')) ?? drawOutages(space, nodes, random.fork('outages'));
  return faults === undefined ? undefined : { faults, settings: {} };
}

/** Faults of the given types, or else of a random subset of the search's types, with a random network and disks. */
function drawMixedFaults(
  space: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
  givenParts?: readonly NemesisPart[],
): Disturbances {
  const settings = drawClusterSettings(space, random.fork('settings'));
  const faultRandom = random.fork('faults');
  const parts = givenParts ?? drawFamilies(space, faultRandom);
  return { faults: drawSchedule(parts, space, nodes, faultRandom), settings };
}

function drawNodeCount([defaultCount, ...smallerCounts]: readonly number[], random: Random): number {
  const usesDefault = smallerCounts.length === 0 || random.chance(1 - WEIGHTS.smallCluster.chance);
  return usesDefault ? defaultCount : random.pick(smallerCounts);
}

/** Picks values for the target's own options, and the share of the program's calls of `rarely` that are enabled. */
function drawProgramOptions(ranges: OptionRanges, random: Random): Pick<Scenario, 'options' | 'rarePaths'> {
  const optionRandom = random.fork('options');
  const options = drawOptions(ranges, optionRandom.pick(WEIGHTS.optionShares), optionRandom);
  const rarePaths = random.pick(WEIGHTS.rarePathShares);
  return { ...(Object.keys(options).length > 0 && { options }), ...(rarePaths > 0 && { rarePaths }) };
}

/** The spare nodes that the faults need, for example to add a member to the cluster. */
function planSpares(
  space: SearchSpace,
  { nodes, faults }: Pick<Scenario, 'nodes' | 'faults'>,
): Pick<Scenario, 'spares'> {
  const families = listParts(space).map(({ family }) => family);
  const spareCount = countSpareNodes(listScheduledFamilies(faults, families));
  return spareCount > 0 ? { spares: nodeNames(spareCount, nodes.length) } : {};
}
