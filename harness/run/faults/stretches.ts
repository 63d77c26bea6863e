/**
 * The fault schedule of an application. If all families overlapped, as they do for a cluster of equal nodes, kills
 * would keep replacing the drivers, and a database would rarely be up and reachable at once. So a run takes turns:
 *
 * 1. only connections suffer: statements are delayed or cut, and steps wait;
 * 2. nodes suffer, one fault at a time;
 * 3. after a calm, a long fault such as an outage of a database has the time to itself.
 *
 * Connections come first, because slow restarts would eat into their time. The wait for recovery follows the last
 * stretch, so no kill can come between an outage and its consequences.
 *
 * Devices get the second stretch first. A restart may excuse the loss of earlier edits, and would reconnect a device
 * that has given up.
 */
import type { Random } from '../../base/random.ts';
import { requiredAbilities, splitKind } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from './nemesis-spec.ts';
import {
  type ScheduledFault,
  type ScheduleTimes,
  assertFaultCountWithinLimit,
  createDealer,
} from './schedule.ts';

/** The longest time in which all stretches come once. */
const ROUND_MS = 30_000;
/** The same for devices, which are offline for minutes. It is their default time limit. */
export const DEVICE_ROUND_MS = 160_000;
/** In a shorter round, a device is offline for at most this share of it. */
const OFFLINE_SHARE = 0.8;
/** A long fault is left out of a round that has less than this beside it. */
const BESIDE_MS_MIN = 5000;
/** The time before a long fault in which instances restart and workers catch up, so that it meets a system at rest. */
const CALM_MS = 2500;
/** The start of a run, in which pools connect and instances show what they do. It is at most a fifth of the stretch. */
const WARM_UP_MS = 1000;
/** Faults of connections take no time to inject. They come this many times in an interval, and fill most of it. */
const CONNECTION_FAULT = { pace: 2, share: 0.85 };
/** The length of a fault of nodes, and the pause before it, as shares of the interval. */
const NODE_FAULT = { length: [0.1, 0.7], gap: [0.15, 0.4] } as const;

type Timed = Omit<ScheduledFault, 'id'>;
type Card = readonly [part: NemesisPart, kind: string];
type Planner = () => Pick<Timed, 'plan'> & { lastsMs: NemesisPart['family']['lastsMs'] };

export function generateStretches(
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  random: Random,
  times: ScheduleTimes,
): ScheduledFault[] {
  assertFaultCountWithinLimit(parts, times);
  const { limitMs, intervalMs } = times;
  const { long = [], ofNodes = [], ofConnections = [] } = groupCards(parts);
  const planLong = createPlanner(long, nodes, random.fork('long'));
  const planOfNodes = createPlanner(ofNodes, nodes, random.fork('nodes'));
  const families = [...Map.groupBy(ofConnections, ([{ family }]) => family.name)].map(([name, own]) => ({
    kinds: own.length,
    next: createPlanner(own, nodes, random.fork(name)),
  }));
  const faults: Timed[] = [];
  const rounds = Math.max(1, Math.round(limitMs / ROUND_MS));
  for (let round = 0; round < rounds; round++) {
    const own = random.fork(round);
    const [from, to] = [round, round + 1].map((border) => Math.round((border * limitMs) / rounds));
    const last = long.length === 0 ? undefined : placeLast(planLong, from, to, own);
    const until = last === undefined ? to : last.start - CALM_MS;
    const middle =
      ofNodes.length === 0 ? until : ofConnections.length === 0 ? from : Math.round((from + until) / 2);
    const warm = round === 0 ? Math.min(WARM_UP_MS, middle / 5) : from;
    // A fault of commits can outlast its slot, and the next faults would be healed at once. In the last round they get
    // their time all the same. In an earlier one, that would make every later round lag.
    const lateness = round === rounds - 1 && { keepsLength: true };
    for (const { kinds, next } of families) {
      const count = Math.max(kinds, Math.round(((middle - warm) * CONNECTION_FAULT.pace) / intervalMs));
      faults.push(...spreadEvenly(next, count, warm, middle).map((fault) => ({ ...fault, ...lateness })));
    }
    const draw = ([low, high]: readonly [number, number]): number =>
      Math.ceil(own.between(low, high) * intervalMs);
    for (let start = middle + draw(NODE_FAULT.gap); start < until; start += draw(NODE_FAULT.gap)) {
      const end = Math.min(until, start + draw(NODE_FAULT.length));
      faults.push({ start, end, plan: planOfNodes().plan });
      start = end;
    }
    if (last !== undefined) faults.push(last);
  }
  return faults.sort((a, b) => a.start - b.start).map((fault, id) => ({ id, ...fault }));
}

export function generateDeviceStretches(
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  random: Random,
  times: ScheduleTimes,
): ScheduledFault[] {
  assertFaultCountWithinLimit(parts, times);
  const { long = [], ofNodes = [], ofConnections = [] } = groupCards(parts);
  const planLong = createPlanner(long, nodes, random.fork('long'));
  const stretches = [ofNodes, ofConnections].filter(({ length }) => length > 0);
  const rounds = Math.max(1, Math.floor(times.limitMs / DEVICE_ROUND_MS));
  const roundMs = Math.floor(times.limitMs / rounds);
  const faults: Timed[] = [];
  for (let from = 0; from < rounds * roundMs; from += roundMs) {
    const own = random.fork(from);
    const last = long.length === 0 ? undefined : planLong();
    const [least, most] = last?.lastsMs ?? [0, 0];
    const shortMs = roundMs - Math.round(Math.min(own.between(least, most), OFFLINE_SHARE * roundMs));
    for (const [place, cards] of stretches.entries()) {
      const limitMs = Math.floor(shortMs / stretches.length);
      const shift = from + place * limitMs;
      const singles = cards.map(([{ family }, kind]) => ({ family, kinds: [kind] }));
      // No fault keeps its length, because a late one would reach into the next stretch.
      for (const { start, end, plan } of generateStretches(singles, nodes, own.fork(place), {
        ...times,
        limitMs,
      }))
        faults.push({ start: start + shift, end: end + shift, plan });
    }
    if (last !== undefined) faults.push({ start: from + shortMs, end: from + roundMs, plan: last.plan });
  }
  return faults.map((fault, id) => ({ ...fault, id }));
}

function groupCards(
  parts: readonly NemesisPart[],
): Partial<Record<ReturnType<typeof classifyFault>, Card[]>> {
  const cards = parts.flatMap((part) => part.kinds.map((kind): Card => [part, kind]));
  return Object.groupBy(cards, classifyFault);
}

export function findLongestFaultMs(faults: readonly Timed[]): number {
  return faults.reduce((most, { start, end }) => Math.max(most, end - start), 0);
}

export function classifyFault([{ family }, kind]: Card): 'long' | 'ofNodes' | 'ofConnections' {
  if (family.lastsMs !== undefined) return 'long';
  const needs = requiredAbilities(family, kind);
  const isOfConnections = needs.length > 0 && needs.every((one) => one === 'statements' || one === 'steps');
  return isOfConnections ? 'ofConnections' : 'ofNodes';
}

/** A long fault that ends with the round. Undefined if the round is too short for it. */
function placeLast(next: Planner, from: number, to: number, random: Random): Timed | undefined {
  const { plan, lastsMs: [least, most] = [0, 0] } = next();
  const room = to - from - BESIDE_MS_MIN;
  if (room < least) return undefined;
  return { start: to - Math.round(random.between(least, Math.min(most, room))), end: to, plan };
}

function spreadEvenly(next: Planner, count: number, from: number, to: number): Timed[] {
  const at = (slots: number): number => Math.round(from + (slots * (to - from)) / count);
  return Array.from({ length: count }, (_, slot) => ({
    start: at(slot + 1 - CONNECTION_FAULT.share),
    end: at(slot + 1),
    plan: next().plan,
  }));
}

/** Deals the kinds of one or several families from one deck. */
function createPlanner(cards: readonly Card[], nodes: readonly NodeId[], random: Random): Planner {
  const deal = createDealer(cards, random.fork('kinds'));
  return () => {
    const [{ family }, text] = deal();
    const { kind, aim } = splitKind(text);
    return { plan: family.plan(kind, nodes, random, aim), lastsMs: family.lastsMs };
  };
}
