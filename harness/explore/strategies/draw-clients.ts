/**
 * Picks the clients of one run of a search, for all strategies (strategy.ts): their number, their rate in operations
 * per second, and their *habits*. A habit is an unusual behaviour, such as working in bursts (history/habits.ts). Many
 * runs lack any given habit, so that it hides no bug that needs the opposite. A number or a rate that the user has
 * given always takes precedence.
 *
 * In the simulator the mean rate stays low, because every operation costs CPU time. Bursts move the same operations
 * closer together. A real server costs time whether it works or not, so its clients mostly run at full speed.
 */
import { defined } from '../../base/json.ts';
import { type Random, type LogRange, logBetween } from '../../base/random.ts';
import type { Habits } from '../../history/habits.ts';
import type { NodeId } from '../../node/program.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { roundShare } from './draw-settings.ts';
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

/** The fault type that loses the requests and responses of clients. */
const REQUEST_LOSS_FAMILY = 'clients';
/** With the habit `mix`, even a short run has this many periods, each with its own mix of operations. */
const MIX_PERIODS_MIN = 4;

/** Clients with a limited rate. Their number and their rate are picked so that no client is idle for long. */
export function drawClients(
  space: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
  weights: ClientWeights = WEIGHTS.clients.standard,
): Clients {
  const { rateEachMin } = WEIGHTS.clients;
  const countMax = Math.max(weights.counts[0], (space.rate ?? Infinity) / rateEachMin);
  const counts = weights.counts.filter((count) => count <= countMax);
  const concurrency = space.concurrency?.(nodes.length) ?? random.fork('concurrency').pick(counts);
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

/** Clients for a real server whose faults follow a schedule. They usually work at full speed, and then never rest. */
export function drawServerClients(
  space: SearchSpace,
  { workload, nodes, stretches }: ServerRun,
  random: Random,
): Clients {
  const { fullSpeedChance, counts, countMinInLongFault, rateFactor } = WEIGHTS.clients.server;
  const hasLongFault = nodes.length > 1 && stretches.some(({ isLong }) => isLong);
  // Without load, a run with no faults tests little, and no node falls far behind in a long fault.
  const needsLoad = hasLongFault || stretches.length === 0;
  const isFullSpeed = needsLoad || random.fork('speed').chance(fullSpeedChance);
  if (space.rate !== undefined || !isFullSpeed) return drawClients(space, nodes, random);
  const { bursts: _bursts, mixMs, ...habits } = drawHabits(space, nodes, random.fork('habits'));
  const allowedCounts = hasLongFault ? counts.filter((count) => count >= countMinInLongFault) : counts;
  const workloadRate = space.rates?.[workload];
  return {
    concurrency: space.concurrency?.(nodes.length) ?? random.fork('concurrency').pick(allowedCounts),
    ...(workloadRate !== undefined && { rate: rateFactor * workloadRate }),
    habits: { untilMs: space.fixed.timeLimitMs, ...habits, ...(!hasLongFault && defined({ mixMs })) },
  };
}

/** Clients for a run in steps on real nodes, where each node has its own clients (run/drive/steps/real/bursts.ts). */
export function planRealStepClients(space: SearchSpace, { workload, nodes }: WorkloadAndNodes): Clients {
  const { perNode, countMax } = WEIGHTS.realSteps.clients;
  const workloadRate = space.rates?.[workload];
  const rate = space.rate ?? (workloadRate && WEIGHTS.clients.server.rateFactor * workloadRate);
  return {
    concurrency: space.concurrency?.(nodes.length) ?? Math.min(countMax, perNode * nodes.length),
    ...defined({ rate }),
  };
}

/**
 * Many clients at full speed for an application. A race inside one statement lasts microseconds, and no delay can
 * widen it. Only a large number of attempts hits it.
 */
export function drawFullSpeedClients(space: SearchSpace, run: WorkloadAndNodes, random: Random): Clients {
  const concurrency = space.concurrency ?? (() => WEIGHTS.clients.application.countAtFullSpeed);
  // A run without stretches always gets full speed.
  return drawServerClients({ ...space, concurrency }, { ...run, stretches: [] }, random);
}

function drawHabits(space: SearchSpace, nodes: readonly NodeId[], random: Random): Omit<Habits, 'untilMs'> {
  const { contention, keyLife, mix, bursts, crowd, patience, impatience } = WEIGHTS.habits;
  const isPicked = (habit: keyof typeof WEIGHTS.habits): boolean =>
    random.fork(habit).chance(WEIGHTS.habits[habit].chance);
  const drawMs = (range: LogRange): number => Math.round(logBetween(random, range));
  const mayDisturb = mayDisturbRequests(space);
  const mixMsMax = Math.ceil(space.fixed.timeLimitMs / MIX_PERIODS_MIN);
  const restMs = drawMs(bursts.restMs);
  return {
    ...(isPicked('contention') && { contention: random.pick(contention.factors) }),
    ...(isPicked('keyLife') && { keyLife: random.pick(keyLife.factors) }),
    ...(isPicked('mix') && { mixMs: Math.min(drawMs(mix.everyMs), mixMsMax) }),
    ...(isPicked('bursts') && {
      bursts: { workMs: Math.round(restMs * logBetween(random, bursts.workPerRest)), restMs },
    }),
    ...(isPicked('crowd') && {
      crowd: {
        node: random.pick(nodes),
        slowMs: mayDisturb && random.chance(crowd.slowChance) ? drawMs(crowd.slowMs) : 0,
      },
    }),
    ...(space.allowsPatience === true && isPicked('patience') && { patienceMs: patience.timeoutMs }),
    ...(mayDisturb &&
      isPicked('impatience') && {
        impatience: {
          share: roundShare(logBetween(random, impatience.abandonedShare)),
          lateMs: drawMs(impatience.lateMs),
        },
      }),
  };
}

/** Lost and slow requests are faults. So the search must allow such faults, and all claims must hold under them. */
function mayDisturbRequests({ parts, isPartlyClaimed, isTimely }: SearchSpace): boolean {
  if (isTimely === true || isPartlyClaimed === true) return false;
  return parts.some(({ family }) => family.name === REQUEST_LOSS_FAMILY);
}
