/**
 * The `Watcher` (drive/watcher.ts) of an external system, which works beside the clients:
 *
 * - It writes the nodes' own events into the history, such as a job that ran, a held lock, or a crash.
 * - It checks the invariants on the data (invariants/run/data-watch.ts).
 * - After the faults, it waits for background work that is still to be done, such as queued jobs (backlog.ts).
 * - At the end, it records which services the application has used, so that a checker can tell what was tested.
 */
import { attempt } from '../../base/attempt.ts';
import type { UsageError } from '../../base/errors.ts';
import { defined, isJsonObject } from '../../base/json.ts';
import type { Time } from '../../base/time.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import type { Application } from '../../cluster/application.ts';
import {
  type BackgroundEvent,
  HOLDING,
  type Holding,
  INVARIANTS,
  NEW_PROCESS,
  SERVICES,
  type ServiceUse,
  roleOf,
  UNCAUGHT,
} from '../../history/external/background.ts';
import { findCrashChecker, isCrash } from '../../history/external/crashes.ts';
import type { Operation } from '../../history/operation.ts';
import type { Recorder } from '../../history/recorder.ts';
import type { NodeId } from '../../node/program.ts';
import type { EarlyStop, TestPlan } from '../../store/results.ts';
import type { RunFacts } from '../../store/running.ts';
import { stopsAtFailure } from '../checks/stop-rules.ts';
import { type Target, listDataInvariants } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';
import { awaitBacklog } from './backlog.ts';
import { InvariantWatch } from '../../invariants/run/data-watch.ts';

/** The last check of an invariant may take the recovery limit, but at least this long. */
const LAST_CHECK_MS = 10_000;

export interface BackgroundOptions {
  readonly system: SystemAccess;
  readonly target: Target;
  readonly workload: Workload;
  readonly plan: TestPlan;
  readonly recorder: Pick<Recorder, 'operations'>;
  readonly time: Time;
  readonly record: (event: BackgroundEvent) => Operation;
  /** Until when a fault may have kept this instance from its databases. Undefined if no fault has done so. */
  readonly findCutOff: (node: NodeId) => Holding['cutOff'];
  readonly stopEarly: (violation: Omit<EarlyStop, 'time'>) => void;
  readonly onTargetBug: (error: UsageError) => void;
  /** Stores facts about the run as soon as they are known, in case the test is killed. */
  readonly note?: (facts: RunFacts) => void;
  readonly progress: (line: string) => void;
}

/** Whether the application has used each of its services, by role, such as `postgres`. Undefined for other systems. */
export async function findServiceUse(application: Application | undefined): Promise<ServiceUse | undefined> {
  if (application === undefined) return undefined;
  const used = await application.listUsedServices().catch((): NodeId[] => []);
  const byRole = [...Map.groupBy(application.services, roleOf)];
  return Object.fromEntries(byRole.map(([role, nodes]) => [role, nodes.some((node) => used.includes(node))]));
}

export class BackgroundWork {
  readonly #options: BackgroundOptions;
  readonly #invariants: readonly InvariantWatch[];
  #stopListening: (() => void) | undefined;

  constructor(options: BackgroundOptions) {
    const { system, target, plan } = options;
    this.#options = options;
    this.#invariants = listDataInvariants(target).map(
      ([name, invariant]) =>
        new InvariantWatch(name, invariant, {
          ...options,
          databases: system.databases?.() ?? [],
          runHook: system.runHook,
          wasStartDisturbed: plan.startTrouble !== undefined,
          limitMs: Math.max(LAST_CHECK_MS, plan.recoveryLimitMs ?? 0),
          record: (value) => {
            const entry = options.record({ f: INVARIANTS, value });
            if (value.broken !== undefined)
              this.#stopAt(entry, INVARIANTS, `the invariant "${name}" is broken`, `${INVARIANTS}: ${name}`);
          },
        }),
    );
  }

  /** Call before the clients begin. Rejects like `InvariantWatch.start`. */
  async start(): Promise<void> {
    this.#stopListening = this.#options.system.listen?.((event) => this.#recordEvent(event));
    for (const invariant of this.#invariants) await invariant.start();
  }

  drain(signal: AbortSignal): Promise<void> {
    return awaitBacklog(this.#options, signal);
  }

  /** Checks the invariants for the last time, and records which services an application has used. */
  async finish(signal: AbortSignal): Promise<void> {
    const { system, record } = this.#options;
    // The `eventually` invariants go first. Workers keep running during that wait, and the other invariants must see
    // what the workers do.
    for (const isEventual of [true, false]) {
      const due = this.#invariants.filter((invariant) => invariant.isEventual === isEventual);
      if (due.length > 0) await Promise.all(due.map((invariant) => invariant.finish(signal)));
    }
    const value = await findServiceUse(system.application);
    if (value !== undefined) record({ f: SERVICES, value });
  }

  async stop(): Promise<void> {
    this.#stopListening?.();
    await Promise.all(this.#invariants.map((invariant) => invariant.stop()));
  }

  #recordEvent(event: BackgroundEvent): void {
    const completed = this.#prepareEvent(event);
    if (completed === undefined) return;
    // If the history cannot be written, the entry waits in memory, and the next operation ends the run.
    const entry = attempt(() => this.#options.record(completed));
    if (entry === undefined || !isCrash(entry)) return;
    const who = event.node ?? "a client's driver";
    const what = event.f === UNCAUGHT ? 'threw an error that nothing caught' : 'exited';
    this.#stopAt(entry, findCrashChecker(event.f), `${who} ${what}`);
  }

  /** Returns the event as the history should have it, or undefined if the history does not need it. */
  #prepareEvent(event: BackgroundEvent): BackgroundEvent | undefined {
    const { findCutOff, workload } = this.#options;
    const { f, node, value } = event;
    // Only the checker of devices needs to know about new processes.
    if (f === NEW_PROCESS && workload.background?.devices === undefined) return undefined;
    const isAboutLock = f === HOLDING && node !== undefined && isJsonObject(value);
    if (!isAboutLock) return event;
    const cutOff = findCutOff(node);
    // A lost lock is recorded only if no fault can explain it, because only then is the loss evidence of a bug.
    if (value['isLost'] === true && cutOff !== undefined) return undefined;
    return { ...event, value: { ...value, ...defined({ cutOff }) } };
  }

  /** Stops the run at this entry, unless the plan tolerates the failure, as it does a known failure of this `name`. */
  #stopAt({ index }: Operation, checker: string, why: string, name?: string): void {
    const { target, plan, stopEarly } = this.#options;
    if (stopsAtFailure(checker, target, plan, name)) stopEarly({ checker, operation: index, why });
  }
}
