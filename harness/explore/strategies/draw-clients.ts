/**
 * Draws the clients of a run: their number, their rate and their habits. Each habit is absent from most runs, so that
 * it hides no bug that needs its opposite. In the simulator the mean rate stays low, because every operation costs CPU
 * time, and bursts move the same operations closer together. A real server costs time whether it works or not, so it
 * mostly runs at full speed.
 */
import { defined } from '../../base/json.ts';
import { type Random, type LogRange, logBetween } from '../../base/random.ts';
import type { Habits } from '../../history/habits.ts';
import type { NodeId } from '../../node/program.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Conditions, SearchSpace } from './strategy.ts';
import { WEIGHTS } from './weights.ts';

type Clients = Pick<Scenario, 'concurrency' | 'rate' | 'habits'>;

interface ServerRun extends Pick<Conditions, 'workload' | 'nodes'> {
  readonly stretches: readonly { readonly isLong?: boolean | undefined }[];
}

/** The fault family that loses the requests and responses of clients. */
const LOSES_REQUESTS = 'clients';

export function drawClients(
  space: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
  { counts, rate: rates }: { readonly counts: readonly number[]; readonly rate: LogRange } = WEIGHTS.clients,
): Clients {
  const { rateEachMin } = WEIGHTS.clients;
  const most = Math.max(counts[0], (space.rate ?? Infinity) / rateEachMin);
  const concurrency =
    space.concurrency?.(nodes.length) ??
    random.fork('concurrency').pick(counts.filter((count) => count <= most));
  const low = Math.min(rates.high, Math.max(rates.low, rateEachMin * concurrency));
  const rate = space.rate ?? Math.round(logBetween(random.fork('rate'), { ...rates, low }));
  const habits = drawHabits(space, nodes, random.fork('habits'));
  const hasNone = Object.keys(habits).length === 0;
  return { concurrency, rate, ...(!hasNone && { habits: { untilMs: space.fixed.timeLimitMs, ...habits } }) };
}

/** Attacks and steps wait for successes, so their clients neither rest nor neglect a function. */
export function drawFailoverClients(space: SearchSpace, nodes: readonly NodeId[], random: Random): Clients {
  const { habits, ...clients } = drawClients(space, nodes, random, WEIGHTS.clients.ofFailovers);
  const kept = defined({ contention: habits?.contention, keyLife: habits?.keyLife });
  return { ...clients, habits: { untilMs: space.fixed.timeLimitMs, ...kept } };
}

export function drawServerClients(
  space: SearchSpace,
  { workload, nodes, stretches }: ServerRun,
  random: Random,
): Clients {
  const { fullSpeed, counts, countMinInLongFault, rateFactor } = WEIGHTS.clients.ofServer;
  // Without load, a run with no faults tests little, and no node falls far behind in a long fault.
  const hasLongFault = nodes.length > 1 && stretches.some(({ isLong }) => isLong);
  const isFast = hasLongFault || stretches.length === 0 || random.fork('speed').chance(fullSpeed);
  if (space.rate !== undefined || !isFast) return drawClients(space, nodes, random);
  const { bursts: _bursts, mixMs, ...habits } = drawHabits(space, nodes, random.fork('habits'));
  const enough = counts.filter((count) => !hasLongFault || count >= countMinInLongFault);
  const rate = space.rates?.[workload];
  return {
    concurrency: space.concurrency?.(nodes.length) ?? random.fork('concurrency').pick(enough),
    ...(rate !== undefined && { rate: rateFactor * rate }),
    habits: { untilMs: space.fixed.timeLimitMs, ...habits, ...(!hasLongFault && defined({ mixMs })) },
  };
}

/** Steps on real nodes give each node its own clients (run/drive/steps/real/bursts.ts). */
export function drawStepClients(space: SearchSpace, { workload, nodes }: ServerRun): Clients {
  const { perNode, most } = WEIGHTS.realSteps.clients;
  const limited = space.rates?.[workload];
  return {
    concurrency: space.concurrency?.(nodes.length) ?? Math.min(most, perNode * nodes.length),
    ...defined({ rate: space.rate ?? (limited && WEIGHTS.clients.ofServer.rateFactor * limited) }),
  };
}

/** A race inside one statement lasts microseconds, and no delay can widen it. Only many attempts meet it. */
export function drawFastClients(
  space: SearchSpace,
  run: Omit<ServerRun, 'stretches'>,
  random: Random,
): Clients {
  const concurrency = space.concurrency ?? (() => WEIGHTS.clients.ofApplication.countAtFullSpeed);
  return drawServerClients({ ...space, concurrency }, { ...run, stretches: [] }, random);
}

function drawHabits(
  { parts, isPartlyClaimed, isTimely, allowsPatience, fixed }: SearchSpace,
  nodes: readonly NodeId[],
  random: Random,
): Omit<Habits, 'untilMs'> {
  const { contention, keyLife, mix, bursts, crowd, patience, impatience } = WEIGHTS.habits;
  const has = (habit: keyof typeof WEIGHTS.habits): boolean =>
    random.fork(habit).chance(WEIGHTS.habits[habit].share);
  const ms = (range: LogRange): number => Math.round(logBetween(random, range));
  // Lost and slow requests are faults. They need a target that makes all its claims under them, and the user's consent.
  const mayDisturb =
    isTimely !== true &&
    isPartlyClaimed !== true &&
    parts.some(({ family }) => family.name === LOSES_REQUESTS);
  const restMs = ms(bursts.restMs);
  return {
    ...(has('contention') && { contention: random.pick(contention.factors) }),
    ...(has('keyLife') && { keyLife: random.pick(keyLife.factors) }),
    ...(has('mix') && { mixMs: Math.min(ms(mix.everyMs), Math.ceil(fixed.timeLimitMs / 4)) }),
    ...(has('bursts') && {
      bursts: { workMs: Math.round(restMs * logBetween(random, bursts.workPerRest)), restMs },
    }),
    ...(has('crowd') && {
      crowd: {
        node: random.pick(nodes),
        slowMs: mayDisturb && random.chance(crowd.slow) ? ms(crowd.slowMs) : 0,
      },
    }),
    ...(allowsPatience === true && has('patience') && { patienceMs: patience.timeoutMs }),
    ...(mayDisturb &&
      has('impatience') && {
        impatience: {
          share: Number(logBetween(random, impatience.givenUp).toPrecision(2)),
          lateMs: ms(impatience.lateMs),
        },
      }),
  };
}
