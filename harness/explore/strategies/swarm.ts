/**
 * The search strategy for node programs and servers in the simulator. Every run leaves out many features, such as fault
 * types or a bad network. A feature that is always there hides the bugs that show only without it (Groce and others,
 * "Swarm testing", ISSTA 2012).
 *
 * A run has a random schedule of faults. But such faults rarely make another node take over from the leader, so other
 * runs attack the leader, or go in steps.
 *
 * Earlier runs do not guide later runs. Scenarios near a run that showed new behaviour or reached rare code fail no
 * more often than fresh scenarios, and a seed alone would not repeat them.
 */
import type { Random } from '../../base/random.ts';
import { countSeed } from '../../base/seeds.ts';
import type { NodeId } from '../../node/program.ts';
import { nodeNames } from '../../run/cluster-nodes.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import { planFirstAttacks } from './attacks.ts';
import { type DrawnRun, type PlacedRun, buildScenario, createSearchRandom } from './build-scenario.ts';
import { drawFamilies, drawFocus, drawSchedule, drawSoloSchedule, isFocusSeed } from './draw-faults.ts';
import { drawClusterSettings, drawGuestSettings, drawTcpSegments } from './draw-settings.ts';
import { drawSimulatedSteps } from '../../steps/search/draw-steps.ts';
import { GUEST_WEIGHTS, type Theme } from './guest-weights.ts';
import { type SearchSpace, type Strategy, pickPartnerIndex } from './strategy.ts';
import { WEIGHTS } from './weights.ts';

/** One run in this many attacks the leader, beginning with seed 1. A search needs one such run to pass. */
const ATTACK_EVERY_RUNS = 32;

export function createSwarm(space: SearchSpace, fixedNodes?: readonly NodeId[]): Strategy {
  const draw = (seed: string): Scenario => drawScenario(space, seed, { fixedNodes, forcesFailovers: true });
  return { cycleLength: ATTACK_EVERY_RUNS, draw, hasFewRuns: space.isExternal === true };
}

export function drawScenario(
  space: SearchSpace,
  seed: string,
  options: { fixedNodes?: readonly NodeId[] | undefined; forcesFailovers?: boolean } = {},
): Scenario {
  const random = createSearchRandom(seed);
  const nodes = options.fixedNodes ?? nodeNames(drawNodeCount(space.nodeCounts, random));
  const runNumber = countSeed(seed);
  const focus = drawFocus(space, runNumber, random);
  const workload = focus?.workload ?? drawWorkload(space, runNumber, random);
  const failovers = options.forcesFailovers ? drawFailoverRun(space, runNumber, nodes, random) : undefined;
  const run = {
    seed,
    workload,
    nodes,
    ...(failovers ?? drawScheduledRun(space, nodes, focus?.parts, random)),
  };
  if (!space.isExternal) return buildScenario(space, run, random);
  if (space.isOpaque) return buildGuestScenario(space, run, random);
  const settings = { ...run.settings, ...drawTcpSegments(random, WEIGHTS.simulator.segments.serverChance) };
  return buildScenario(space, { ...run, settings, failFast: true }, random);
}

export function buildGuestScenario(space: SearchSpace, run: PlacedRun, random: Random): Scenario {
  const clients = { ...run.clients, rate: GUEST_WEIGHTS.rate };
  const settings = drawGuestSettings(space, findTheme(countSeed(run.seed)), random);
  return buildScenario(space, { ...run, settings, clients, failFast: true }, random);
}

const findTheme = (seed: number): Theme => GUEST_WEIGHTS.themes[seed % GUEST_WEIGHTS.themes.length];

/** With several workloads, the runs are shorter, so that the search has time for each workload. */
function findGuestSteps({ workloads }: SearchSpace, seed: number): Theme {
  const theme = findTheme(seed);
  return { ...theme, stepShare: Math.max(GUEST_WEIGHTS.stepShareMin, theme.stepShare / workloads.length) };
}

/** A guest has so few runs that chance could miss a workload. So its workloads take turns, and each gets each theme. */
function drawWorkload({ workloads, isOpaque }: SearchSpace, seed: number, random: Random): string {
  if (!isOpaque) return random.pick(workloads);
  const { everyRuns } = WEIGHTS.faults.focus;
  const withoutFocusRuns = seed - Math.floor(seed / everyRuns);
  return workloads[pickPartnerIndex(withoutFocusRuns, everyRuns - 1, workloads.length)];
}

function drawNodeCount([defaultCount, ...smallerCounts]: readonly number[], random: Random): number {
  const usesDefault = smallerCounts.length === 0 || random.chance(1 - WEIGHTS.smallCluster.chance);
  return usesDefault ? defaultCount : random.pick(smallerCounts);
}

function drawFailoverRun(
  space: SearchSpace,
  seed: number,
  nodes: readonly NodeId[],
  random: Random,
): DrawnRun | undefined {
  const { timeLimitMs } = space.fixed;
  const settings = random.chance(WEIGHTS.steps.defaultSettingsChance)
    ? {}
    : drawClusterSettings(space, random);
  const shared = { settings, clients: WEIGHTS.clients.failover };
  if (seed % ATTACK_EVERY_RUNS === 1) {
    const attacks = space.attacks && planFirstAttacks({ ...space.attacks, nodes }, timeLimitMs, random);
    return attacks && { ...shared, faults: attacks.faults, timeLimitMs: attacks.endMs };
  }
  const wantsSteps = space.isExternal || random.chance(WEIGHTS.steps.programChance);
  if (!wantsSteps || isFocusSeed(seed) || nodes.length === 1) return undefined;
  const weights = space.isOpaque ? findGuestSteps(space, seed) : WEIGHTS.steps;
  const steps = drawSimulatedSteps(space, nodes, random, weights);
  return steps && { ...shared, ...steps, timeLimitMs };
}

function drawScheduledRun(
  searchSpace: SearchSpace,
  nodes: readonly NodeId[],
  focusParts: readonly NemesisPart[] | undefined,
  random: Random,
): DrawnRun {
  const { fixed, isExternal } = searchSpace;
  const { shortServerRun, faultlessServerChance } = WEIGHTS.faults;
  // A server's run costs seconds. Many short runs try more combinations of faults than a few long runs.
  const isShort = isExternal && (random.chance(shortServerRun.chance) || searchSpace.isOpaque === true);
  const timeLimitMs = Math.min(fixed.timeLimitMs, isShort ? shortServerRun.timeLimitMs : Infinity);
  const space = { ...searchSpace, fixed: { ...fixed, timeLimitMs } };
  // Nothing else disturbs a solo fault, not even a bad network.
  const solo = focusParts ? undefined : drawSoloSchedule(space, nodes, random);
  const settings = solo === undefined ? drawClusterSettings(space, random) : {};
  let faults = solo ?? drawSchedule(focusParts ?? drawFamilies(space, random), space, nodes, random);
  // If chance has left a server without faults, it usually gets one fault type after all.
  const lacksFaults = isExternal && faults.length === 0 && space.parts.length > 0;
  if (lacksFaults && !random.chance(faultlessServerChance))
    faults = drawSchedule([random.pick(space.parts)], space, nodes, random.fork('one family'));
  return { faults, timeLimitMs, settings, clients: WEIGHTS.clients.standard };
}
