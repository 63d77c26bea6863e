/**
 * Picks the clients of one run: their number, their rate in operations per second, and their habits. A number or a rate
 * that the user has given always takes precedence.
 *
 * In the simulator the mean rate stays low, because every operation costs CPU time. Bursts move the same operations
 * closer together. A real server costs time whether it works or not, so its clients mostly run at full speed.
 */
import { defined } from '../../base/json.ts';
import { type LogRange, type Random, logBetween } from '../../base/random.ts';
import type { Habits } from '../../history/habits.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { roundShare } from './draw-settings.ts';
import type { SearchSpace } from './strategy.ts';
import { type ClientWeights, WEIGHTS } from './weights.ts';

/** The least rate of one client. A slower client would lose every lease between two of its operations. */
const RATE_EACH_MIN = 2;
/** At full speed, a workload that limits its rate gets this multiple of it. More would make its final reads slow. */
const FULL_SPEED_FACTOR = 10;
/** With the habit `mixMs`, even a short run has this many periods, each with its own mix of operations. */
const MIX_PERIODS_MIN = 4;

type Run = Pick<Scenario, 'workload' | 'nodes' | 'timeLimitMs'>;
type HabitName = keyof typeof WEIGHTS.habits;

/** The number of clients and their rate are picked so that no client is idle for long. */
export function drawClients(
  space: SearchSpace,
  run: Run,
  weights: ClientWeights,
  random: Random,
): Pick<Scenario, 'concurrency' | 'rate' | 'habits'> {
  const countMax = Math.max(weights.counts[0], (space.rate ?? Infinity) / RATE_EACH_MIN);
  const counts = weights.counts.filter((count) => count <= countMax);
  const concurrency = space.concurrency?.(run.nodes.length) ?? random.pick(counts);
  const drawRate = ({ low, high }: LogRange): number => {
    const rateMin = Math.min(high, Math.max(low, RATE_EACH_MIN * concurrency));
    return Math.round(logBetween(random, { low: rateMin, high }));
  };
  const workloadRate = space.rates?.[run.workload];
  const fullSpeedRate = workloadRate && FULL_SPEED_FACTOR * workloadRate;
  const rate = space.rate ?? (weights.rate === undefined ? fullSpeedRate : drawRate(weights.rate));

  const values = drawHabitValues(space, run, random);
  const picked = (weights.habits ?? (Object.keys(WEIGHTS.habits) as HabitName[]))
    .filter((name) => values[name] !== undefined && random.chance(WEIGHTS.habits[name].chance))
    .map((name) => [name, values[name]] as const);
  const habits =
    picked.length === 0 ? undefined : { untilMs: run.timeLimitMs, ...Object.fromEntries(picked) };
  return { concurrency, ...defined({ rate, habits }) };
}

function drawHabitValues(space: SearchSpace, run: Run, random: Random): Pick<Habits, HabitName> {
  const { contention, keyLife, mixMs, bursts, crowd, patienceMs, impatience } = WEIGHTS.habits;
  const drawMs = (range: LogRange): number => Math.round(logBetween(random, range));
  const mayDisturb = mayDisturbRequests(space);
  const restMs = drawMs(bursts.restMs);
  const isCrowdSlow = mayDisturb && random.chance(crowd.slowChance);
  const share = roundShare(logBetween(random, impatience.abandonedShare));
  return {
    contention: random.pick(contention.factors),
    keyLife: random.pick(keyLife.factors),
    mixMs: Math.min(drawMs(mixMs.everyMs), Math.ceil(run.timeLimitMs / MIX_PERIODS_MIN)),
    bursts: { workMs: Math.round(restMs * logBetween(random, bursts.workPerRest)), restMs },
    crowd: { node: random.pick(run.nodes), slowMs: isCrowdSlow ? drawMs(crowd.slowMs) : 0 },
    ...(space.allowsPatience && { patienceMs: patienceMs.timeoutMs }),
    ...(mayDisturb && { impatience: { share, lateMs: drawMs(impatience.lateMs) } }),
  };
}

/**
 * Lost and slow requests are faults, like those of the type `clients`. So the search must allow that type, and all
 * claims must hold under it. The requests of an external system are disturbed only by scheduled faults.
 */
function mayDisturbRequests({ parts, isPartlyClaimed, isTimely, isExternal }: SearchSpace): boolean {
  if (isTimely || isPartlyClaimed || isExternal) return false;
  return parts.some(({ family }) => family.name === 'clients');
}
