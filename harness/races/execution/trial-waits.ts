/**
 * Waits for the requests of one trial, and for their jobs. No job begins unless the gate lets a poll through, so all
 * waits during a trial go through this class, which admits the polls meanwhile.
 */
import { now } from '../observation/statement.ts';
import type { Gate } from './gate.ts';
import { type JobWatch, SETTLE_LIMIT_MS } from './job-watch.ts';
import type { RunningApp } from './running-app.ts';
import type { TrialPlan } from './trial-plan.ts';
import type { TrialRequests } from './trial-requests.ts';

export class TrialWaits {
  readonly #app: RunningApp;
  readonly #plan: TrialPlan;
  readonly #requests: TrialRequests;
  readonly #jobWatch: JobWatch;
  readonly #gate: Gate;
  #isSettled = true;
  #hasRebooted = false;

  constructor(app: RunningApp, plan: TrialPlan, requests: TrialRequests, jobWatch: JobWatch, gate: Gate) {
    this.#app = app;
    this.#plan = plan;
    this.#requests = requests;
    this.#jobWatch = jobWatch;
    this.#gate = gate;
  }

  /** Whether the work has ended in time in each call of `awaitWork`. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  /** Whether `awaitWork` has restarted a process that had exited after a fault in a job. */
  get hasRebooted(): boolean {
    return this.#hasRebooted;
  }

  /**
   * Waits for the condition. Returns false if the time runs out first.
   *
   * @param findLimitMs is a function, because most limits grow with each job that comes
   */
  async until(condition: () => boolean | Promise<boolean>, findLimitMs: () => number): Promise<boolean> {
    const { traffic, signal } = this.#app;
    const begunMs = now();
    let isMet = false;
    await traffic.until(async () => {
      signal.throwIfAborted();
      isMet = await condition();
      if (isMet) return true;
      await this.#gate.admitNext(this.#findActiveRequest());
      return now() - begunMs >= findLimitMs();
    }, Infinity);
    return isMet;
  }

  /** Waits for the responses of all requests that have begun. Each request has its own timeout. */
  async awaitResponses(): Promise<void> {
    const requests = this.#requests;
    const haveAllResponded = (): boolean =>
      !requests.positions.some((position) => requests.isRunning(position));
    // A request may wait for its own job. Only `until` notices that, and opens the gate.
    if (this.#gate.isClosed) await this.until(haveAllResponded, () => Infinity);
    await requests.awaitEnds();
  }

  /**
   * Waits for the responses, and then for the jobs.
   *
   * @param position the request whose jobs are awaited. Default: all requests.
   */
  async awaitWork(position?: number): Promise<void> {
    const jobWatch = this.#jobWatch;
    const { quietMs, lagMs } = jobWatch.options;
    await this.awaitResponses();
    const requests = this.#requests.listSucceeded(this.#selectPositions(position));
    let sinceMs = now();
    const isOver = async (): Promise<boolean> => {
      // The silence of a process that was down says nothing about its jobs.
      if (await this.#rebootCrashedWorkers()) sinceMs = now();
      return jobWatch.isOver({ requests, turn: position, sinceMs });
    };
    const findLimitMs = (): number => quietMs + lagMs + SETTLE_LIMIT_MS + jobWatch.pollAllowanceMs;
    if (!(await this.until(isOver, findLimitMs))) this.#isSettled = false;
  }

  hasFinishedWithJobs(position: number): boolean {
    const endedMs = this.#requests.findEndedMs(position);
    if (endedMs === undefined) return false;
    return this.#jobWatch.isOver({
      requests: this.#requests.listSucceeded([position]),
      turn: position,
      sinceMs: endedMs,
      heldInstance: this.#app.traffic.atBreakpoint?.from,
    });
  }

  /** Kills and restarts the instance. The gate opens in between, because a worker may be ready only after a poll. */
  reboot(instance: string): Promise<void> {
    return this.#app.reboot(instance, () => this.#gate.open());
  }

  /**
   * Restarts the processes that have exited after a fault in a job, as a supervisor would. A trial gets one restart.
   * Returns whether this call has restarted a process.
   */
  async #rebootCrashedWorkers(): Promise<boolean> {
    const hasFaultInJob = this.#plan.fault !== undefined && this.#plan.breakpoint?.isJob === true;
    if (!hasFaultInJob || this.#hasRebooted) return false;
    const crashedInstances = await this.#app.listDown();
    for (const instance of crashedInstances) await this.reboot(instance);
    this.#hasRebooted = crashedInstances.length > 0;
    return this.#hasRebooted;
  }

  /** Returns the name of a request that is running and is not paused, if any. `traffic.turn` says which may run. */
  #findActiveRequest(): string | undefined {
    const unpausedPositions = this.#selectPositions(this.#app.traffic.turn);
    const position = unpausedPositions.find((candidate) => this.#requests.isRunning(candidate));
    return position === undefined ? undefined : this.#requests.names[position];
  }

  /** Returns a list with only this position, or all positions if it is undefined. */
  #selectPositions(position: number | undefined): number[] {
    return position === undefined ? this.#requests.positions : [position];
  }
}
