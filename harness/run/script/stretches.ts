/**
 * Generates the fault schedule of an application, in place of `generateSchedule` (schedule.ts). If all fault types
 * overlapped, as they do for a cluster of equal nodes, kills would keep replacing the database drivers under test, and
 * a database would rarely be up and reachable at once. So a run has *rounds* of about 30 s, and each round has up to
 * three *stretches*, each with its own class of faults:
 *
 * 1. Faults of connections: statements are delayed or cut, and instances are held in their calls of `step()`.
 * 2. Faults of nodes, such as kills, one at a time.
 * 3. After a quiet time, one long fault, such as an outage of a database.
 *
 * Connections come first, because slow restarts would use up their time. The wait for recovery follows the last
 * stretch, so no kill can hide the consequences of an outage. Applications whose instances are *devices*, such as
 * phones that sync, have longer rounds in another order. All times are in milliseconds since the start of the test.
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

/** The intended length of a round. The time limit is divided into equal rounds of about this length. */
const ROUND_MS = 30_000;
/** The length of a round for devices, which are offline for minutes. It is also their default time limit. */
export const DEVICE_ROUND_MS = 160_000;
/** A device is offline for at most this share of a round, so that a short round has time for other faults. */
const OFFLINE_SHARE = 0.8;
/** The time that a long fault must leave for the rest of its round. A round that is too short gets no long fault. */
const REST_OF_ROUND_MS_MIN = 5000;
/** The time before a long fault in which instances restart and workers catch up, so that it meets a system at rest. */
const QUIET_MS = 2500;
/** A run begins without faults for this long, so that pools can connect. */
const WARM_UP_MS = 1000;
/** In a short run, the warm-up is at most the length of the first stretch divided by this number. */
const WARM_UP_DIVISOR = 5;
/** Faults of connections take no time to inject, so `perInterval` of them fit. Each fills `share` of its time slot. */
const CONNECTION_FAULT = { perInterval: 2, share: 0.85 };
/** The length of a fault of nodes, and the pause before it, as shares of the interval between faults. */
const NODE_FAULT = { length: { min: 0.1, max: 0.7 }, gap: { min: 0.15, max: 0.4 } };

/** A scheduled fault that has no id yet. */
type TimedFault = Omit<ScheduledFault, 'id'>;
/** One kind of fault, with the part of `--nemesis` that names it. Kinds are dealt from a shuffled deck. */
type Card = readonly [part: NemesisPart, kind: string];
/** Plans the next fault of a deck. `lastsMs` is the range of its length, if it is a long fault. */
type Planner = () => Pick<TimedFault, 'plan'> & { lastsMs: NemesisPart['family']['lastsMs'] };
type FaultClass = 'long' | 'ofNodes' | 'ofConnections';

interface Span {
  readonly from: number;
  readonly to: number;
}

/** A family of connection faults. These families overlap in time, so each has its own deck. */
interface ConnectionFamily {
  readonly kindCount: number;
  readonly planFault: Planner;
}

export function generateStretches(
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  random: Random,
  times: ScheduleTimes,
): ScheduledFault[] {
  assertFaultCountWithinLimit(parts, times);
  const { limitMs, intervalMs } = times;
  const { long = [], ofNodes = [], ofConnections = [] } = groupCards(parts);
  const planLongFault = createPlanner(long, nodes, random.fork('long'));
  const planNodeFault = createPlanner(ofNodes, nodes, random.fork('nodes'));
  const connectionFamilies = listConnectionFamilies(ofConnections, nodes, random);
  // The faults of connections and the faults of nodes each get half of a span, or all of it if only they occur.
  const findConnectionsEnd = ({ from, to }: Span): number => {
    if (ofNodes.length === 0) return to;
    return ofConnections.length === 0 ? from : Math.round((from + to) / 2);
  };

  const faults: TimedFault[] = [];
  const rounds = divideIntoRounds(limitMs);
  for (const [index, round] of rounds.entries()) {
    const roundRandom = random.fork(index);
    const longFault = long.length === 0 ? undefined : placeLongFault(planLongFault, round, roundRandom);
    const nodesEnd = longFault === undefined ? round.to : longFault.start - QUIET_MS;
    const connectionsEnd = findConnectionsEnd({ from: round.from, to: nodesEnd });
    const connectionsStart =
      index === 0 ? Math.min(WARM_UP_MS, connectionsEnd / WARM_UP_DIVISOR) : round.from;
    const connectionsSpan = { from: connectionsStart, to: connectionsEnd };
    const nodesSpan = { from: connectionsEnd, to: nodesEnd };

    // A fault that waits for a commit can outlast its slot, and the next faults would then be healed at once. In the
    // last round they keep their length instead. In an earlier round, that would delay all later rounds.
    const isLastRound = index === rounds.length - 1;
    for (const fault of placeConnectionFaults(connectionFamilies, connectionsSpan, intervalMs))
      faults.push(isLastRound ? { ...fault, keepsLength: true } : fault);
    faults.push(...placeNodeFaults(planNodeFault, nodesSpan, intervalMs, roundRandom));
    if (longFault !== undefined) faults.push(longFault);
  }
  return faults.sort((a, b) => a.start - b.start).map((fault, id) => ({ id, ...fault }));
}

/**
 * The schedule for devices. A round has faults of nodes, then faults of connections, and then a long time offline. The
 * nodes come first: a later restart could excuse the loss of earlier edits, and would reconnect a device that has given
 * up. `generateStretches` fills each of the first two stretches, from the faults of that class alone.
 */
export function generateDeviceStretches(
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  random: Random,
  times: ScheduleTimes,
): ScheduledFault[] {
  assertFaultCountWithinLimit(parts, times);
  const { long = [], ofNodes = [], ofConnections = [] } = groupCards(parts);
  const planLongFault = createPlanner(long, nodes, random.fork('long'));
  const stretches = [ofNodes, ofConnections].filter(({ length }) => length > 0);
  const rounds = Math.max(1, Math.floor(times.limitMs / DEVICE_ROUND_MS));
  const roundMs = Math.floor(times.limitMs / rounds);
  const faults: TimedFault[] = [];
  for (let from = 0; from < rounds * roundMs; from += roundMs) {
    const roundRandom = random.fork(from);
    const longFault = long.length === 0 ? undefined : planLongFault();
    // Without a long fault, the device is offline for 0 ms.
    const [minMs, maxMs] = longFault?.lastsMs ?? [0, 0];
    const offlineMs = Math.round(Math.min(roundRandom.between(minMs, maxMs), OFFLINE_SHARE * roundMs));
    const onlineMs = roundMs - offlineMs;
    for (const [index, cards] of stretches.entries()) {
      const limitMs = Math.floor(onlineMs / stretches.length);
      const offsetMs = from + index * limitMs;
      const stretchParts = cards.map(([{ family }, kind]) => ({ family, kinds: [kind] }));
      const stretch = generateStretches(stretchParts, nodes, roundRandom.fork(index), { ...times, limitMs });
      // `keepsLength` is dropped, because a late fault would reach into the next stretch.
      for (const { start, end, plan } of stretch)
        faults.push({ start: start + offsetMs, end: end + offsetMs, plan });
    }
    if (longFault !== undefined)
      faults.push({ start: from + onlineMs, end: from + roundMs, plan: longFault.plan });
  }
  return faults.map((fault, id) => ({ ...fault, id }));
}

function divideIntoRounds(limitMs: number): Span[] {
  const count = Math.max(1, Math.round(limitMs / ROUND_MS));
  const findStart = (index: number): number => Math.round((index * limitMs) / count);
  return Array.from({ length: count }, (_, index) => ({ from: findStart(index), to: findStart(index + 1) }));
}

function listConnectionFamilies(
  cards: readonly Card[],
  nodes: readonly NodeId[],
  random: Random,
): ConnectionFamily[] {
  const cardsByFamily = Map.groupBy(cards, ([{ family }]) => family.name);
  return [...cardsByFamily].map(([name, familyCards]) => ({
    kindCount: familyCards.length,
    planFault: createPlanner(familyCards, nodes, random.fork(name)),
  }));
}

function groupCards(parts: readonly NemesisPart[]): Partial<Record<FaultClass, Card[]>> {
  const cards = parts.flatMap((part) => part.kinds.map((kind): Card => [part, kind]));
  return Object.groupBy(cards, classifyFault);
}

export function findLongestFaultMs(faults: readonly TimedFault[]): number {
  return faults.reduce((longest, { start, end }) => Math.max(longest, end - start), 0);
}

/** The stretch to which a kind of fault belongs. A family with its own range of lengths (`lastsMs`) is long. */
export function classifyFault([{ family }, kind]: Card): FaultClass {
  if (family.lastsMs !== undefined) return 'long';
  const abilities = requiredAbilities(family, kind);
  const isOfConnections =
    abilities.length > 0 && abilities.every((ability) => ability === 'statements' || ability === 'steps');
  return isOfConnections ? 'ofConnections' : 'ofNodes';
}

/** Plans a long fault that ends with the round. Undefined if the round is too short for the fault. */
function placeLongFault(planFault: Planner, { from, to }: Span, random: Random): TimedFault | undefined {
  const { plan, lastsMs } = planFault();
  const [minMs, maxMs] = lastsMs ?? [0, 0];
  const availableMs = to - from - REST_OF_ROUND_MS_MIN;
  if (availableMs < minMs) return undefined;
  return { start: to - Math.round(random.between(minMs, Math.min(maxMs, availableMs))), end: to, plan };
}

/** Fills the span with one fault after another, with random lengths and pauses. */
function placeNodeFaults(
  planFault: Planner,
  { from, to }: Span,
  intervalMs: number,
  random: Random,
): TimedFault[] {
  const pickMs = ({ min, max }: typeof NODE_FAULT.gap): number =>
    Math.ceil(random.between(min, max) * intervalMs);
  const faults: TimedFault[] = [];
  let start = from + pickMs(NODE_FAULT.gap);
  while (start < to) {
    const end = Math.min(to, start + pickMs(NODE_FAULT.length));
    faults.push({ start, end, plan: planFault().plan });
    start = end + pickMs(NODE_FAULT.gap);
  }
  return faults;
}

/** Fills the span with the faults of each family. Even a short span gets as many faults as the family has kinds. */
function placeConnectionFaults(
  families: readonly ConnectionFamily[],
  span: Span,
  intervalMs: number,
): TimedFault[] {
  const slots = Math.round(((span.to - span.from) * CONNECTION_FAULT.perInterval) / intervalMs);
  return families.flatMap(({ kindCount, planFault }) =>
    spreadEvenly(planFault, Math.max(kindCount, slots), span),
  );
}

/** Divides the span into `count` equal slots, and puts a fault at the end of each slot. */
function spreadEvenly(planFault: Planner, count: number, { from, to }: Span): TimedFault[] {
  const timeAfter = (slots: number): number => Math.round(from + (slots * (to - from)) / count);
  return Array.from({ length: count }, (_, slot) => ({
    start: timeAfter(slot + 1 - CONNECTION_FAULT.share),
    end: timeAfter(slot + 1),
    plan: planFault().plan,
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
