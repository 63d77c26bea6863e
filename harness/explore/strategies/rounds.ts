/**
 * The search strategy for node programs and servers on real clusters: it turns a seed into a scenario, which describes
 * one run. Five minutes hold about a dozen runs, which is too few to leave much to chance. So the runs follow a
 * *round*: a fixed list in which every workload meets every fault type (plan-round.ts). Seed 1 is the first run of the
 * round, and the round repeats after its last run. The seed also picks the details, such as times and nodes.
 *
 * A run either goes in *steps*, each of which is a fault, a wait for service and some operations (draw-real-steps.ts),
 * or its faults follow a schedule (schedule-stretches.ts).
 */
import assert from 'node:assert';
import { defined } from '../../base/json.ts';
import type { Random } from '../../base/random.ts';
import { LATEST_RULES } from '../../cluster/rules.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { parseSettings } from '../../simulator/options.ts';
import { drawServerClients, planRealStepClients } from './draw-clients.ts';
import { drawRealSteps } from './draw-real-steps.ts';
import { type PlannedRun, type RoundRequest, planRound } from './plan-round.ts';
import { createSearchRandom, mergeFaults, planStalls, withTimeLimit } from './scenario-helpers.ts';
import { scheduleStretches } from './schedule-stretches.ts';
import type { Conditions, Load, SearchSpace, Strategy } from './strategy.ts';
import { WEIGHTS } from './weights.ts';

/** Picks the clients of a run whose faults are known, and whatever else differs between node programs and servers. */
type DrawLoad = (space: SearchSpace, run: Conditions & PlannedRun, random: Random) => Load;

export function createRounds(space: SearchSpace, request: RoundRequest, drawLoad: DrawLoad): Strategy {
  const round = planRound(request);
  return {
    cycleLength: round.length,
    hasFewRuns: true,
    needsWholeRuns: true,
    listPlanned: (workload) =>
      round.flatMap((run) => (run.workload === workload ? run.stretches.map(({ part }) => part) : [])),
    draw(seed) {
      const run = round.at((Number(seed) - 1) % round.length);
      assert(run !== undefined, 'a round has a run for each workload');
      return drawRun(space, run, seed, drawLoad);
    },
  };
}

/** The load of a server. `isTimely` keeps the habits of clients from losing requests, so only faults lose them. */
export const drawServerLoad: DrawLoad = (space, run, random) => ({
  ...drawServerClients({ ...space, isTimely: true }, run, random.fork('clients')),
  ...planStalls(run.faults, space),
});

function drawRun(space: SearchSpace, run: PlannedRun, seed: string, drawLoad: DrawLoad): Scenario {
  const random = createSearchRandom(seed);
  const { workload, nodes, inSteps } = run;
  const base = { ...space.fixed, seed, workload, nodes, settings: parseSettings({}), failFast: true };
  const searchLimitMs = space.fixed.timeLimitMs;

  if (inSteps === undefined) {
    const { faults, timeLimitMs } = scheduleStretches(run, searchLimitMs, random.fork('turn'));
    const scheduled = { ...base, timeLimitMs, faults: mergeFaults(faults), awaitsInjections: true };
    const load = drawLoad(withTimeLimit(space, timeLimitMs), { ...run, ...scheduled }, random);
    return { ...scheduled, ...load };
  }

  const isLong = inSteps.deck === 'long' && space.allowsLongRuns === true;
  const timeLimitMs = isLong ? WEIGHTS.realSteps.longFactor * searchLimitMs : searchLimitMs;
  // A user who names a rate wants the workload's own operations, and not those that the steps would choose.
  const isSteady = space.rate !== undefined;
  const steps = drawRealSteps(inSteps, { nodes, limitMs: timeLimitMs, isSteady }, random.fork('steps'));
  const stepped = { ...base, ...steps, timeLimitMs };
  // Steps have their own clients, so only the options of a node program are taken from the load.
  const { options, rarePaths } = drawLoad(space, { ...run, ...stepped }, random);
  return {
    ...stepped,
    ...defined({ options, rarePaths }),
    ...planRealStepClients(space, run),
    rules: LATEST_RULES,
  };
}
