/**
 * Stops the clients when a violation is found while the run is still under way, because more operations would only cost
 * time. No more operations begin then, and the operations in flight still complete. Only the first violation counts.
 */
import { ASSERTIONS, type Broken } from '../../history/assertions.ts';
import { EXITED, RESTARTED } from '../../history/external/background.ts';
import { findCrashChecker, isCrash } from '../../history/external/crashes.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import { LEADER_TERMS, findExcuse, findTermConflict, isTermEntry } from '../../history/terms.ts';
import type { NodeId } from '../../node/program.ts';
import type { EarlyStop } from '../../store/results.ts';
import { stopsAtFailure } from '../checks/stop-rules.ts';
import type { DriveRequest } from './request.ts';

/**
 * With `--keep-going`, an instance that crashes is restarted. Each restart costs real time, so the main phase ends
 * after `mainPhase` restarts, and the whole run after `run` restarts.
 */
const RESTARTS_MAX = { mainPhase: 20, run: 30 };

export interface EarlyStopOptions {
  now(): number;
  /** Whether the run was cut short for lack of real time. A violation after the cut does not count. */
  isCut(): boolean;
}

export class EarlyStopper {
  violation: EarlyStop | undefined;
  /** When a crashed instance of an application was last restarted; -Infinity before the first restart. */
  restartedNs = -Infinity;
  readonly #request: DriveRequest;
  readonly #options: EarlyStopOptions;
  readonly #violated = new AbortController();
  readonly #crashedTooOften = new AbortController();
  /** The history's entries about crashes. They are collected only with `--keep-going`. */
  readonly #crashes: Operation[] = [];
  /** Collected only with `--fail-fast`. */
  readonly #nemesisEntries: Operation[] = [];
  #restarts = 0;
  #lastIndex = 0;

  constructor(request: DriveRequest, options: EarlyStopOptions) {
    this.#request = request;
    this.#options = options;
  }

  get signal(): AbortSignal {
    return this.#violated.signal;
  }

  get tooManyCrashes(): AbortSignal {
    return this.#crashedTooOften.signal;
  }

  stop(violation: Omit<EarlyStop, 'time'>): void {
    if (this.violation !== undefined || this.#options.isCut()) return;
    this.violation = { ...violation, time: this.#options.now() };
    this.#request.observer.phase(`stopping: ${violation.why}`, 'routine');
    this.#violated.abort();
  }

  /** Takes each entry of the history. With `--keep-going`, it stops the run after too many restarts. */
  add(entry: Operation): void {
    this.#lastIndex = entry.index;
    if (isClient(entry)) return;
    if (this.#request.plan.failFast === true) this.#checkTerms(entry);
    if (this.#request.plan.keepsGoing !== true) return;
    if (isCrash(entry)) this.#crashes.push(entry);
    if (entry.f === RESTARTED) this.#countRestart(entry.time);
  }

  #checkTerms(entry: Operation): void {
    this.#nemesisEntries.push(entry);
    const conflict = isTermEntry(entry) && findTermConflict(entry, this.#nemesisEntries.filter(isTermEntry));
    if (!conflict) return;
    const hasClaim = this.#request.target.claims.some(({ checker }) => checker === LEADER_TERMS);
    if (!hasClaim && findExcuse(conflict, this.#nemesisEntries) !== undefined) return;
    const { earlier, later } = conflict;
    const why = `${later.node} leads term ${later.value.term}, after ${earlier.node} led term ${earlier.value.term}`;
    this.#stopAtFailure(LEADER_TERMS, entry.index, why);
  }

  #countRestart(time: number): void {
    this.#restarts++;
    this.restartedNs = time;
    if (this.#restarts >= RESTARTS_MAX.mainPhase) this.#crashedTooOften.abort();
    if (this.#restarts < RESTARTS_MAX.run) return;
    // Each restart follows a crash, and the first crash is the finding.
    const firstCrash = this.#crashes[0];
    const why = `instances were restarted ${this.#restarts} times after a crash`;
    this.stop({ checker: findCrashChecker(firstCrash.f), operation: firstCrash.index, why });
  }

  /** Whether the node has crashed so far. Always false without `--keep-going`. */
  hasCrashed(node: NodeId): boolean {
    return this.#crashes.some((crash) => crash.node === node);
  }

  /** `operation` is the index of the entry about the violation. An unconfirmed one may be wrong, and stops nothing. */
  onAssertionFailed({ broken: name, unconfirmed }: Broken, operation: number): void {
    if (unconfirmed !== true) this.#stopAtFailure(ASSERTIONS, operation, `the invariant "${name}" is broken`);
  }

  onExit(node: NodeId): void {
    this.#stopAtFailure(findCrashChecker(EXITED), this.#lastIndex, `${node} has exited on its own`);
  }

  /** Stops the clients unless the plan tolerates this checker's failure, as it does for a known failure. */
  #stopAtFailure(checker: string, operation: number, why: string): void {
    const { target, plan } = this.#request;
    if (stopsAtFailure(checker, target, plan)) this.stop({ checker, operation, why });
  }
}
