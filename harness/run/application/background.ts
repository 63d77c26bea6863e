/**
 * The part of a run that goes on beside the clients of an external system. It is the `Watcher` that drive/drive.ts
 * calls around its phases, and it has three duties:
 *
 * - It writes the nodes' own events into the history, such as a job that ran, a held lock, or a crash.
 * - It checks the invariants on the data (invariants.ts).
 * - After the faults, it waits for the workload's *backlog*: the background work that is still to be done, such as
 *   queued jobs. Otherwise the checkers would take a late job for a lost job.
 */
import { attempt } from '../../base/attempt.ts';
import type { UsageError } from '../../base/errors.ts';
import { defined, isJsonObject } from '../../base/json.ts';
import { NANOS_PER_MS, type Time, formatDuration } from '../../base/time.ts';
import { formatCount } from '../../base/words.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import type { Application } from '../../cluster/application.ts';
import {
  type BackgroundEvent,
  DRAINED,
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
import { waitsIn } from '../../history/recovery.ts';
import type { NodeId } from '../../node/program.ts';
import type { EarlyStop, TestPlan } from '../../store/results.ts';
import type { RunFacts } from '../../store/running.ts';
import { stopsAtFailure } from '../checks/stop-rules.ts';
import { type Target, listDataInvariants } from '../target/target.ts';
import type { Background, Workload } from '../target/workload.ts';
import { InvariantWatch } from './invariants.ts';

/** The time between two counts of the backlog. Each count reads the history. */
const BACKLOG_POLL_MS = 250;
/** The time between two checks whether finished work may still run again. */
const REPEATS_POLL_MS = 1000;
/** The time between two lines that tell the user about a long wait. */
const PROGRESS_INTERVAL_MS = 10_000;
/** A job that was delivered twice runs again soon after the backlog is empty, so the wait goes on for this long. */
const AFTERMATH_MS = 500;
/** The last check of an invariant may take the recovery limit, but at least this long. */
const LAST_CHECK_MS = 10_000;

type Backlog = NonNullable<Background['backlog']>;

export interface BackgroundOptions {
  readonly system: SystemAccess;
  readonly target: Target;
  readonly workload: Workload;
  readonly plan: TestPlan;
  readonly recorder: Pick<Recorder, 'operations'>;
  readonly time: Time;
  /** Adds the event to the history, and returns its entry. */
  readonly record: (event: BackgroundEvent) => Operation;
  /** Until when a fault may have kept this instance from its databases. Undefined if no fault has done so. */
  readonly findCutOff: (node: NodeId) => Holding['cutOff'];
  readonly stopEarly: (violation: Omit<EarlyStop, 'time'>) => void;
  /** Called if an invariant itself is wrong, as when its query is invalid. */
  readonly onTargetBug: (error: UsageError) => void;
  /** Stores facts about the run as soon as they are known, in case the test is killed. */
  readonly note?: (facts: RunFacts) => void;
  /** Shows a line to the user. */
  readonly progress: (line: string) => void;
}

/**
 * Whether the application has used each of its services, by role, such as `postgres`. Undefined for any other system.
 */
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

  /**
   * Waits until the backlog is empty or has stopped shrinking, and records the wait. Call when all faults are healed.
   */
  async drain(signal: AbortSignal): Promise<void> {
    const { workload, recorder, time, record, progress } = this.#options;
    const { backlog } = workload.background ?? {};
    if (backlog === undefined) return;
    const history = recorder.operations;
    // If the system has not recovered, the run has failed already, and another wait would only cost time.
    if (waitsIn(history).some(({ value }) => value.stuck !== undefined)) return;
    let smallestCount = Infinity;
    let advancedNs = time.now();
    let reportedNs = time.now();
    for (let left = backlog.count(history); left > 0; left = backlog.count(history)) {
      if (left < smallestCount) {
        smallestCount = left;
        advancedNs = time.now();
      }
      const patienceMs = backlog.patienceMs - (time.now() - advancedNs) / NANOS_PER_MS;
      if (patienceMs <= 0) break;
      if (time.now() - reportedNs >= PROGRESS_INTERVAL_MS * NANOS_PER_MS) {
        reportedNs = time.now();
        progress(
          `waiting for background work: ${formatCount(left)} left, ${formatDuration(patienceMs)} to advance`,
        );
      }
      await time.sleep(BACKLOG_POLL_MS, signal);
      if (signal.aborted) return;
    }
    await time.sleep(AFTERMATH_MS, signal);
    const idleMs = Math.round((time.now() - advancedNs) / NANOS_PER_MS);
    const watchedMs = backlog.count(history) === 0 ? await this.#watchForRepeats(backlog, signal) : undefined;
    if (signal.aborted) return;
    record({ f: DRAINED, value: { idleMs, ...defined({ watchedMs }) } });
  }

  /**
   * Keeps the run going while finished work might still run a second time, so that the checkers would see the repeat.
   * Returns how long it has waited, or undefined if the workload does not look for repeats.
   */
  async #watchForRepeats(backlog: Backlog, signal: AbortSignal): Promise<number | undefined> {
    const { recorder, time, progress } = this.#options;
    if (backlog.mayRecur === undefined) return undefined;
    const begunNs = time.now();
    const elapsedMs = (): number => Math.round((time.now() - begunNs) / NANOS_PER_MS);
    let reportedMs = -Infinity;
    while (elapsedMs() < backlog.patienceMs && !signal.aborted) {
      if (!backlog.mayRecur(recorder.operations)) break;
      const leftMs = backlog.patienceMs - elapsedMs();
      if (elapsedMs() - reportedMs >= PROGRESS_INTERVAL_MS) {
        reportedMs = elapsedMs();
        progress(`waiting ${formatDuration(leftMs)} for background work that comes again`);
      }
      await time.sleep(Math.min(REPEATS_POLL_MS, leftMs), signal);
    }
    return elapsedMs();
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

  /** Adds a node's event to the history, and stops the run if the event is a crash. */
  #recordEvent(event: BackgroundEvent): void {
    const { record, findCutOff, workload } = this.#options;
    const { f, node, value: given } = event;
    // Only the checker of devices needs to know about new processes.
    if (f === NEW_PROCESS && workload.background?.devices === undefined) return;
    const isHolding = f === HOLDING && node !== undefined && isJsonObject(given);
    const isLostLock = isHolding && given['isLost'] === true;
    // A lost lock is recorded only if no fault can explain it, because only then is the loss evidence of a bug.
    if (isLostLock && findCutOff(node) !== undefined) return;
    const value = isHolding ? { ...given, ...defined({ cutOff: findCutOff(node) }) } : given;
    // If the history cannot be written, the entry waits in memory, and the next operation ends the run.
    const entry = attempt(() => record({ ...event, value }));
    if (entry === undefined) return;
    const who = node ?? "a client's driver";
    const what = f === UNCAUGHT ? 'threw an error that nothing caught' : 'exited';
    if (isCrash(entry)) this.#stopAt(entry, findCrashChecker(f), `${who} ${what}`);
  }

  /**
   * Stops the run at this entry, unless the plan tolerates the failure.
   *
   * @param name the failure's name, by which a known failure may excuse it
   */
  #stopAt({ index }: Operation, checker: string, why: string, name?: string): void {
    const { target, plan, stopEarly } = this.#options;
    if (stopsAtFailure(checker, target, plan, name)) stopEarly({ checker, operation: index, why });
  }
}
