/**
 * Plays a fault schedule (schedule.ts) during a run. The generator yields the nemesis's operations, `start-<family>`
 * and `stop-<family>`, each at its time. A *family* is a fault type, such as `partition`. drive/phases.ts gives this
 * generator to the interpreter, beside the clients' generator.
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
import type { Triggers } from './triggers.ts';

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
  /** The planned start. Undefined if the fault waits for a trigger. */
  readonly startNs: number | undefined;
  readonly family: string;
  readonly rest: FaultQueue | undefined;
}

/**
 * Sorts the faults into queues, so that finding the next fault looks at a few heads instead of hundreds of faults. The
 * faults of a family move together, so they share a queue as long as their starts ascend. A fault with a trigger has a
 * queue of its own.
 */
function buildQueues(schedule: readonly ScheduledFault[]): FaultQueue[] {
  const queues: FaultQueue[] = [];
  for (let position = schedule.length - 1; position >= 0; position--) {
    const fault = schedule[position];
    const { family } = fault.plan;
    const startNs = fault.trigger === undefined ? Math.round(fault.start * NANOS_PER_MS) : undefined;
    const canPrecede = (queue: FaultQueue): boolean => {
      if (startNs === undefined || queue.startNs === undefined) return false;
      return queue.family === family && startNs <= queue.startNs;
    };
    const index = queues.findIndex(canPrecede);
    if (index === -1) queues.push({ fault, position, startNs, family, rest: undefined });
    else queues[index] = { fault, position, startNs, family, rest: queues[index] };
  }
  return queues;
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

/** The generator is immutable apart from its cache: each step names the generator that follows it. */
class ScheduleGenerator implements Generator {
  readonly #waiting: readonly FaultQueue[];
  readonly #active: readonly ActiveFault[];
  readonly #timing: Timing;
  /**
   * The next step, with the inputs that it was computed from. The interpreter asks for the same step thousands of times
   * before the step is due.
   */
  #cached:
    | { step: Step; delayNs: number; probing: readonly string[] | undefined; version: number }
    | undefined;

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
      // During a wait for recovery, no fault begins, and the active faults are healed at once.
      const newest = this.#active.at(-1);
      if (newest === undefined) return 'pending';
      return this.#stepTo({ ...newest, dueNs: context.time, isStart: false }, context.time);
    }
    const probing = this.#timing.nemesis?.probing;
    const { version } = this.#timing.pace;
    const cached = this.#cached;
    const isCacheValid =
      cached?.delayNs === delayNs && cached.probing === probing && cached.version === version;
    if (isCacheValid) return cached.step;
    const next = this.#findNextDue(context.time);
    const step = next === undefined ? 'pending' : this.#stepTo(next, context.time);
    // A fault that waits for an event can become due although none of the cached inputs has changed.
    const awaitsEvent = this.#waiting.some(
      ({ startNs, fault }) => startNs === undefined || fault.until !== undefined,
    );
    if (!awaitsEvent) this.#cached = { step, delayNs, probing, version };
    return step;
  }

  #stepTo(due: DueOperation, nowNs: number): OperationStep {
    const { dueNs, isStart, fault } = due;
    const { id, plan, trigger } = fault;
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
    if (fault.keepsLength !== true || fault.trigger !== undefined)
      return new ScheduleGenerator(waiting, [...this.#active, { fault, shiftNs }], this.#timing);
    // The fault keeps its length, so its end and its family's later faults move by as much as it has begun late.
    const { recovery, lagsNs, pace } = this.#timing;
    const startNs = pace.toActualNs(Math.round(fault.start * NANOS_PER_MS)) ?? nowNs;
    const lagNs = Math.max(dueNs, nowNs) - startNs - recovery.delayNs;
    const timing = { ...this.#timing, lagsNs: new Map(lagsNs).set(fault.plan.family, lagNs) };
    return new ScheduleGenerator(waiting, [...this.#active, { fault, shiftNs: shiftNs + lagNs }], timing);
  }

  /** The earliest operation. On a tie, a start comes before an end, so that no gap lies between the two faults. */
  #findNextDue(nowNs: number): DueOperation | undefined {
    const { pace } = this.#timing;
    let first = this.#findNextStart();
    // A fault that is held until a failover must first wait for a leader to attack.
    if (first?.fault.until !== undefined && first.dueNs <= nowNs) {
      if (!pace.mayBegin(first.fault)) first = undefined;
    }
    for (const { fault, shiftNs } of this.#active) {
      const plannedNs = fault.end * NANOS_PER_MS;
      const endNs = fault.trigger === undefined ? pace.toActualNs(Math.round(plannedNs)) : plannedNs;
      if (endNs === undefined || this.#waitsForProbe(fault)) continue;
      const dueNs = Math.round(endNs + shiftNs);
      if (first === undefined || dueNs < first.dueNs) first = { dueNs, isStart: false, fault, shiftNs };
    }
    return first;
  }

  /** The earliest start whose time is known. On a tie, the order of the schedule decides. */
  #findNextStart(): DueOperation | undefined {
    const { triggers, recovery, pace, lagsNs } = this.#timing;
    const { delayNs, quietUntilNs } = recovery;
    let first: DueOperation | undefined;
    let firstPosition = 0;
    for (const { fault, position, startNs, family } of this.#waiting) {
      const hasTrigger = startNs === undefined;
      const actualNs = hasTrigger ? triggers?.due(fault.id) : pace.toActualNs(startNs);
      if (actualNs === undefined || this.#waitsForProbe(fault)) continue;
      const lagNs = hasTrigger ? 0 : (lagsNs.get(family) ?? 0);
      const dueNs = Math.max(actualNs + delayNs + lagNs, quietUntilNs);
      const losesTie = dueNs === first?.dueNs && position > firstPosition;
      if (first !== undefined && (dueNs > first.dueNs || losesTie)) continue;
      const waitedNs = hasTrigger ? actualNs - fault.start * NANOS_PER_MS : 0;
      first = { dueNs, isStart: true, fault, shiftNs: waitedNs + delayNs };
      firstPosition = position;
    }
    return first;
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
