/**
 * Draws the clients of a run: their number, their rate and their habits. Each habit is absent from most runs, so that
 * it hides no bug that needs its opposite. The mean rate stays low, because every operation costs processor time.
 * Bursts reach high rates at no cost: they move the same operations closer together.
 */
import type { Random } from '../base/random.ts';
import type { Habits } from '../history/habits.ts';
import type { NodeId } from '../node/program.ts';
import type { NemesisPart } from '../run/faults/nemesis-spec.ts';
import type { Scenario } from '../run/repro/scenario.ts';

/** The part of a search's space that concerns clients. */
export interface ClientSpace {
  /** Number of clients; default: drawn. */
  readonly concurrency?: number;
  /** Operations per simulated second; default: drawn. */
  readonly rate?: number;
  readonly parts: readonly NemesisPart[];
  /** True: messages always arrive in time, except under faults, because the target's claims depend on it. */
  readonly isTimely?: boolean;
  readonly timeLimitMs: number;
}

/** At least three, because a workload may reserve clients for roles. At a low rate, they work one at a time. */
const CLIENTS = [3, 3, 3, 5, 5, 5, 10, 10, 10, 20, 20, 50];
const RATES = { low: 15, high: 140 };
/** Operations of one client in a second. A slower client would lose every lease between two of its steps. */
const RATE_EACH_MIN = 2;
/** The share of the runs that have each habit. */
const SHARES = { contention: 0.5, keyLife: 0.4, mix: 0.35, bursts: 0.35, crowd: 0.25, impatience: 0.4 };
const CONTENTION = [0.2, 0.5, 2, 2, 4];
const KEY_LIFE = [0.1, 0.3, 3];
/** The mix changes within a run, so that no function is rare in all of it and goes untested. */
const MIX_MS = { low: 500, high: 5000 };
/** A rest can outlast a lease or a session. It is too short to look like a stall (history/stalls.ts). */
const REST_MS = { low: 50, high: 3000 };
/** The time of work as a multiple of the rest. */
const WORK = { low: 0.1, high: 2 };
const SLOW_MS = { low: 5, high: 200 };
const GIVEN_UP = { low: 0.01, high: 0.2 };
const LATE_MS = { low: 50, high: 10_000 };
/** The fault family that loses the requests and answers of clients. */
const LOSES_REQUESTS = 'clients';

export function drawClients(
  space: ClientSpace,
  nodes: readonly NodeId[],
  random: Random,
): Pick<Scenario, 'concurrency' | 'rate' | 'habits'> {
  const most = Math.max(CLIENTS[0], (space.rate ?? Infinity) / RATE_EACH_MIN);
  const concurrency =
    space.concurrency ?? random.fork('concurrency').pick(CLIENTS.filter((count) => count <= most));
  const low = Math.min(RATES.high, Math.max(RATES.low, RATE_EACH_MIN * concurrency));
  const rate = space.rate ?? Math.round(logBetween(random.fork('rate'), { ...RATES, low }));
  const habits = drawHabits(space, nodes, random.fork('habits'));
  const isUsual = Object.keys(habits).length === 0;
  return { concurrency, rate, ...(!isUsual && { habits: { untilMs: space.timeLimitMs, ...habits } }) };
}

function drawHabits(
  { parts, isTimely, timeLimitMs }: ClientSpace,
  nodes: readonly NodeId[],
  random: Random,
): Omit<Habits, 'untilMs'> {
  const has = (habit: keyof typeof SHARES): boolean => random.fork(habit).chance(SHARES[habit]);
  const ms = (range: typeof MIX_MS): number => Math.round(logBetween(random, range));
  // Lost and slow requests are faults. They need a target that makes all its claims under them, and the user's consent.
  const mayDisturb = isTimely !== true && parts.some(({ family }) => family.name === LOSES_REQUESTS);
  const restMs = ms(REST_MS);
  return {
    ...(has('contention') && { contention: random.pick(CONTENTION) }),
    ...(has('keyLife') && { keyLife: random.pick(KEY_LIFE) }),
    ...(has('mix') && { mixMs: Math.min(ms(MIX_MS), Math.ceil(timeLimitMs / 4)) }),
    ...(has('bursts') && { bursts: { workMs: Math.round(restMs * logBetween(random, WORK)), restMs } }),
    ...(has('crowd') && {
      crowd: { node: random.pick(nodes), slowMs: mayDisturb && random.chance(0.5) ? ms(SLOW_MS) : 0 },
    }),
    ...(mayDisturb &&
      has('impatience') && {
        impatience: { share: Number(logBetween(random, GIVEN_UP).toPrecision(2)), lateMs: ms(LATE_MS) },
      }),
  };
}

/** Draws so that each order of magnitude is equally likely. */
export function logBetween(
  random: Random,
  { low, high }: { readonly low: number; readonly high: number },
): number {
  return low * (high / low) ** random.next();
}
