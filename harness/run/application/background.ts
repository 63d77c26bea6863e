/**
 * The part of a run that goes on beside the clients of an external system: it writes the nodes' events into the
 * history, watches the invariants, and waits for background work at the end. drive.ts calls it around its phases.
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
import { stopsAtFailure } from '../checks/online-checks.ts';
import { type Target, listDataInvariants } from '../target/target.ts';
import type { Background, Workload } from '../target/workload.ts';
import { InvariantWatch } from './invariants.ts';

const POLL_MS = 250;
const REPEATS_POLL_MS = 1000;
const PROGRESS_NS = 10_000 * NANOS_PER_MS;
/** A job that was delivered twice runs again soon after the last one, so the wait goes on for a moment. */
const AFTERMATH_MS = 500;
/** The least time for the last check of an invariant. */
const LAST_CHECK_MS = 10_000;

type Backlog = NonNullable<Background['backlog']>;

export interface BackgroundOptions {
  readonly system: SystemAccess;
  readonly target: Target;
  readonly workload: Workload;
  readonly plan: TestPlan;
  readonly recorder: Pick<Recorder, 'operations'>;
  readonly time: Time;
  readonly record: (event: BackgroundEvent) => Operation;
  readonly findCutOff: (node: NodeId) => Holding['cutOff'];
  readonly stopEarly: (violation: Omit<EarlyStop, 'time'>) => void;
  readonly mistake: (error: UsageError) => void;
  readonly note?: (facts: RunFacts) => void;
  readonly progress: (line: string) => void;
}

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
    this.#stopListening = this.#options.system.listen?.((event) => this.#take(event));
    for (const invariant of this.#invariants) await invariant.start();
  }

  /** Waits as long as the workload's backlog shrinks. Call when all faults are healed. */
  async drain(signal: AbortSignal): Promise<void> {
    const { workload, recorder, time, record, progress } = this.#options;
    const { backlog } = workload.background ?? {};
    if (backlog === undefined) return;
    const history = recorder.operations;
    // A system that has not recovered has failed already, and has had its time.
    if (waitsIn(history).some(({ value }) => value.stuck !== undefined)) return;
    let [least, advancedNs, toldNs] = [Infinity, time.now(), time.now()];
    for (let left = backlog.count(history); left > 0; left = backlog.count(history)) {
      if (left < least) [least, advancedNs] = [left, time.now()];
      const patienceMs = backlog.patienceMs - (time.now() - advancedNs) / NANOS_PER_MS;
      if (patienceMs <= 0) break;
      if (time.now() - toldNs >= PROGRESS_NS) {
        toldNs = time.now();
        progress(
          `waiting for background work: ${formatCount(left)} left, ${formatDuration(patienceMs)} to advance`,
        );
      }
      await time.sleep(POLL_MS, signal);
      if (signal.aborted) return;
    }
    await time.sleep(AFTERMATH_MS, signal);
    const idleMs = Math.round((time.now() - advancedNs) / NANOS_PER_MS);
    const watchedMs = backlog.count(history) === 0 ? await this.#watchForRepeats(backlog, signal) : undefined;
    if (signal.aborted) return;
    record({ f: DRAINED, value: { idleMs, ...defined({ watchedMs }) } });
  }

  /** Returns for how long it has waited. Undefined if the workload allows work to come again. */
  async #watchForRepeats(backlog: Backlog, signal: AbortSignal): Promise<number | undefined> {
    const { recorder, time, progress } = this.#options;
    if (backlog.mayRecur === undefined) return undefined;
    const begunNs = time.now();
    const elapsedMs = (): number => Math.round((time.now() - begunNs) / NANOS_PER_MS);
    for (let toldMs = -Infinity; elapsedMs() < backlog.patienceMs && !signal.aborted;) {
      if (!backlog.mayRecur(recorder.operations)) break;
      const leftMs = backlog.patienceMs - elapsedMs();
      if (elapsedMs() - toldMs >= PROGRESS_NS / NANOS_PER_MS) {
        toldMs = elapsedMs();
        progress(`waiting ${formatDuration(leftMs)} for background work that comes again`);
      }
      await time.sleep(Math.min(REPEATS_POLL_MS, leftMs), signal);
    }
    return elapsedMs();
  }

  /** Checks the invariants for the last time, and records which services an application has used. */
  async finish(signal: AbortSignal): Promise<void> {
    const { system, record } = this.#options;
    // Workers go on while an `eventually` is awaited, and what they do then must not escape the other invariants.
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

  #take(event: BackgroundEvent): void {
    const { record, findCutOff, workload } = this.#options;
    const { f, node, value: given } = event;
    if (f === NEW_PROCESS && workload.background?.devices === undefined) return;
    const isHolding = f === HOLDING && node !== undefined && isJsonObject(given);
    // Only a loss without a fault is evidence, and stored histories have no others.
    if (isHolding && given['isLost'] === true && findCutOff(node) !== undefined) return;
    const value = isHolding ? { ...given, ...defined({ cutOff: findCutOff(node) }) } : given;
    // If the history cannot be written, the entry waits in memory, and the next operation ends the run.
    const entry = attempt(() => record({ ...event, value }));
    if (entry === undefined) return;
    const who = node ?? "a client's driver";
    const what = f === UNCAUGHT ? 'threw an error that nothing caught' : 'exited';
    if (isCrash(entry)) this.#stopAt(entry, findCrashChecker(f), `${who} ${what}`);
  }

  #stopAt({ index }: Operation, checker: string, why: string, name?: string): void {
    const { target, plan, stopEarly } = this.#options;
    if (stopsAtFailure(checker, target, plan, name)) stopEarly({ checker, operation: index, why });
  }
}
