/**
 * The search strategy for servers in a guest. Most of its runs are those of the swarm (swarm.ts). But it has as few
 * runs as a search on real clusters, and would seldom come to a crash of the smallest cluster or to a long fault by
 * chance. So these runs of the round (plan-round.ts) take the places of the first focus runs.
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
  const focusTurns = Array.from({ length: swarm.cycleLength }, (_, turn) => turn).filter(isFocusSeed);
  // The seeds of a search begin at turn 1, so turn 0 is the last.
  const recipesByTurn = new Map(focusTurns.slice(1).map((turn, index) => [turn, recipes.at(index)]));
  return {
    ...swarm,
    draw(seed) {
      const recipe = recipesByTurn.get(countSeed(seed) % swarm.cycleLength);
      if (recipe === undefined) return swarm.draw(seed);
      const { workload, fewerNodes: nodes = space.nodes } = recipe;
      const random = createSearchRandom(seed);
      const run = { ...drawStretches(space, recipe, nodes, random), clients: WEIGHTS.clients.failover };
      return buildGuestScenario(space, { ...run, seed, workload, nodes }, random);
    },
  };
}
