/**
 * Decides whether a violation that is found during a run ends the clients' work. No more operations begin then, and
 * those in flight still end. Only the first violation counts.
 */
import { ASSERTIONS, type Broken } from '../../history/assertions.ts';
import { EXITED, RESTARTED } from '../../history/external/background.ts';
import { findCrashChecker, isCrash } from '../../history/external/crashes.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { EarlyStop } from '../../store/results.ts';
import { stopsAtFailure } from '../checks/online-checks.ts';
import type { DriveRequest } from './request.ts';

/** Each restart costs real time, so these numbers of restarts end the main phase and the whole run. */
const RESTARTS_MAX = { mainPhase: 20, run: 30 };

export interface EarlyStopOptions {
  now(): number;
  /** What follows a cut is not part of the run. */
  isCut(): boolean;
  noteRestart(time: number, endsMainPhase: boolean): void;
}

export class EarlyStopper {
  violation: EarlyStop | undefined;
  readonly #request: DriveRequest;
  readonly #options: EarlyStopOptions;
  readonly #violated = new AbortController();
  readonly #crashes: Operation[] = [];
  #restarts = 0;
  #lastIndex = 0;

  constructor(request: DriveRequest, options: EarlyStopOptions) {
    this.#request = request;
    this.#options = options;
  }

  get signal(): AbortSignal {
    return this.#violated.signal;
  }

  stop(violation: Omit<EarlyStop, 'time'>): void {
    if (this.violation !== undefined || this.#options.isCut()) return;
    this.violation = { ...violation, time: this.#options.now() };
    this.#request.observer.phase(`stopping: ${violation.why}`, 'routine');
    this.#violated.abort();
  }

  /** Follows the history. In a run that keeps going, it bounds the number of crashes. */
  add(entry: Operation): void {
    this.#lastIndex = entry.index;
    if (this.#request.plan.keepsGoing !== true || isClient(entry)) return;
    if (isCrash(entry)) this.#crashes.push(entry);
    if (entry.f !== RESTARTED) return;
    this.#options.noteRestart(entry.time, ++this.#restarts >= RESTARTS_MAX.mainPhase);
    if (this.#restarts < RESTARTS_MAX.run) return;
    const [{ f, index }] = this.#crashes;
    const why = `instances were restarted ${this.#restarts} times after a crash`;
    this.stop({ checker: findCrashChecker(f), operation: index, why });
  }

  /** Known only in a run that keeps going. */
  hasCrashed(node: NodeId): boolean {
    return this.#crashes.some((crash) => crash.node === node);
  }

  onAssertionFailed({ broken, unconfirmed }: Broken, operation: number): void {
    if (unconfirmed !== true)
      this.#stopAtFailure(ASSERTIONS, operation, `the invariant "${broken}" is broken`);
  }

  onExit(node: NodeId): void {
    this.#stopAtFailure(findCrashChecker(EXITED), this.#lastIndex, `${node} has exited on its own`);
  }

  #stopAtFailure(checker: string, operation: number, why: string): void {
    const { target, plan } = this.#request;
    if (stopsAtFailure(checker, target, plan)) this.stop({ checker, operation, why });
  }
}
