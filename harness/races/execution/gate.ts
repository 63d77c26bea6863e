/**
 * Left alone, a job may overtake the rest of its request, and two jobs may overlap, so no run would be serial. So the
 * polls of a trial wait at a gate in the proxy (databases/statements/steering.ts), and pass it one at a time.
 */
import type { ClassifiedStatement } from '../observation/statement.ts';
import type { JobWatch } from './job-watch.ts';
import type { RunningApp } from './running-app.ts';

/** After this long without a new kind of statement, a request or job may be waiting for a poll at the gate. */
const STALL_MS = 2000;

export class Gate {
  isClosed = false;
  readonly #app: RunningApp;
  readonly #watch: JobWatch;
  #progressMs = performance.now();

  constructor(app: RunningApp, watch: JobWatch) {
    this.#app = app;
    this.#watch = watch;
  }

  async close(): Promise<void> {
    const { application, traffic, profile } = this.#app;
    const { requests, isPatient } = this.#watch.options;
    const isNew = isPatient || requests.some((request) => profile.jobs.listTypical(request).length === 0);
    const mayHaveAnyJob = isNew && this.#watch.jobs.length === 0;
    const polls = mayHaveAnyJob ? profile.idle.polls.filter(({ isEmpty }) => isEmpty) : this.#watch.polls;
    this.isClosed = polls.length > 0 && profile.jobs.mayGate(requests);
    if (!this.isClosed) return;
    await application.gate(polls.filter(({ isSignal }) => !isSignal).map(({ pollName }) => pollName));
    // A poll that has just passed could still find the request's job.
    await traffic.until(
      () => !this.#listRunningPolls().some(({ poll }) => polls.some((gated) => gated === poll)),
      STALL_MS,
    );
  }

  async open(): Promise<void> {
    if (this.isClosed) await this.#app.application.gate([]);
    this.isClosed = false;
  }

  /** Call when a request begins. */
  noteProgress(): void {
    this.#progressMs = performance.now();
  }

  /**
   * Lets the next poll pass, if its time has come.
   *
   * @param running the request that has no response yet
   */
  async admitNext(running: string | undefined): Promise<void> {
    if (!this.isClosed) return;
    const { application, traffic, profile } = this.#app;
    const waiting = traffic.withIdle.filter(({ isGated }) => isGated).sort((a, b) => a.atMs - b.atMs);
    if (waiting.length === 0) return;
    const isStalled = performance.now() - Math.max(this.#progressMs, this.#findNewStatementMs()) > STALL_MS;
    if (running !== undefined && isStalled) {
      const { stalls } = profile.data;
      if (!this.#watch.options.isDisturbed) stalls.set(running, (stalls.get(running) ?? 0) + 1);
      return this.open();
    }
    const isFree = running === undefined && (isStalled || this.#isBetweenJobs());
    const next =
      waiting.find((statement) => traffic.isAtWork(statement)) ?? (isFree ? waiting[0] : undefined);
    if (next === undefined) return;
    this.noteProgress();
    await application.admit(next.service, next.id);
    await traffic.poll();
  }

  #isBetweenJobs(): boolean {
    return this.#listRunningPolls().length === 0 && this.#watch.isBetweenJobs();
  }

  #listRunningPolls(): ClassifiedStatement[] {
    const running = this.#app.traffic.withIdle.filter(({ isOpen, isGated }) => isOpen && !isGated);
    return running.filter(({ poll }) => poll?.isBlocking === false);
  }

  /** A request that asks again and again whether a job is done makes no progress. */
  #findNewStatementMs(): number {
    const last = [...Map.groupBy(this.#app.traffic.statements, ({ name }) => name).values()].at(-1)?.[0];
    return (last?.endedMs ?? last?.atMs ?? 0) - performance.timeOrigin;
  }
}
