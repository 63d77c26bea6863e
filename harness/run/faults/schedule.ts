/**
 * The fault schedule: which fault begins and ends when. It is generated from the seed up front, so that the
 * same seed gives the same faults at the same offsets on a machine of any speed. A user may give the faults instead;
 * then the seed decides only what is left open. The current leader is looked up when a fault begins.
 *
 * Each family has its own random stream. Faults of different families overlap, faults of one family do not. Kinds
 * are dealt like cards from a shuffled deck: with independent choices, a run of half a minute often has no
 * restart of all nodes at once, and a Raft that forgets its votes passes.
 */
import { splitKind, type FaultFamily, type FaultPlan } from '../../cluster/fault.ts';
import type { Generator, GeneratorContext, OperationStep, Step } from '../../generator/generator.ts';
import { isJsonObject, defined, type Json, type JsonObject } from '../../base/json.ts';
import { formatCount } from '../../base/words.ts';
import { LIMITS, withinLimit } from '../../base/limits.ts';
import type { NodeId } from '../../node/program.ts';
import { createRandom, type Random } from '../../base/random.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { findFamily, type NemesisPart } from './nemesis-spec.ts';
import type { Pace, Until } from './pace.ts';
import type { TestPlan } from '../../store/results.ts';
import type { Trigger, Triggers } from './triggers.ts';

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
   * Set to true to keep the fault's duration if the nemesis injects it late. Later faults of the same type then move
   * too. Otherwise, a fault that begins after its planned end is healed at once.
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
  /** Exactly these faults, instead of random ones. */
  readonly faults?: readonly GivenFault[] | undefined;
}

/** The faults that the plan's seed gives, or the given ones with the rest of their parameters picked at random. */
export function scheduleFor(
  { plan, nemesis, faults }: ScheduleRequest,
  generate = generateSchedule,
): ScheduledFault[] {
  const { nodes, timeLimitMs, intervalMs } = plan;
  const random = createRandom(plan.seed).fork('nemesis');
  if (faults === undefined) return generate(nemesis, nodes, random, { limitMs: timeLimitMs, intervalMs });
  const families = nemesis.map(({ family }) => family);
  return buildSchedule(faults, families, nodes, random, timeLimitMs);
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
    // An end at the very time of the start would not wait for the event.
    const lastsMs = until === undefined ? given.lastsMs : Math.max(1, given.lastsMs ?? 0);
    const family = findFamily('the schedule', given.family, { families });
    const generated = family.plan(kind, nodes, random.fork(`given/${id}`), aim);
    return {
      id,
      start,
      end: end ?? (lastsMs === undefined ? Math.max(timeLimitMs, start) : start + lastsMs),
      ...defined({ trigger, until: until && { event: until } }),
      plan:
        parameters === undefined
          ? generated
          : {
              ...generated,
              parameters: mergeParameters(findDefaults(family, generated.parameters, parameters), parameters),
            },
    };
  });
}

/** The parameters that stand where a schedule gives none of its own. */
export function findDefaults(family: FaultFamily, generated: Json, given: Json): Json {
  const merged = mergeParameters(generated, given);
  return isJsonObject(merged) ? mergeParameters(generated, family.addedToGiven?.(merged) ?? {}) : generated;
}

export function mergeParameters(generated: Json, given: Json): Json {
  return isJsonObject(generated) && isJsonObject(given) ? { ...generated, ...given } : given;
}

/** The pause between two faults of a family, as a share of the interval. It lets clients get work done. */
const GAP = { min: 0.2, max: 0.8 };
/**
 * The share of faults that are followed by the next one of their family without a gap. A minority that fell behind can
 * then become part of a majority before it has caught up.
 */
const NO_GAP_SHARE = 0.3;
/** The length of a fault, as a share of the interval. Short and long faults find different bugs. */
const LENGTH = { min: 0.1, max: 0.9 };

export interface ScheduleTimes {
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
  const generated: Omit<ScheduledFault, 'id'>[] = [];
  for (const { family, kinds } of parts) {
    const stream = random.fork(family.name);
    const favourites = kinds.filter((kind) => family.favourites?.includes(kind));
    const nextKind = createDealer([...kinds, ...favourites], stream.fork('kinds'));
    let clock = stream.between(GAP.min, GAP.max) * times.intervalMs;
    while (clock < times.limitMs) {
      const { kind, aim } = splitKind(nextKind());
      const plan = family.plan(kind, nodes, stream, aim);
      const end = Math.min(times.limitMs, clock + stream.between(LENGTH.min, LENGTH.max) * times.intervalMs);
      generated.push({ start: Math.round(clock), end: Math.round(end), plan });
      const gap = stream.between(GAP.min, GAP.max) * times.intervalMs;
      clock = stream.chance(NO_GAP_SHARE) ? end : end + gap;
    }
  }
  generated.sort((a, b) => a.start - b.start);
  return generated.map((fault, id) => ({ id, ...fault }));
}

/** Deals kinds in random order: each comes up once before any comes up again, so that a short test meets them all. */
export function createDealer<Card>(deck: readonly Card[], random: Random): () => Card {
  let left: Card[] = [];
  return () => {
    if (left.length === 0) left = random.shuffle(deck);
    return left.pop() as Card;
  };
}

/** The faults of a run in steps, step by step (drive/steps/faults.ts). */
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
    const own = byFamily.get(family.name) ?? [];
    if (own.length === 0 && !names.includes(family.name)) return [];
    return [{ family, kinds: [...new Set(own.map(({ plan }) => plan.kind))] }];
  });
}

/**
 * The schedule as operations of the nemesis, `start-<family>` and `stop-<family>`, each at its time. A fault with a
 * trigger begins when `triggers` says that its event has happened. While the nemesis waits for `recovery`, it heals all
 * faults and begins none; the later ones are then delayed. A family waits while the `nemesis` probes its latest fault.
 * The `pace` stops the schedule for the faults that wait for events.
 */
export function scheduleGenerator(
  schedule: readonly ScheduledFault[],
  triggers?: Timing['triggers'],
  recovery: Timing['recovery'] = { isWaiting: false, delayNs: 0, quietUntilNs: 0 },
  nemesis: Timing['nemesis'] = { probing: [] },
  pace: Timing['pace'] = { version: 0, toActualNs: (plannedNs) => plannedNs, mayBegin: () => true },
): Generator {
  const isPaced = schedule.some(({ until }) => until !== undefined);
  const timing = { triggers, recovery, nemesis, pace, isPaced, lagsNs: new Map<string, number>() };
  return new ScheduleGenerator(buildQueues(schedule), [], timing);
}

/** A linked list: a waiting fault, and those that cannot begin before it. */
interface FaultQueue {
  readonly fault: ScheduledFault;
  /** The fault's position in the schedule, which breaks ties. */
  readonly position: number;
  /** The planned start. Undefined if the fault waits for a trigger. */
  readonly startNs: number | undefined;
  readonly family: string;
  readonly rest: FaultQueue | undefined;
}

/**
 * Sorts the faults into queues, so that a step looks at a few faults instead of hundreds. The faults of a family move
 * together, so they share a queue as long as their starts ascend. A fault with a trigger has a queue of its own.
 */
function buildQueues(schedule: readonly ScheduledFault[]): FaultQueue[] {
  const queues: FaultQueue[] = [];
  for (let position = schedule.length - 1; position >= 0; position--) {
    const fault = schedule[position];
    const { family } = fault.plan;
    const startNs = fault.trigger === undefined ? Math.round(fault.start * NANOS_PER_MS) : undefined;
    const at = queues.findIndex(
      (queue) =>
        queue.family === family &&
        startNs !== undefined &&
        queue.startNs !== undefined &&
        startNs <= queue.startNs,
    );
    if (at === -1) queues.push({ fault, position, startNs, family, rest: undefined });
    else queues[at] = { fault, position, startNs, family, rest: queues[at] };
  }
  return queues;
}

/** What moves faults away from their planned times. */
interface Timing {
  readonly triggers: Pick<Triggers, 'due'> | undefined;
  readonly recovery: { readonly isWaiting: boolean; readonly delayNs: number; readonly quietUntilNs: number };
  readonly nemesis: { readonly probing: readonly string[]; isProbing?(id: number): boolean };
  readonly pace: Pick<Pace, 'version' | 'toActualNs' | 'mayBegin'>;
  readonly isPaced: boolean;
  /** How far each family is behind its plan; see `ScheduledFault.keepsLength`. */
  readonly lagsNs: ReadonlyMap<string, number>;
}

/** A fault that has begun. */
interface ActiveFault {
  readonly fault: ScheduledFault;
  /** How far its end has moved, apart from the pace. */
  readonly shiftNs: number;
}

/** The next operation of the nemesis. */
interface DueOperation extends ActiveFault {
  readonly at: number;
  readonly begins: boolean;
}

class ScheduleGenerator implements Generator {
  readonly #waiting: readonly FaultQueue[];
  readonly #active: readonly ActiveFault[];
  readonly #timing: Timing;
  /** Caches the next step unless it depends on a trigger: the interpreter asks thousands of times before taking it. */
  #cached: { step: Step; delayNs: number; probing: readonly string[]; version: number } | undefined;

  constructor(waiting: readonly FaultQueue[], active: readonly ActiveFault[], timing: Timing) {
    this.#waiting = waiting;
    this.#active = active;
    this.#timing = timing;
  }

  next(context: GeneratorContext): Step {
    if (this.#waiting.length === 0 && this.#active.length === 0) return undefined;
    if (!context.free.includes('nemesis')) return 'pending';
    const { isWaiting, delayNs } = this.#timing.recovery;
    if (isWaiting) {
      const newest = this.#active.at(-1);
      return newest === undefined
        ? 'pending'
        : this.#stepTo({ ...newest, at: context.time, begins: false }, context.time);
    }
    const { probing } = this.#timing.nemesis;
    const { version } = this.#timing.pace;
    const cached = this.#cached;
    if (cached?.delayNs === delayNs && cached.probing === probing && cached.version === version)
      return cached.step;
    const next = this.#findNextDue(context.time);
    const step = next === undefined ? 'pending' : this.#stepTo(next, context.time);
    if (this.#waiting.every(({ startNs, fault }) => startNs !== undefined && fault.until === undefined))
      this.#cached = { step, delayNs, probing, version };
    return step;
  }

  #stepTo(due: DueOperation, now: number): OperationStep {
    const { at, begins, fault } = due;
    const { id, plan, trigger } = fault;
    const waited = trigger === undefined ? {} : { trigger: trigger as unknown as JsonObject };
    const value = begins ? { id, kind: plan.kind, parameters: plan.parameters, ...waited } : { id };
    const f = `${begins ? 'start' : 'stop'}-${plan.family}`;
    const rest = begins
      ? this.#afterStart(due, now)
      : new ScheduleGenerator(
          this.#waiting,
          this.#active.filter((other) => other.fault !== fault),
          this.#timing,
        );
    return { operation: { f, value, time: at, thread: 'nemesis' }, next: rest };
  }

  #afterStart({ at, fault, shiftNs }: DueOperation, now: number): ScheduleGenerator {
    const waiting = this.#waiting
      .map((queue) => (queue.fault === fault ? queue.rest : queue))
      .filter((queue) => queue !== undefined);
    if (fault.keepsLength !== true || fault.trigger !== undefined)
      return new ScheduleGenerator(waiting, [...this.#active, { fault, shiftNs }], this.#timing);
    const { recovery, lagsNs, pace } = this.#timing;
    const startNs = pace.toActualNs(Math.round(fault.start * NANOS_PER_MS)) ?? now;
    const lagNs = Math.max(at, now) - startNs - recovery.delayNs;
    const timing = { ...this.#timing, lagsNs: new Map(lagsNs).set(fault.plan.family, lagNs) };
    return new ScheduleGenerator(waiting, [...this.#active, { fault, shiftNs: shiftNs + lagNs }], timing);
  }

  /** The earliest operation. On a tie, one fault starts before another ends, so that no gap lies between them. */
  #findNextDue(now: number): DueOperation | undefined {
    const { triggers, recovery, nemesis, pace, isPaced, lagsNs } = this.#timing;
    const { delayNs, quietUntilNs } = recovery;
    // The steps of a chain follow each other more closely than a probe takes, so each waits only for its own probe.
    const waitsForProbe = ({ id, plan }: ScheduledFault): boolean =>
      isPaced ? nemesis.isProbing?.(id) === true : nemesis.probing.includes(plan.family);
    let first: DueOperation | undefined;
    let firstPosition = 0;
    for (const { fault, position, startNs, family } of this.#waiting) {
      const start = startNs === undefined ? triggers?.due(fault.id) : pace.toActualNs(startNs);
      if (start === undefined || waitsForProbe(fault)) continue;
      const lagNs = startNs === undefined ? 0 : (lagsNs.get(family) ?? 0);
      const at = Math.max(start + delayNs + lagNs, quietUntilNs);
      if (first !== undefined && (at > first.at || (at === first.at && position > firstPosition))) continue;
      const waitedNs = startNs === undefined ? start - fault.start * NANOS_PER_MS : 0;
      first = { at, begins: true, fault, shiftNs: waitedNs + delayNs };
      firstPosition = position;
    }
    if (first?.fault.until !== undefined && first.at <= now && !pace.mayBegin(first.fault)) first = undefined;
    for (const { fault, shiftNs } of this.#active) {
      const plannedNs = fault.end * NANOS_PER_MS;
      const endNs = fault.trigger === undefined ? pace.toActualNs(Math.round(plannedNs)) : plannedNs;
      if (endNs === undefined || waitsForProbe(fault)) continue;
      const at = Math.round(endNs + shiftNs);
      if (first === undefined || at < first.at) first = { at, begins: false, fault, shiftNs };
    }
    return first;
  }

  update(): Generator {
    return this;
  }
}
