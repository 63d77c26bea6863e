/**
 * Makes the schedule of a run before the run begins, so that one seed gives the same faults at the same offsets on a
 * machine of any speed. A user may give the faults instead, and the seed then decides only what the user has left open.
 *
 * Each family has its own random stream. Faults of different families overlap, and faults of one family do not. Kinds
 * are dealt like cards from a shuffled deck: with independent choices, a run of half a minute often has no restart of
 * all nodes at once, and a Raft that forgets its votes passes.
 */
import { splitKind, type FaultFamily, type FaultPlan } from '../../cluster/fault.ts';
import { isJsonObject, defined, type Json } from '../../base/json.ts';
import { formatCount } from '../../base/words.ts';
import { LIMITS, withinLimit } from '../../base/limits.ts';
import type { NodeId } from '../../node/program.ts';
import { createRandom, type Random } from '../../base/random.ts';
import { findFamily, type NemesisPart } from './nemesis-spec.ts';
import type { TestPlan } from '../../store/results.ts';
import type { Trigger, Until } from './triggers.ts';

/** A fault with its times, in milliseconds since the start of the test. */
export interface ScheduledFault {
  /** A number that is unique within the run. */
  readonly id: number;
  /** When the fault is injected. */
  readonly start: number;
  /** When the fault is healed. */
  readonly end: number;
  /** An event for which the fault waits, beginning at `start`. After the event, the fault lasts for `end - start`. */
  readonly trigger?: Trigger;
  /** Keeps the fault active until this event, such as a failover. `end` and all later faults count from the event. */
  readonly until?: Until;
  /** For the kind `leader`: which member gets the fault if no leader is found, as an index into the members. */
  readonly standIn?: number;
  /**
   * Set to true to keep the fault's duration if the nemesis injects it late. All later faults then move too.
   * Otherwise, a fault that begins after its planned end is healed at once.
   */
  readonly keepsLength?: boolean;
  /** In a run in steps: set to true to hit the planned nodes, whichever node the step attacks. */
  readonly keepsNodes?: boolean;
  /** The fault's type, kind and parameters. */
  readonly plan: FaultPlan;
}

export type TimedFault = Omit<ScheduledFault, 'id'>;
export type Span = Pick<ScheduledFault, 'start' | 'end'>;

/** A fault as a user writes it down. Times are in milliseconds since the start of the test. */
export interface GivenFault {
  readonly family: string;
  /** A kind as after `family:` in `--nemesis`, without `@…`. */
  readonly kind: string;
  /** The nodes to affect, for families that can be aimed. */
  readonly aim?: string;
  /** Fixed parameters. The others are picked at random. */
  readonly parameters?: Json;
  /** When the fault begins, or from when on it waits for its trigger; 0 unless given. */
  readonly start?: number;
  readonly trigger?: Trigger;
  /** Holds the fault until this event. `lastsMs` and the times of later faults then count from the event. */
  readonly until?: Until['event'];
  /**
   * When the fault is healed, or how long it lasts. Without either, it lasts until its event, or else until the end of
   * the test.
   */
  readonly end?: number;
  readonly lastsMs?: number;
}

/** A fault that begins after this share of a run may have no time to take effect. */
const EARLY_SHARE = 0.8;

export interface ScheduleRequest {
  readonly plan: Pick<TestPlan, 'nodes' | 'seed' | 'timeLimitMs' | 'intervalMs'>;
  readonly nemesis: readonly NemesisPart[];
  readonly faults?: readonly GivenFault[] | undefined;
  readonly startMs?: number;
  /** The families that must have a fault, and not only at the very end, however short the run is. */
  readonly required?: readonly NemesisPart[];
}

/** The user's faults if there are any, and otherwise the random faults that `generate` picks from the plan's seed. */
export function createTestSchedule(
  { plan, nemesis, faults, startMs = 0, required = [] }: ScheduleRequest,
  generate = generateSchedule,
): ScheduledFault[] {
  const { nodes, timeLimitMs: limitMs, intervalMs } = plan;
  const random = createRandom(plan.seed).fork('nemesis');
  const families = nemesis.map(({ family }) => family);
  if (faults !== undefined) return buildSchedule(faults, families, nodes, random, limitMs);
  const drawn = generate(nemesis, nodes, random, { startMs, limitMs, intervalMs });
  const lengthMs = limitMs - startMs;
  // A required family without an early fault is planned again, at an interval that gives it one.
  const early = drawn.filter(({ start }) => start < startMs + EARLY_SHARE * lengthMs);
  const missing = required.filter(({ family }) => early.every((fault) => fault.plan.family !== family.name));
  const kept = drawn.filter((fault) => missing.every(({ family }) => family.name !== fault.plan.family));
  const added = generateSchedule(missing, nodes, random, { startMs, limitMs, intervalMs: lengthMs / 2 });
  return numberFaults([...kept, ...added]);
}

export function buildSchedule(
  faults: readonly GivenFault[],
  families: readonly FaultFamily[],
  nodes: readonly NodeId[],
  random: Random,
  timeLimitMs: number,
): ScheduledFault[] {
  return faults.map((given, id) => {
    const { kind, aim, parameters, start = 0, trigger, until, end } = given;
    // A held fault must last at least 1 ms, because an end at the time of the start would not wait for the event.
    const lastsMs = until === undefined ? given.lastsMs : Math.max(1, given.lastsMs ?? 0);
    const family = findFamily('the schedule', given.family, { families });
    const generated = family.plan(kind, nodes, random.fork(`given/${id}`), aim);
    const defaultEnd = lastsMs === undefined ? Math.max(timeLimitMs, start) : start + lastsMs;
    return {
      id,
      start,
      end: end ?? defaultEnd,
      ...defined({ trigger, until: until && { event: until } }),
      plan: parameters === undefined ? generated : withGivenParameters(family, generated, parameters),
    };
  });
}

function withGivenParameters(family: FaultFamily, generated: FaultPlan, given: Json): FaultPlan {
  const defaults = findDefaults(family, generated.parameters, given);
  return { ...generated, parameters: mergeParameters(defaults, given) };
}

/** The values for omitted parameters: the random ones, and any that the family needs because of the given values. */
export function findDefaults(family: FaultFamily, generated: Json, given: Json): Json {
  const merged = mergeParameters(generated, given);
  return isJsonObject(merged) ? mergeParameters(generated, family.addedToGiven?.(merged) ?? {}) : generated;
}

/** Given fields override generated fields. If either value is not an object, the given value replaces the other. */
export function mergeParameters(generated: Json, given: Json): Json {
  return isJsonObject(generated) && isJsonObject(given) ? { ...generated, ...given } : given;
}

/** How faults follow each other. The ranges are shares of the *interval*, the mean time between two faults. */
export interface Rhythm {
  /** The pause before a fault. It lets clients get work done. */
  readonly gap: readonly [min: number, max: number];
  readonly length: readonly [min: number, max: number];
  /** The share of faults after which the next fault begins without a gap. */
  readonly noGapShare: number;
}

/**
 * Short and long faults find different bugs. Without a gap, a minority that fell behind can become part of a majority
 * before it has caught up.
 */
const USUAL_RHYTHM: Rhythm = { gap: [0.2, 0.8], length: [0.1, 0.9], noGapShare: 0.3 };

export interface ScheduleTimes {
  readonly startMs?: number;
  /** All faults end by this time, which is usually the run's time limit. */
  readonly limitMs: number;
  readonly intervalMs: number;
}

/** All faults are generated before the run begins. Throws a UsageError if there would be too many. */
export function assertFaultCountWithinLimit(parts: readonly NemesisPart[], times: ScheduleTimes): void {
  const count = parts.length === 0 ? 0 : Math.round((parts.length * times.limitMs) / times.intervalMs);
  const advice = `about ${formatCount(count)}; use a shorter run, or a longer interval between faults`;
  withinLimit(LIMITS.faults, '--time-limit', count, advice);
}

export function generateSchedule(
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  random: Random,
  times: ScheduleTimes,
): ScheduledFault[] {
  assertFaultCountWithinLimit(parts, times);
  const faults = parts.flatMap(({ family, kinds }) => {
    const familyRandom = random.fork(family.name);
    // The family's favourite kinds are in the deck twice, so they come twice as often.
    const favourites = kinds.filter((kind) => family.favourites?.includes(kind));
    const deal = createFaultDealer([{ family, kinds: [...kinds, ...favourites] }], nodes, familyRandom);
    return repeatFaults(deal, USUAL_RHYTHM, times, familyRandom);
  });
  return numberFaults(faults);
}

export function repeatFaults(
  deal: () => FaultPlan,
  { gap, length, noGapShare }: Rhythm,
  { startMs = 0, limitMs, intervalMs }: ScheduleTimes,
  random: Random,
): TimedFault[] {
  const faults: TimedFault[] = [];
  let start = startMs + random.between(...gap) * intervalMs;
  while (start < limitMs) {
    const plan = deal();
    const end = Math.min(limitMs, start + random.between(...length) * intervalMs);
    faults.push({ start: Math.round(start), end: Math.round(end), plan });
    const gapMs = random.between(...gap) * intervalMs;
    start = random.chance(noGapShare) ? end : end + gapMs;
  }
  return faults;
}

export function numberFaults(faults: readonly TimedFault[]): ScheduledFault[] {
  return faults.toSorted((a, b) => a.start - b.start).map((fault, id) => ({ ...fault, id }));
}

export function findLongestFaultMs(faults: readonly Span[]): number {
  return faults.reduce((longest, { start, end }) => Math.max(longest, end - start), 0);
}

/** Returns a function that plans the next fault, from one deck with all kinds of these families. */
export function createFaultDealer(
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  random: Random,
): () => FaultPlan {
  const cards = parts.flatMap(({ family, kinds }) => kinds.map((kind) => ({ family, ...splitKind(kind) })));
  const deal = createDealer(cards, random.fork('kinds'));
  return () => {
    const { family, kind, aim } = deal();
    return family.plan(kind, nodes, random, aim);
  };
}

/** Returns a function that deals cards in random order. Each card comes once before any card comes again. */
export function createDealer<Card>(deck: readonly Card[], random: Random): () => Card {
  let remaining: Card[] = [];
  return () => {
    if (remaining.length === 0) remaining = random.shuffle(deck);
    return remaining.pop() as Card;
  };
}

/** The faults with the same start form one step. The steps are in the order of their starts. */
export function groupSteps(schedule: readonly ScheduledFault[]): ScheduledFault[][] {
  return [...Map.groupBy(schedule, ({ start }) => start).values()].sort(([a], [b]) => a.start - b.start);
}

/** The families that occur in the schedule or in `names`, each with its kinds that occur in the schedule. */
export function listScheduledFamilies(
  schedule: readonly { readonly plan: Pick<FaultPlan, 'family' | 'kind'> }[],
  families: readonly FaultFamily[],
  names: readonly string[] = [],
): NemesisPart[] {
  const byFamily = Map.groupBy(schedule, ({ plan }) => plan.family);
  return families.flatMap((family) => {
    const scheduled = byFamily.get(family.name) ?? [];
    if (scheduled.length === 0 && !names.includes(family.name)) return [];
    return [{ family, kinds: [...new Set(scheduled.map(({ plan }) => plan.kind))] }];
  });
}
