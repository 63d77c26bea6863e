/**
 * Picks the *habits* of the clients in one run of a search, for draw-clients.ts. A habit is an unusual behaviour, such
 * as working in bursts. history/habits.ts explains each habit, and weights.ts has their chances. Many runs lack any
 * given habit, so that it hides no bug that needs the opposite.
 *
 * The order in which this file takes random numbers is part of what a seed means. Changing it gives seeds other runs.
 */
import { type LogRange, type Random, logBetween } from '../../base/random.ts';
import type { Habits } from '../../history/habits.ts';
import type { NodeId } from '../../node/program.ts';
import { roundShare } from './draw-settings.ts';
import type { SearchSpace } from './strategy.ts';
import { WEIGHTS } from './weights.ts';

/** The fault type that loses the requests and responses of clients. */
const REQUEST_LOSS_FAMILY = 'clients';
/** With the habit `mix`, even a short run has this many periods, each with its own mix of operations. */
const MIX_PERIODS_MIN = 4;

/** Habits without the time at which they end, which the caller adds. */
type DrawnHabits = { -readonly [Name in keyof Omit<Habits, 'untilMs'>]: Habits[Name] };

export function drawHabits(space: SearchSpace, nodes: readonly NodeId[], random: Random): DrawnHabits {
  const { contention, keyLife, mix, bursts, crowd, patience, impatience } = WEIGHTS.habits;
  const isPicked = (habit: keyof typeof WEIGHTS.habits): boolean =>
    random.fork(habit).chance(WEIGHTS.habits[habit].chance);
  const drawMs = (range: LogRange): number => Math.round(logBetween(random, range));
  const mayDisturb = mayDisturbRequests(space);
  const restMs = drawMs(bursts.restMs);

  const habits: DrawnHabits = {};
  if (isPicked('contention')) habits.contention = random.pick(contention.factors);
  if (isPicked('keyLife')) habits.keyLife = random.pick(keyLife.factors);
  if (isPicked('mix')) {
    const mixMsMax = Math.ceil(space.fixed.timeLimitMs / MIX_PERIODS_MIN);
    habits.mixMs = Math.min(drawMs(mix.everyMs), mixMsMax);
  }
  if (isPicked('bursts')) {
    const workMs = Math.round(restMs * logBetween(random, bursts.workPerRest));
    habits.bursts = { workMs, restMs };
  }
  if (isPicked('crowd')) {
    const node = random.pick(nodes);
    const isSlow = mayDisturb && random.chance(crowd.slowChance);
    habits.crowd = { node, slowMs: isSlow ? drawMs(crowd.slowMs) : 0 };
  }
  if (space.allowsPatience === true && isPicked('patience')) habits.patienceMs = patience.timeoutMs;
  if (mayDisturb && isPicked('impatience')) {
    const share = roundShare(logBetween(random, impatience.abandonedShare));
    habits.impatience = { share, lateMs: drawMs(impatience.lateMs) };
  }
  return habits;
}

/** A space whose clients get no habit that loses or delays requests. In its runs, only faults do that. */
export function withReliableRequests(space: SearchSpace): SearchSpace {
  return { ...space, isTimely: true };
}

/** Lost and slow requests are faults. So the search must allow such faults, and all claims must hold under them. */
function mayDisturbRequests({ parts, isPartlyClaimed, isTimely }: SearchSpace): boolean {
  if (isTimely === true || isPartlyClaimed === true) return false;
  return parts.some(({ family }) => family.name === REQUEST_LOSS_FAMILY);
}
