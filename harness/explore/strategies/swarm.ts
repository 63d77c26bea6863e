/**
 * The swarm is the search strategy for node programs and servers in the simulator: it turns a seed into a scenario,
 * which describes one run. Every run leaves out many features, such as fault types or a bad network. A feature that is
 * always there hides the bugs that show only without it (Groce and others, "Swarm testing", ISSTA 2012).
 *
 * Each seed first gets a run whose faults follow a schedule (draw-faults.ts). Random faults rarely cause failovers, so
 * some seeds then have their faults replaced:
 * - by an *attack*, which takes the leader away until another node has taken over (attacks.ts), or
 * - by *steps*, each of which is a fault, a wait until some node serves, and a few operations (draw-steps.ts).
 *
 * Earlier runs do not guide later runs. Scenarios near a run that showed new behaviour or reached rare code fail no
 * more often than fresh scenarios, and a seed alone would not repeat them.
 */
import type { Random } from '../../base/random.ts';
import { LATEST_RULES } from '../../cluster/rules.ts';
import type { NodeId } from '../../node/program.ts';
import { nodeNames } from '../../run/cluster-nodes.ts';
import { countSpareNodes } from '../../run/faults/nemesis-spec.ts';
import { type ScheduledFault, listScheduledFamilies } from '../../run/faults/schedule.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type OptionRanges, drawOptions } from '../../run/target/search-options.ts';
import { parseSettings } from '../../simulator/options.ts';
import { planFirstAttacks } from './attacks.ts';
import { drawClients, drawFailoverClients } from './draw-clients.ts';
import {
  drawFamilies,
  drawFocus,
  drawOutages,
  drawSchedule,
  drawSequence,
  isFocusSeed,
} from './draw-faults.ts';
import { drawClusterSettings, drawTcpSegments } from './draw-settings.ts';
import { drawStepFaults, drawStepSettings } from './draw-steps.ts';
import { createSearchRandom, planStalls, withTimeLimit } from './scenario-helpers.ts';
import { type Conditions, type Load, type SearchSpace, type Strategy, listParts } from './strategy.ts';
import { WEIGHTS } from './weights.ts';

/** One run in this many attacks the leader, beginning with seed 1. A search needs one such run to pass. */
const ATTACK_EVERY_RUNS = 32;
/** A server goes in steps whenever the seed is not reserved for an attack or a focus run (draw-faults.ts). */
const SERVER_STEPS_CHANCE = 1;

/** The swarm for node programs. */
export function createSwarm(space: SearchSpace): Strategy {
  const draw = (seed: string): Scenario => {
    const scenario = withFailovers(drawScenario(space, seed), space, WEIGHTS.steps.programChance);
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

/** The fields of a node program's run that follow from its conditions: spare nodes, clients, stalls and options. */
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
    // `isTimely` keeps the habits of clients from losing requests. Only faults lose them.
    ...drawClients({ ...space, isTimely: true }, conditions.nodes, random.fork('clients')),
    ...planStalls(faults, space),
  };
}

/** Many short runs try more combinations of faults than a few long runs. A short run still spans two intervals. */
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
  const focus = drawFocus(space, seed, random.fork('focus'));
  // These schedules must run undisturbed: they get no other faults, and the default network and disks.
  const soloFaults = focus
    ? undefined
    : (drawSequence(space, nodes, random.fork('story')) ?? drawOutages(space, nodes, random.fork('outages')));
  const settings = soloFaults === undefined ? drawClusterSettings(space, random.fork('settings')) : {};
  const drawMixedFaults = (faultRandom: Random): ScheduledFault[] =>
    drawSchedule(focus?.parts ?? drawFamilies(space, faultRandom), space, nodes, faultRandom);
  return {
    workload: focus?.workload ?? random.fork('workload').pick(space.workloads),
    nodes,
    settings: parseSettings({ ...settings, ...space.settings }),
    faults: soloFaults ?? drawMixedFaults(random.fork('faults')),
    probesAside: true,
  };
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

/** Replaces the scenario's schedule by an attack if the seed is due for one, or else by steps with this chance. */
function withFailovers(scenario: Scenario, space: SearchSpace, stepsChance: number): Scenario {
  const seed = Number(scenario.seed);
  const random = createSearchRandom(scenario.seed).fork('attacks');
  const wantsSteps = random.chance(stepsChance) && !isFocusSeed(seed);
  if (seed % ATTACK_EVERY_RUNS === 1) return withAttack(scenario, space, random);
  return wantsSteps && scenario.nodes.length > 1 ? withSteps(scenario, space, random) : scenario;
}

/** Returns the scenario unchanged if the search cannot attack the leader. */
function withAttack(scenario: Scenario, space: SearchSpace, random: Random): Scenario {
  const { spares: _spares, nodes, ...keptFields } = scenario;
  const request = { parts: [], ...space.attacks, nodes };
  const { faults, endMs: timeLimitMs } = planFirstAttacks(request, space.fixed.timeLimitMs, random);
  if (faults.length === 0) return scenario;
  const attackSpace = withTimeLimit(space, timeLimitMs);
  const clients = drawFailoverClients(attackSpace, nodes, random.fork('clients'));
  return { ...keptFields, nodes, timeLimitMs, faults, ...clients, ...planStalls(faults, attackSpace) };
}

/** Returns the scenario unchanged if the search has no fault that a step could use. */
function withSteps(scenario: Scenario, space: SearchSpace, random: Random): Scenario {
  // The fields about stalls are dropped, because the loop that takes the steps heals a stalled cluster by itself.
  const {
    spares: _spares,
    stallMs: _stallMs,
    toleratedMs: _toleratedMs,
    overtimes: _overtimes,
    ...keptFields
  } = scenario;
  const { nodes } = scenario;
  const { timeLimitMs } = space.fixed;
  const faults = drawStepFaults(space.parts, nodes, timeLimitMs, random.fork('faults'));
  if (faults.length === 0) return scenario;
  return {
    ...keptFields,
    ...drawFailoverClients(space, nodes, random.fork('clients')),
    timeLimitMs,
    faults,
    // A user who names a rate wants the workload's own operations, and not the few that the steps would choose.
    steps: drawStepSettings({ isSteady: space.rate !== undefined }, random.fork('settings')),
    rules: LATEST_RULES,
  };
}
