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
import type { Scenario } from '../../run/repro/scenario.ts';
import { parseSettings } from '../../simulator/options.ts';
import { DECKS } from './decks.ts';
import { drawServerClients, planRealStepClients } from './draw-clients.ts';
import { withReliableRequests } from './draw-habits.ts';
import { type StepsRequest, drawRealSteps } from './draw-real-steps.ts';
import { type PlannedRun, planRound } from './plan-round.ts';
import type { RoundRequest } from './recipes.ts';
import { createSearchRandom, mergeFaults, planStalls, withTimeLimit } from './scenario-helpers.ts';
import { scheduleStretches } from './schedule-stretches.ts';
import type { Conditions, Load, SearchSpace, Strategy } from './strategy.ts';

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
      const context = { space, run, seed, drawLoad };
      return run.inSteps === undefined ? drawScheduledRun(context) : drawRunInSteps(run.inSteps, context);
    },
  };
}

export const drawServerLoad: DrawLoad = (space, run, random) => ({
  ...drawServerClients(withReliableRequests(space), run, random.fork('clients')),
  ...planStalls(run.faults, space),
});

/** What a seed has selected, and the means to pick the details. */
interface RunContext {
  readonly space: SearchSpace;
  readonly run: PlannedRun;
  readonly seed: string;
  readonly drawLoad: DrawLoad;
}

function drawScheduledRun(context: RunContext): Scenario {
  const { space, run, seed, drawLoad } = context;
  const random = createSearchRandom(seed);
  const { faults, timeLimitMs } = scheduleStretches(run, space.fixed.timeLimitMs, random.fork('turn'));
  const scenario = {
    ...createCommonFields(context),
    timeLimitMs,
    faults: mergeFaults(faults),
  };
  const load = drawLoad(withTimeLimit(space, timeLimitMs), { ...run, ...scenario }, random);
  return { ...scenario, ...load };
}

function drawRunInSteps(request: StepsRequest, context: RunContext): Scenario {
  const { space, run, seed, drawLoad } = context;
  const random = createSearchRandom(seed);
  const { timeLimitFactor = 1 } = DECKS[request.deck];
  const timeLimitMs = (space.allowsLongRuns === true ? timeLimitFactor : 1) * space.fixed.timeLimitMs;
  // A user who names a rate wants the workload's own operations, and not those that the steps would choose.
  const shape = { nodes: run.nodes, limitMs: timeLimitMs, isSteady: space.rate !== undefined };
  const { faults, steps } = drawRealSteps(request, shape, random.fork('steps'));
  const scenario = { ...createCommonFields(context), faults, steps, timeLimitMs };
  // Steps have their own clients, so only the options of a node program are taken from the load.
  const { options, rarePaths } = drawLoad(space, { ...run, ...scenario }, random);
  return {
    ...scenario,
    ...defined({ options, rarePaths }),
    ...planRealStepClients(space, run),
  };
}

/** The simulator's settings have no effect on a real cluster, so they keep their defaults. */
function createCommonFields({ space, run, seed }: RunContext): Omit<Scenario, 'faults' | 'concurrency'> {
  const { workload, nodes } = run;
  return { ...space.fixed, seed, workload, nodes, settings: parseSettings({}), failFast: true };
}
