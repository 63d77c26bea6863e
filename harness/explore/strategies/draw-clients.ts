/**
 * Picks the clients of one run of a search, for all strategies (strategy.ts): their number, their rate in operations
 * per second, and their *habits*. A habit is an unusual behaviour, such as working in bursts (draw-habits.ts).
 * A number or a rate that the user has given always takes precedence.
 *
 * In the simulator the mean rate stays low, because every operation costs CPU time. Bursts move the same operations
 * closer together. A real server costs time whether it works or not, so its clients mostly run at full speed.
 */
import { defined } from '../../base/json.ts';
import { type Random, type LogRange, logBetween } from '../../base/random.ts';
import type { NodeId } from '../../node/program.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { drawHabits } from './draw-habits.ts';
import type { Stretch } from './schedule-stretches.ts';
import type { Conditions, SearchSpace } from './strategy.ts';
import { WEIGHTS } from './weights.ts';

/** The clients of a scenario. Without `rate`, they work as fast as they can. */
type Clients = Pick<Scenario, 'concurrency' | 'rate' | 'habits'>;

interface ClientWeights {
  /** The numbers of clients to pick from, the lowest first. */
  readonly counts: readonly number[];
  readonly rate: LogRange;
}

type WorkloadAndNodes = Pick<Conditions, 'workload' | 'nodes'>;

interface ServerRun extends WorkloadAndNodes {
  /** The periods with faults. Empty for a run without faults. */
  readonly stretches: readonly Stretch[];
}

/** Clients with a limited rate. Their number and their rate are picked so that no client is idle for long. */
export function drawClients(
  space: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
  weights: ClientWeights = WEIGHTS.clients.standard,
): Clients {
  const { rateEachMin } = WEIGHTS.clients;
  // The user's rate must keep each client busy, but the lowest number of clients is always allowed.
  const countMax =
    space.rate === undefined ? Infinity : Math.max(weights.counts[0], space.rate / rateEachMin);
  const counts = weights.counts.filter((count) => count <= countMax);
  const concurrency = space.concurrency?.(nodes.length) ?? random.fork('concurrency').pick(counts);
  // In the same way, a picked rate must suit the number of clients, as far as its range allows.
  const { high } = weights.rate;
  const low = Math.min(high, Math.max(weights.rate.low, rateEachMin * concurrency));
  const rate = space.rate ?? Math.round(logBetween(random.fork('rate'), { low, high }));
  const habits = drawHabits(space, nodes, random.fork('habits'));
  const hasHabits = Object.keys(habits).length > 0;
  return { concurrency, rate, ...(hasHabits && { habits: { untilMs: space.fixed.timeLimitMs, ...habits } }) };
}

/**
 * Clients for a simulated run that attacks the leader or goes in steps. Such a run waits for operations to succeed
 * after each fault, so its clients get no habit that makes them rest, lose requests or neglect an operation.
 */
export function drawFailoverClients(space: SearchSpace, nodes: readonly NodeId[], random: Random): Clients {
  const { habits, ...clients } = drawClients(space, nodes, random, WEIGHTS.clients.failover);
  const harmlessHabits = defined({ contention: habits?.contention, keyLife: habits?.keyLife });
  return { ...clients, habits: { untilMs: space.fixed.timeLimitMs, ...harmlessHabits } };
}

/** Clients for a real server whose faults follow a schedule. They usually work at full speed. */
export function drawServerClients(space: SearchSpace, run: ServerRun, random: Random): Clients {
  const { nodes, stretches } = run;
  const hasLongFault = nodes.length > 1 && stretches.some(({ isLong }) => isLong);
  // Without load, a run with no faults tests little, and no node falls far behind in a long fault.
  const needsLoad = hasLongFault || stretches.length === 0;
  const isFullSpeed = needsLoad || random.fork('speed').chance(WEIGHTS.clients.server.fullSpeedChance);
  if (space.rate !== undefined || !isFullSpeed) return drawClients(space, nodes, random);
  return drawUnlimitedClients(space, { ...run, hasLongFault }, random);
}

/**
 * Many clients at full speed for an application. A race inside one statement lasts microseconds, and no delay can
 * widen it. Only a large number of attempts hits it.
 */
export function drawFullSpeedClients(space: SearchSpace, run: WorkloadAndNodes, random: Random): Clients {
  const concurrency = space.concurrency ?? (() => WEIGHTS.clients.application.countAtFullSpeed);
  const crowdedSpace = { ...space, concurrency };
  if (space.rate !== undefined) return drawClients(crowdedSpace, run.nodes, random);
  return drawUnlimitedClients(crowdedSpace, { ...run, hasLongFault: false }, random);
}

/** Clients for a run in steps on real nodes, where each node has its own clients (run/drive/steps/real/bursts.ts). */
export function planRealStepClients(space: SearchSpace, { workload, nodes }: WorkloadAndNodes): Clients {
  const { perNode, countMax } = WEIGHTS.clients.realSteps;
  return {
    concurrency: space.concurrency?.(nodes.length) ?? Math.min(countMax, perNode * nodes.length),
    ...defined({ rate: space.rate ?? findFullSpeedRate(space, workload) }),
  };
}

/** Clients that never rest. With a long fault, they are many, and keep the workload's own mix of operations. */
function drawUnlimitedClients(
  space: SearchSpace,
  { workload, nodes, hasLongFault }: WorkloadAndNodes & { readonly hasLongFault: boolean },
  random: Random,
): Clients {
  const { counts, countMinInLongFault } = WEIGHTS.clients.server;
  const { bursts: _bursts, mixMs, ...habits } = drawHabits(space, nodes, random.fork('habits'));
  const allowedCounts = hasLongFault ? counts.filter((count) => count >= countMinInLongFault) : counts;
  return {
    concurrency: space.concurrency?.(nodes.length) ?? random.fork('concurrency').pick(allowedCounts),
    ...defined({ rate: findFullSpeedRate(space, workload) }),
    habits: { untilMs: space.fixed.timeLimitMs, ...habits, ...(!hasLongFault && defined({ mixMs })) },
  };
}

/** Undefined for no limit. A workload that limits its own rate keeps a limit even at full speed, but a higher one. */
function findFullSpeedRate({ rates }: SearchSpace, workload: string): number | undefined {
  const workloadRate = rates?.[workload];
  return workloadRate === undefined ? undefined : WEIGHTS.clients.server.rateFactor * workloadRate;
}
