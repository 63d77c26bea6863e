/**
 * Makes the fault *schedule* of a run: which fault begins and ends when. The planner (harness/plan) and the strategies
 * of searches call this file before the run, and compile.ts makes a script of the result. So the same seed gives the
 * same faults at the same offsets on a machine of any speed. A user may give the faults instead, and the seed then
 * decides only what the user has left open. The last two functions list the steps and the families of a schedule.
 *
 * A *family* is a fault type, such as `kill`, and a *kind* is one of its variants, such as `kill:leader`. Each family
 * has its own random stream. Faults of different families overlap, and faults of one family do not. Kinds are dealt
 * like cards from a shuffled deck: with independent choices, a run of half a minute often has no restart of all nodes
 * at once, and a Raft that forgets its votes passes.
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

export interface ScheduleRequest {
  readonly plan: Pick<TestPlan, 'nodes' | 'seed' | 'timeLimitMs' | 'intervalMs'>;
  readonly nemesis: readonly NemesisPart[];
  /** The faults that the user has given. If undefined, the faults are picked at random. */
  readonly faults?: readonly GivenFault[] | undefined;
}

/**
 * The schedule of a test: the user's faults if there are any, and otherwise random faults from the plan's seed.
 *
 * @param generate picks the random faults; applications have their own function (stretches.ts)
 */
export function createTestSchedule(
  { plan, nemesis, faults }: ScheduleRequest,
  generate = generateSchedule,
): ScheduledFault[] {
  const { nodes, timeLimitMs, intervalMs } = plan;
  const random = createRandom(plan.seed).fork('nemesis');
  if (faults === undefined) return generate(nemesis, nodes, random, { limitMs: timeLimitMs, intervalMs });
  const families = nemesis.map(({ family }) => family);
  return buildSchedule(faults, families, nodes, random, timeLimitMs);
}

/** Adds faults of each of these families that chance has left out of a short schedule, or has put at its very end. */
export function withEachFamily(
  schedule: readonly ScheduledFault[],
  parts: readonly NemesisPart[],
  { nodes, seed, limitMs }: Pick<TestPlan, 'nodes' | 'seed'> & { readonly limitMs: number },
): readonly ScheduledFault[] {
  const isScheduled = ({ family }: NemesisPart): boolean =>
    schedule.some(({ plan, start }) => plan.family === family.name && start < GAP.max * limitMs);
  const missing = parts.filter((part) => !isScheduled(part));
  if (missing.length === 0) return schedule;
  const kept = schedule.filter(({ plan }) => !missing.some(({ family }) => family.name === plan.family));
  const added = generateSchedule(missing, nodes, createRandom(seed).fork('missing'), {
    limitMs,
    intervalMs: limitMs / 2,
  });
  return [...kept, ...added].sort((a, b) => a.start - b.start).map((fault, id) => ({ ...fault, id }));
}

/** Turns a user's faults into a schedule. Missing parameters are picked at random. */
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

/**
 * The values of the parameters that the user omits: the randomly generated values, plus any parameters that the family
 * needs because of the given values.
 */
export function findDefaults(family: FaultFamily, generated: Json, given: Json): Json {
  const merged = mergeParameters(generated, given);
  return isJsonObject(merged) ? mergeParameters(generated, family.addedToGiven?.(merged) ?? {}) : generated;
}

/** Given fields override generated fields. If either value is not an object, the given value replaces the other. */
export function mergeParameters(generated: Json, given: Json): Json {
  return isJsonObject(generated) && isJsonObject(given) ? { ...generated, ...given } : given;
}

/** The pause between two faults of a family, as a share of the interval. It lets clients get work done. */
const GAP = { min: 0.2, max: 0.8 };
/**
 * The share of faults after which the family's next fault begins without a gap. A minority that fell behind can then
 * become part of a majority before it has caught up.
 */
const NO_GAP_SHARE = 0.3;
/** The length of a fault, as a share of the interval. Short and long faults find different bugs. */
const LENGTH = { min: 0.1, max: 0.9 };

export interface ScheduleTimes {
  /** The run's time limit. All faults end by then. */
  readonly limitMs: number;
  /** The mean time between two faults of a family. */
  readonly intervalMs: number;
}

/** All faults are generated before the run begins. Throws a UsageError if there would be too many. */
export function assertFaultCountWithinLimit(parts: readonly NemesisPart[], times: ScheduleTimes): void {
  const count = parts.length === 0 ? 0 : Math.round((parts.length * times.limitMs) / times.intervalMs);
  withinLimit(
    LIMITS.faults,
    '--time-limit',
    count,
    `about ${formatCount(count)}; use a shorter run, or a longer interval between faults`,
  );
}

/** Generates random faults of all families until the time limit. */
export function generateSchedule(
  parts: readonly NemesisPart[],
  nodes: readonly NodeId[],
  random: Random,
  times: ScheduleTimes,
): ScheduledFault[] {
  assertFaultCountWithinLimit(parts, times);
  const generated = parts.flatMap((part) =>
    generateFamilyFaults(part, nodes, random.fork(part.family.name), times),
  );
  generated.sort((a, b) => a.start - b.start);
  return generated.map((fault, id) => ({ id, ...fault }));
}

/** Generates one fault of the family after another. */
function generateFamilyFaults(
  { family, kinds }: NemesisPart,
  nodes: readonly NodeId[],
  random: Random,
  { limitMs, intervalMs }: ScheduleTimes,
): Omit<ScheduledFault, 'id'>[] {
  const pickMs = ({ min, max }: typeof GAP): number => random.between(min, max) * intervalMs;
  // The family's favourite kinds are in the deck twice, so they come twice as often.
  const favourites = kinds.filter((kind) => family.favourites?.includes(kind));
  const dealKind = createDealer([...kinds, ...favourites], random.fork('kinds'));
  const faults: Omit<ScheduledFault, 'id'>[] = [];
  let startMs = pickMs(GAP);
  while (startMs < limitMs) {
    const { kind, aim } = splitKind(dealKind());
    const plan = family.plan(kind, nodes, random, aim);
    const endMs = Math.min(limitMs, startMs + pickMs(LENGTH));
    faults.push({ start: Math.round(startMs), end: Math.round(endMs), plan });
    const gapMs = pickMs(GAP);
    startMs = random.chance(NO_GAP_SHARE) ? endMs : endMs + gapMs;
  }
  return faults;
}

/** Returns a function that deals cards in random order. Each card comes once before any card comes again. */
export function createDealer<Card>(deck: readonly Card[], random: Random): () => Card {
  let remaining: Card[] = [];
  return () => {
    if (remaining.length === 0) remaining = random.shuffle(deck);
    return remaining.pop() as Card;
  };
}

/**
 * A *run in steps* injects a few faults, waits until some node serves, and repeats that (drive/steps/). Returns the
 * faults of each step, in order. The faults of one step have the same `start`.
 */
export function groupSteps(schedule: readonly ScheduledFault[]): ScheduledFault[][] {
  return [...Map.groupBy(schedule, ({ start }) => start).values()].sort(([a], [b]) => a.start - b.start);
}

/** The families that occur in the schedule or in `names`, each with its kinds that occur in the schedule. */
export function listScheduledFamilies(
  schedule: readonly ScheduledFault[],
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
