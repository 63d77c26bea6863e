/**
 * Gives some runs of the swarm strategy (swarm.ts) faults that force a *failover*, in which another node takes over
 * from the leader. Random faults rarely cause one. So for some seeds, the random schedule of the run and its clients
 * are replaced:
 *
 * - by an *attack*, which takes the leader away until another node has taken over (attacks.ts), or
 * - by *steps*, each of which is a fault, a wait until some node serves, and a few operations (draw-steps.ts).
 *
 * The run keeps its workload, its nodes and the simulator's settings.
 */
import type { Random } from '../../base/random.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { planFirstAttacks } from './attacks.ts';
import { drawFailoverClients } from './draw-clients.ts';
import { isFocusSeed } from './draw-faults.ts';
import { drawStepFaults, drawStepSettings } from './draw-steps.ts';
import { createSearchRandom, planStalls, withTimeLimit } from './scenario-helpers.ts';
import type { SearchSpace } from './strategy.ts';

/** One run in this many attacks the leader, beginning with seed 1. A search needs one such run to pass. */
export const ATTACK_EVERY_RUNS = 32;

/**
 * Replaces the scenario's schedule by an attack if the seed is due for one, or else by steps with this chance. A seed
 * that is reserved for one pair of workload and fault type (`isFocusSeed`) keeps its schedule.
 */
export function withFailovers(scenario: Scenario, space: SearchSpace, stepsChance: number): Scenario {
  const seed = Number(scenario.seed);
  const random = createSearchRandom(scenario.seed).fork('attacks');
  const wantsSteps = random.chance(stepsChance) && !isFocusSeed(seed);
  if (seed % ATTACK_EVERY_RUNS === 1) return withAttack(scenario, space, random);
  return wantsSteps && scenario.nodes.length > 1 ? withSteps(scenario, space, random) : scenario;
}

/** Returns the scenario unchanged if the search cannot attack the leader. */
function withAttack(scenario: Scenario, space: SearchSpace, random: Random): Scenario {
  if (space.attacks === undefined) return scenario;
  // The spare nodes were for the faults that are being replaced.
  const { spares: _spares, nodes, ...keptFields } = scenario;
  const request = { ...space.attacks, nodes };
  const { faults, endMs: timeLimitMs } = planFirstAttacks(request, space.fixed.timeLimitMs, random);
  if (faults.length === 0) return scenario;
  const attackSpace = withTimeLimit(space, timeLimitMs);
  const clients = drawFailoverClients(attackSpace, nodes, random.fork('clients'));
  return { ...keptFields, nodes, timeLimitMs, faults, ...clients, ...planStalls(faults, attackSpace) };
}

/** Returns the scenario unchanged if the search has no fault that a step could use. */
function withSteps(scenario: Scenario, space: SearchSpace, random: Random): Scenario {
  // The fields about stalls are dropped, because the loop that takes the steps heals a stalled cluster by itself.
  const { spares: _spares, stallMs: _stallMs, toleratedMs: _toleratedMs, ...keptFields } = scenario;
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
  };
}
