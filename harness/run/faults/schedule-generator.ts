/**
 * Plays a fault schedule (schedule.ts) during a run. The generator yields the nemesis's operations, `start-<family>`
 * and `stop-<family>`, each at its time. A *family* is a fault type, such as `partition`. drive/main-phase.ts gives
 * this generator to the interpreter, beside the clients' generator.
 *
 * Five things move a fault away from its planned time:
 *
 * - A fault with a *trigger* begins only after an event, such as the election of a new leader (triggers.ts).
 * - When the clients stall, all faults are healed, and later faults are delayed by that wait (phases/recovery.ts).
 * - The *pace* stops the schedule's clock while a fault is held until a failover (pace.ts).
 * - A family waits while the nemesis is still confirming that family's previous fault with a probe.
 * - If a fault with `keepsLength` begins late, its end and the later faults of its family *lag* by the same time.
 */
import type { JsonObject } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Generator, GeneratorContext, OperationStep, Step } from '../../generator/generator.ts';
import type { Pace } from './pace.ts';
import type { ScheduledFault } from './schedule.ts';
import type { Triggers } from './trigger-watch.ts';

/** The parts of a run that move faults away from their planned times. */
interface TimingSources {
  readonly triggers: Pick<Triggers, 'due'> | undefined;
  /**
   * Whether a wait for recovery is under way, how far such waits have moved the schedule, and when faults may resume.
   */
  readonly recovery: { readonly isWaiting: boolean; readonly delayNs: number; readonly quietUntilNs: number };
  /** The families and faults that are being confirmed by a probe. If it is undefined, no fault waits for a probe. */
  readonly nemesis: { readonly probing: readonly string[]; isProbing?(id: number): boolean } | undefined;
  readonly pace: Pick<Pace, 'version' | 'toActualNs' | 'mayBegin'>;
}

interface Timing extends TimingSources {
  /** Whether any fault of the schedule is held until an event. */
  readonly isPaced: boolean;
  /** How far each family lags behind its planned times, by the family's name. */
  readonly lagsNs: ReadonlyMap<string, number>;
}

/** Without any sources, each fault begins and ends at its planned time. */
export function scheduleGenerator(
  schedule: readonly ScheduledFault[],
  sources: Partial<TimingSources> = {},
): Generator {
  const {
    triggers,
    nemesis,
    recovery = { isWaiting: false, delayNs: 0, quietUntilNs: 0 },
    pace = { version: 0, toActualNs: (plannedNs: number) => plannedNs, mayBegin: () => true },
  } = sources;
  const isPaced = schedule.some(({ until }) => until !== undefined);
  const timing = { triggers, recovery, nemesis, pace, isPaced, lagsNs: new Map<string, number>() };
  return new ScheduleGenerator(buildQueues(schedule), [], timing);
}

/** A linked list of faults that have not begun. The faults in `rest` cannot begin before `fault`. */
interface FaultQueue {
  readonly fault: ScheduledFault;
  /** The fault's position in the schedule, which breaks ties. */
  readonly position: number;
  readonly rest: FaultQueue | undefined;
}

const hasTrigger = ({ trigger }: ScheduledFault): boolean => trigger !== undefined;
const toPlannedStartNs = ({ start }: ScheduledFault): number => Math.round(start * NANOS_PER_MS);

/**
 * Sorts the faults into queues, so that finding the next fault looks at a few heads instead of hundreds of faults. The
 * lists are built from their ends, so the schedule is read backwards.
 */
function buildQueues(schedule: readonly ScheduledFault[]): FaultQueue[] {
  const queues: FaultQueue[] = [];
  for (let position = schedule.length - 1; position >= 0; position--) {
    const fault = schedule[position];
    const index = queues.findIndex((queue) => alwaysPrecedes(fault, queue.fault));
    if (index === -1) queues.push({ fault, position, rest: undefined });
    else queues[index] = { fault, position, rest: queues[index] };
  }
  return queues;
}

/** The faults of a family move together, so they keep their order, unless a trigger decides when a fault begins. */
function alwaysPrecedes(earlier: ScheduledFault, later: ScheduledFault): boolean {
  if (hasTrigger(earlier) || hasTrigger(later)) return false;
  return earlier.plan.family === later.plan.family && toPlannedStartNs(earlier) <= toPlannedStartNs(later);
}

/** A fault that has begun. */
interface ActiveFault {
  readonly fault: ScheduledFault;
  /** How far the fault's end has moved from its planned time, not counting the pace. */
  readonly shiftNs: number;
}

/** The start or the end of a fault, with its time on the test's clock. */
interface DueOperation extends ActiveFault {
  readonly dueNs: number;
  readonly isStart: boolean;
}

/** The next step, with the inputs that it was computed from. */
interface CachedStep {
  readonly step: Step;
  readonly recoveryDelayNs: number;
  readonly probing: readonly string[] | undefined;
  readonly paceVersion: number;
}

/** The generator is immutable apart from its cache: each step names the generator that follows it. */
class ScheduleGenerator implements Generator {
  readonly #waiting: readonly FaultQueue[];
  readonly #active: readonly ActiveFault[];
  readonly #timing: Timing;
  /** The interpreter asks for the same step thousands of times before the step is due. */
  #cached: CachedStep | undefined;

  constructor(waiting: readonly FaultQueue[], active: readonly ActiveFault[], timing: Timing) {
    this.#waiting = waiting;
    this.#active = active;
    this.#timing = timing;
  }

  next(context: GeneratorContext): Step {
    if (this.#waiting.length === 0 && this.#active.length === 0) return undefined;
    if (!context.free.includes('nemesis')) return 'pending';
    return this.#timing.recovery.isWaiting
      ? this.#healNewest(context.time)
      : this.#followSchedule(context.time);
  }

  /** During a wait for recovery, no fault begins, and the active faults are healed at once. */
  #healNewest(nowNs: number): Step {
    const newest = this.#active.at(-1);
    return newest === undefined
      ? 'pending'
      : this.#stepTo({ ...newest, dueNs: nowNs, isStart: false }, nowNs);
  }

  #followSchedule(nowNs: number): Step {
    const recoveryDelayNs = this.#timing.recovery.delayNs;
    const probing = this.#timing.nemesis?.probing;
    const paceVersion = this.#timing.pace.version;
    const cached = this.#cached;
    const isCacheValid =
      cached?.recoveryDelayNs === recoveryDelayNs &&
      cached.probing === probing &&
      cached.paceVersion === paceVersion;
    if (isCacheValid) return cached.step;
    const due = this.#findNextDue(nowNs);
    const step = due === undefined ? 'pending' : this.#stepTo(due, nowNs);
    // A fault that waits for an event can become due although none of the cached inputs has changed.
    const awaitsEvent = this.#waiting.some(({ fault }) => hasTrigger(fault) || fault.until !== undefined);
    if (!awaitsEvent) this.#cached = { step, recoveryDelayNs, probing, paceVersion };
    return step;
  }

  #stepTo(due: DueOperation, nowNs: number): OperationStep {
    const { dueNs, isStart, fault } = due;
    const { id, plan, trigger } = fault;
    // A trigger is JSON. The cast is needed only because its type lets optional fields be undefined.
    const triggerField = trigger === undefined ? {} : { trigger: trigger as unknown as JsonObject };
    const value = isStart ? { id, kind: plan.kind, parameters: plan.parameters, ...triggerField } : { id };
    const f = `${isStart ? 'start' : 'stop'}-${plan.family}`;
    const next = isStart ? this.#afterStart(due, nowNs) : this.#afterStop(fault);
    return { operation: { f, value, time: dueNs, thread: 'nemesis' }, next };
  }

  #afterStop(fault: ScheduledFault): ScheduleGenerator {
    const active = this.#active.filter((candidate) => candidate.fault !== fault);
    return new ScheduleGenerator(this.#waiting, active, this.#timing);
  }

  #afterStart({ dueNs, fault, shiftNs }: DueOperation, nowNs: number): ScheduleGenerator {
    const waiting = this.#waiting
      .map((queue) => (queue.fault === fault ? queue.rest : queue))
      .filter((queue) => queue !== undefined);
    if (fault.keepsLength !== true || hasTrigger(fault))
      return new ScheduleGenerator(waiting, [...this.#active, { fault, shiftNs }], this.#timing);
    // The fault keeps its length, so its end and its family's later faults move by as much as it has begun late.
    const { recovery, lagsNs, pace } = this.#timing;
    const startNs = pace.toActualNs(toPlannedStartNs(fault)) ?? nowNs;
    const lagNs = Math.max(dueNs, nowNs) - startNs - recovery.delayNs;
    const timing = { ...this.#timing, lagsNs: new Map(lagsNs).set(fault.plan.family, lagNs) };
    return new ScheduleGenerator(waiting, [...this.#active, { fault, shiftNs: shiftNs + lagNs }], timing);
  }

  /** The earliest operation. On a tie, a start comes before an end, so that no gap lies between the two faults. */
  #findNextDue(nowNs: number): DueOperation | undefined {
    let first = this.#findNextStart();
    if (first !== undefined && this.#mustAwaitPace(first, nowNs)) first = undefined;
    for (const active of this.#active) {
      const end = this.#findEnd(active);
      if (end === undefined) continue;
      if (first === undefined || end.dueNs < first.dueNs) first = end;
    }
    return first;
  }

  /** A fault that is held until a failover needs a leader to attack. If it is due, this makes the pace wait for one. */
  #mustAwaitPace({ fault, dueNs }: DueOperation, nowNs: number): boolean {
    if (fault.until === undefined || dueNs > nowNs) return false;
    return !this.#timing.pace.mayBegin(fault);
  }

  /** The earliest start whose time is known. On a tie, the order of the schedule decides. */
  #findNextStart(): DueOperation | undefined {
    let first: { start: DueOperation; position: number } | undefined;
    for (const { fault, position } of this.#waiting) {
      const start = this.#findStart(fault);
      if (start === undefined) continue;
      const winsTie = start.dueNs === first?.start.dueNs && position < first.position;
      if (first === undefined || start.dueNs < first.start.dueNs || winsTie) first = { start, position };
    }
    return first?.start;
  }

  /** Undefined while the fault waits for its trigger, for the pace, or for a probe. */
  #findStart(fault: ScheduledFault): DueOperation | undefined {
    const { triggers, recovery, pace, lagsNs } = this.#timing;
    const { delayNs, quietUntilNs } = recovery;
    const startNs = hasTrigger(fault) ? triggers?.due(fault.id) : pace.toActualNs(toPlannedStartNs(fault));
    if (startNs === undefined || this.#waitsForProbe(fault)) return undefined;
    const lagNs = hasTrigger(fault) ? 0 : (lagsNs.get(fault.plan.family) ?? 0);
    const dueNs = Math.max(startNs + delayNs + lagNs, quietUntilNs);
    const triggerWaitNs = hasTrigger(fault) ? startNs - fault.start * NANOS_PER_MS : 0;
    return { dueNs, isStart: true, fault, shiftNs: triggerWaitNs + delayNs };
  }

  /** Undefined while the fault is held by the pace, or waits for a probe. */
  #findEnd({ fault, shiftNs }: ActiveFault): DueOperation | undefined {
    const plannedNs = fault.end * NANOS_PER_MS;
    const endNs = hasTrigger(fault) ? plannedNs : this.#timing.pace.toActualNs(Math.round(plannedNs));
    if (endNs === undefined || this.#waitsForProbe(fault)) return undefined;
    return { dueNs: Math.round(endNs + shiftNs), isStart: false, fault, shiftNs };
  }

  #waitsForProbe({ id, plan }: ScheduledFault): boolean {
    const { nemesis, isPaced } = this.#timing;
    if (nemesis === undefined) return false;
    // Held faults can follow each other faster than a probe takes, so each fault waits only for its own probe.
    return isPaced ? nemesis.isProbing?.(id) === true : nemesis.probing.includes(plan.family);
  }

  update(): Generator {
    return this;
  }
}
