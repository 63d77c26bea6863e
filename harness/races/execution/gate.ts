/**
 * Makes the jobs of one trial begin one at a time, and only after their request has responded. Otherwise there would be
 * no run without overlap to compare a race with. While the gate is closed, the database proxy holds the workers' polls
 * back, and `admitNext` lets them through one by one.
 */
import type { ClassifiedStatement, Poll } from '../observation/statement.ts';
import type { JobWatch } from './job-watch.ts';
import type { RunningApp } from './running-app.ts';

/**
 * After this long without progress, a request or job is assumed to wait for a poll at the gate. A smaller value would
 * take slow requests for stalled ones.
 */
const STALL_MS = 2000;

export class Gate {
  readonly #app: RunningApp;
  readonly #watch: JobWatch;
  #isClosed = false;
  /** When a request last began, or a poll was last admitted, by `performance.now()`. */
  #lastProgressMs = performance.now();

  constructor(app: RunningApp, watch: JobWatch) {
    this.#app = app;
    this.#watch = watch;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Call before the first request. The gate stays open if there are no polls, or if it keeps stalling a request. */
  async close(): Promise<void> {
    const { application, traffic, profile } = this.#app;
    const polls = this.#listPollsToGate();
    this.#isClosed = polls.length > 0 && profile.jobs.mayGate(this.#watch.options.requests);
    if (!this.#isClosed) return;
    // A signal takes no job, so it may pass.
    await application.gate(polls.filter(({ isSignal }) => !isSignal).map(({ pollName }) => pollName));
    // A poll that has passed just before the gate closed could still find the request's job, so it must end first.
    const isGatedKind = ({ poll }: ClassifiedStatement): boolean =>
      poll !== undefined && polls.includes(poll);
    await traffic.until(() => !this.#listRunningPolls().some(isGatedKind), STALL_MS);
  }

  async open(): Promise<void> {
    if (this.#isClosed) await this.#app.application.gate([]);
    this.#isClosed = false;
  }

  /** Restarts the countdown to a stall. Call when a request begins. */
  noteProgress(): void {
    this.#lastProgressMs = performance.now();
  }

  /**
   * Lets the oldest waiting poll through if no request or job is running. Call this repeatedly during the trial.
   * There are two ways out of a stall: a stalled request may be waiting for its own job, so the gate opens for the rest
   * of the trial, and a stalled job does not keep the next job from beginning.
   *
   * @param runningRequest the name of the request that is running, if any
   */
  async admitNext(runningRequest: string | undefined): Promise<void> {
    if (!this.#isClosed) return;
    const { application, traffic } = this.#app;
    const waitingPolls = traffic.allStatements
      .filter(({ isGated }) => isGated)
      .sort((a, b) => a.atMs - b.atMs);
    if (waitingPolls.length === 0) return;
    const isStalled = this.#isStalled();
    if (runningRequest !== undefined && isStalled) {
      this.#countStall(runningRequest);
      return this.open();
    }
    const mayBeginJob = runningRequest === undefined && (isStalled || this.#isBetweenJobs());
    // A poll inside a transaction that has already done real work is part of that work, so it never has to wait.
    const pollOfRunningWork = waitingPolls.find((poll) => traffic.isInWorkingTransaction(poll));
    const next = pollOfRunningWork ?? (mayBeginJob ? waitingPolls[0] : undefined);
    if (next === undefined) return;
    this.noteProgress();
    await application.admit(next.service, next.id);
    await traffic.refresh();
  }

  /** Returns the polls that take the requests' jobs. While the jobs are unknown, any poll of an empty queue may. */
  #listPollsToGate(): readonly Poll[] {
    const { jobs, idle } = this.#app.profile;
    const { requests, awaitsUnknownJobs } = this.#watch.options;
    const hasNewRequest = requests.some((request) => jobs.listTypical(request).length === 0);
    const isDiscoveringJobs = (awaitsUnknownJobs || hasNewRequest) && this.#watch.jobs.length === 0;
    return isDiscoveringJobs ? idle.polls.filter(({ isEmpty }) => isEmpty) : this.#watch.jobPolls;
  }

  /** Records the stall for `Jobs.mayGate`, unless a pause or a fault that the trial has injected may be its cause. */
  #countStall(request: string): void {
    if (this.#watch.options.isDisturbed) return;
    const { data } = this.#app.profile;
    data.gateStalls.set(request, (data.gateStalls.get(request) ?? 0) + 1);
  }

  #isBetweenJobs(): boolean {
    return this.#listRunningPolls().length === 0 && this.#watch.isBetweenJobs();
  }

  /** Returns the polls that have passed the gate and await their reply, except for blocking commands such as BRPOP. */
  #listRunningPolls(): ClassifiedStatement[] {
    const running = this.#app.traffic.allStatements.filter(({ isOpen, isGated }) => isOpen && !isGated);
    return running.filter(({ poll }) => poll?.isBlocking === false);
  }

  /**
   * Whether nothing new has happened for `STALL_MS`. Only the first statement with each name counts as new, because a
   * request may ask again and again whether its job is done.
   */
  #isStalled(): boolean {
    const repetitionsByName = Map.groupBy(this.#app.traffic.statements, ({ name }) => name);
    const lastNewStatement = [...repetitionsByName.values()].at(-1)?.[0];
    const progressTimesMs = [this.#lastProgressMs];
    if (lastNewStatement !== undefined)
      progressTimesMs.push((lastNewStatement.endedMs ?? lastNewStatement.atMs) - performance.timeOrigin);
    return performance.now() - Math.max(...progressTimesMs) > STALL_MS;
  }
}
