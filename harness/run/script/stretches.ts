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
 * stretch, so no kill can hide the consequences of an outage. Devices have longer rounds in another order.
 */
import type { Random } from '../../base/random.ts';
import { type FaultFamily, type FaultPlan, requiredAbilities } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import { type NemesisPart, filterKinds } from './nemesis-spec.ts';
import {
  type Rhythm,
  type ScheduledFault,
  type ScheduleTimes,
  type Span,
  type TimedFault,
  assertFaultCountWithinLimit,
  createFaultDealer,
  numberFaults,
  repeatFaults,
} from './schedule.ts';

/** The intended length of a round. The time limit is divided into equal rounds of about this length. */
const ROUND_MS = 30_000;
/** The length of a round for devices, which are offline for minutes. It is also their default time limit. */
export const DEVICE_ROUND_MS = 160_000;
/** A device is offline for at most this share of a round, so that a short round has time for other faults. */
const OFFLINE_SHARE = 0.8;
/** The time that a long fault must leave for the rest of its round. A round that is too short gets no long fault. */
const REST_OF_ROUND_MS_MIN = 5000;
/**
 * The time without faults at the start of a run, in which connection pools can connect. It lasts `ms` milliseconds, or
 * `share` of the first stretch if that is shorter.
 */
const WARM_UP = { ms: 1000, share: 0.2 };
/** Faults of connections take no time to inject, so this many fit into an interval. Each nearly fills its slot. */
const CONNECTION_SLOTS_PER_INTERVAL = 2;
const CONNECTION_RHYTHM: Rhythm = { gap: [0.15, 0.15], length: [0.85, 0.85], noGapShare: 0 };
const NODE_RHYTHM: Rhythm = { gap: [0.15, 0.4], length: [0.1, 0.7], noGapShare: 0 };

type FaultClass = 'long' | 'ofNodes' | 'ofConnections';

interface Layout {
  readonly countRounds: (lengthMs: number) => number;
  /** The stretches before the long fault. Those that have faults share the time equally. */
  readonly order: readonly Exclude<FaultClass, 'long'>[];
  /** The time before a long fault in which instances restart and workers catch up, so it meets a system at rest. */
  readonly quietMs: number;
  /**
   * Whether the last round's faults of connections keep their length. One that waits for a commit can outlast its slot,
   * and the next would be healed at once. Elsewhere, the delay would move later rounds or a device's time offline.
   */
  readonly keepsLastLengths: boolean;
  /** The length of the long fault, from its family's range. Undefined if the round is too short for one. */
  pickLongMs(range: readonly [number, number], roundMs: number, random: Random): number | undefined;
}

const INSTANCES: Layout = {
  countRounds: (lengthMs) => Math.round(lengthMs / ROUND_MS),
  order: ['ofConnections', 'ofNodes'],
  quietMs: 2500,
  keepsLastLengths: true,
  pickLongMs([minMs, maxMs], roundMs, random) {
    const availableMs = roundMs - REST_OF_ROUND_MS_MIN;
    return availableMs < minMs ? undefined : random.between(minMs, Math.min(maxMs, availableMs));
  },
};

/** Nodes come first: a later restart could excuse the loss of edits, and would reconnect a device that has given up. */
const DEVICES: Layout = {
  countRounds: (lengthMs) => Math.floor(lengthMs / DEVICE_ROUND_MS),
  order: ['ofNodes', 'ofConnections'],
  quietMs: 0,
  keepsLastLengths: false,
  pickLongMs: (range, roundMs, random) => Math.min(random.between(...range), OFFLINE_SHARE * roundMs),
};

export const generateStretches = generateRounds.bind(undefined, INSTANCES);
export const generateDeviceStretches = generateRounds.bind(undefined, DEVICES);

/** The stretch to which a kind of fault belongs. A family with its own range of lengths (`lastsMs`) is long. */
export function classifyFault(family: FaultFamily, kind: string): FaultClass {
  if (family.lastsMs !== undefined) return 'long';
  const abilities = requiredAbilities(family, kind);
  const isOfConnections =
    abilities.length > 0 && abilities.every((ability) => ability === 'statements' || ability === 'steps');
  return isOfConnections ? 'ofConnections' : 'ofNodes';
}

function generateRounds(
  layout: Layout,
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  random: Random,
  times: ScheduleTimes,
): ScheduledFault[] {
  assertFaultCountWithinLimit(parts, times);
  const { startMs = 0, limitMs, intervalMs } = times;
  const select = (wanted: FaultClass): NemesisPart[] =>
    filterKinds(parts, (family, kind) => classifyFault(family, kind) === wanted);
  const order = layout.order.filter((faultClass) => select(faultClass).length > 0);
  const dealLong = createFaultDealer(select('long'), nodes, random.fork('long'));
  const dealOfNodes = createFaultDealer(select('ofNodes'), nodes, random.fork('nodes'));
  // The families of connection faults overlap in time, so each has its own deck.
  const connectionDecks = select('ofConnections').map((part) => ({
    size: part.kinds.length,
    deal: createFaultDealer([part], nodes, random.fork(part.family.name)),
  }));

  const placeLongFault = ({ start, end }: Span): TimedFault | undefined => {
    if (select('long').length === 0) return undefined;
    const plan = dealLong();
    const range = parts.find(({ family }) => family.name === plan.family)?.family.lastsMs;
    const lastsMs = Math.round((range && layout.pickLongMs(range, end - start, random)) ?? 0);
    return lastsMs > 0 ? { start: end - lastsMs, end, plan } : undefined;
  };
  const rounds = divide({ start: startMs, end: limitMs }, Math.max(1, layout.countRounds(limitMs - startMs)));
  const faults = rounds.flatMap((round) => {
    const long = placeLongFault(round);
    const end = long === undefined ? round.end : long.start - layout.quietMs;
    const keepsLength = layout.keepsLastLengths && round.end === limitMs;
    const stretches = divide({ start: round.start, end }, order.length).flatMap((span, index) => {
      const spanTimes = { startMs: span.start, limitMs: span.end, intervalMs };
      if (order[index] === 'ofNodes') return repeatFaults(dealOfNodes, NODE_RHYTHM, spanTimes, random);
      const placed = connectionDecks.flatMap((deck) => placeConnectionFaults(deck, span, intervalMs, random));
      return keepsLength ? placed.map((fault) => ({ ...fault, keepsLength })) : placed;
    });
    return long === undefined ? stretches : [...stretches, long];
  });
  return numberFaults(faults);
}

function divide({ start, end }: Span, count: number): Span[] {
  const findStart = (index: number): number => Math.round(start + (index * (end - start)) / count);
  return Array.from({ length: count }, (_, i) => ({ start: findStart(i), end: findStart(i + 1) }));
}

/** Fills the span with the faults of one family. Even a short span gets each kind of the deck. */
function placeConnectionFaults(
  deck: { readonly size: number; readonly deal: () => FaultPlan },
  { start, end }: Span,
  intervalMs: number,
  random: Random,
): TimedFault[] {
  const startMs = start === 0 ? Math.min(WARM_UP.ms, WARM_UP.share * end) : start;
  const slots = Math.round(((end - startMs) * CONNECTION_SLOTS_PER_INTERVAL) / intervalMs);
  const slotMs = (end - startMs) / Math.max(deck.size, slots);
  return repeatFaults(deck.deal, CONNECTION_RHYTHM, { startMs, limitMs: end, intervalMs: slotMs }, random);
}
