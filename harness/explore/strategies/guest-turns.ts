/**
 * The search strategy for servers in a guest. Most of its runs are those of the swarm. But a guest has so few runs that
 * chance would seldom give it a crash of the smallest cluster, or a long fault. So these two sorts of run from the
 * round (plan-round.ts) replace the first focus runs.
 */
import { interleave } from '../../base/collections.ts';
import { countSeed } from '../../base/seeds.ts';
import { createSearchRandom } from './build-scenario.ts';
import { isFocusSeed } from './draw-faults.ts';
import { type RoundSpace, planRound } from './plan-round.ts';
import { drawStretches } from './rounds.ts';
import type { Strategy } from './strategy.ts';
import { buildGuestScenario, createSwarm } from './swarm.ts';
import { WEIGHTS } from './weights.ts';

export function createGuestTurns(space: RoundSpace): Strategy {
  const swarm = createSwarm(space);
  const round = planRound(space);
  const smallCrashes = round.filter(({ fewerNodes }) => fewerNodes !== undefined);
  const longFaults = round.filter(
    ({ fewerNodes, stretches }) => fewerNodes === undefined && stretches.some(({ isLong }) => isLong),
  );
  // Each workload has both kinds of run. The kinds alternate, because a search may have only two focus runs.
  const recipes = interleave([smallCrashes, longFaults]);
  const focusSeeds = Array.from({ length: swarm.cycleLength }, (_, seed) => seed).filter(isFocusSeed);
  // A search begins at seed 1, so position 0 is the end of the cycle, and stays a focus run.
  const recipesByPosition = new Map(focusSeeds.slice(1).map((seed, index) => [seed, recipes.at(index)]));
  return {
    ...swarm,
    draw(seed) {
      const recipe = recipesByPosition.get(countSeed(seed) % swarm.cycleLength);
      if (recipe === undefined) return swarm.draw(seed);
      const { workload, fewerNodes: nodes = space.nodes } = recipe;
      const random = createSearchRandom(seed);
      const run = { ...drawStretches(space, recipe, nodes, random), clients: WEIGHTS.clients.failover };
      return buildGuestScenario(space, { ...run, seed, workload, nodes }, random);
    },
  };
}
