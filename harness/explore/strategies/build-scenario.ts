/** Completes a scenario from the faults and the sort of clients that a strategy has picked. */
import { type Random, createRandom } from '../../base/random.ts';
import { stallThresholdMs } from '../../history/service/stalls.ts';
import { nodeNames } from '../../run/cluster-nodes.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { countSpareNodes } from '../../run/script/nemesis-spec.ts';
import { findLongestFaultMs, listScheduledFamilies } from '../../run/script/schedule.ts';
import { drawOptions } from '../../run/target/search-options.ts';
import { type SimSettings, parseSettings } from '../../simulator/options.ts';
import { drawClients } from './draw-clients.ts';
import { type SearchSpace, listParts } from './strategy.ts';
import { type ClientWeights, WEIGHTS } from './weights.ts';

export interface DrawnRun extends Pick<Scenario, 'faults' | 'timeLimitMs' | 'steps' | 'startTrouble'> {
  readonly settings?: Partial<SimSettings>;
  readonly clients: ClientWeights;
}

export type PlacedRun = DrawnRun & Pick<Scenario, 'seed' | 'workload' | 'nodes' | 'failFast'>;

/** The random numbers for picking a scenario. They are independent of the numbers that the run itself uses. */
export function createSearchRandom(seed: string): Random {
  return createRandom(seed).fork('explore');
}

export function buildScenario(
  space: SearchSpace,
  { clients, settings, ...run }: PlacedRun,
  random: Random,
): Scenario {
  const scenario = {
    ...space.fixed,
    ...run,
    settings: parseSettings({ ...settings, ...space.settings }),
    ...drawClients(space, run, clients, random.fork('clients')),
  };
  return {
    ...scenario,
    ...planStalls(scenario),
    ...(!space.isExternal && drawProgramFields(space, scenario, random.fork('program'))),
  };
}

/**
 * A *stall* is a time in which no operation succeeds. After `stallMs`, the run heals its faults and waits for the
 * system. That threshold exceeds the longest fault, so that a single fault is never healed early. Steps heal a stalled
 * cluster by themselves.
 */
function planStalls(scenario: Scenario): Pick<Scenario, 'stallMs' | 'toleratedMs'> {
  if (scenario.recoveryLimitMs === undefined || scenario.steps !== undefined) return {};
  return {
    stallMs: stallThresholdMs({ ...scenario, intervalMs: findLongestFaultMs(scenario.faults) }),
    toleratedMs: WEIGHTS.toleratedStallShare * scenario.timeLimitMs,
  };
}

function drawProgramFields(
  space: SearchSpace,
  { workload, nodes, faults }: Scenario,
  random: Random,
): Pick<Scenario, 'spares' | 'options' | 'rarePaths'> {
  const families = listParts(space).map(({ family }) => family);
  const spareCount = countSpareNodes(listScheduledFamilies(faults, families));
  const options = drawOptions(space.options?.[workload] ?? {}, random.pick(WEIGHTS.optionShares), random);
  const rarePaths = random.pick(WEIGHTS.rarePathShares);
  return {
    ...(spareCount > 0 && { spares: nodeNames(spareCount, nodes.length) }),
    ...(Object.keys(options).length > 0 && { options }),
    ...(rarePaths > 0 && { rarePaths }),
  };
}
