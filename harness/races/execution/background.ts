/** Waits for what one start of an application does outside trials, so that none of it falls into a trial. */
import type { Reading } from '../../history/external/statement.ts';
import { now } from '../observation/statement.ts';
import { PATIENT_MS } from '../profile/profile.ts';
import { POLL_INTERVAL_MAX_MS, learnIdleTraffic, listSleepers, wakesSoon } from './idle-watch.ts';
import { JobWatch, SETTLE_LIMIT_MS } from './job-watch.ts';
import type { RunningApp } from './running-app.ts';

/** Longer than a second, so that times in whole seconds differ. */
export const GAP_MS = 1100;
/** A scheduler may run each of its jobs once, at a random time soon after its start. */
const SCHEDULER = { quietMs: 7000, limitMs: 30_000 };
const START_QUIET_MS = 100;
const UNDISTURBED = { requests: [], isPatient: false, isCareful: false, isDisturbed: false, lagMs: 0 };

export class Background {
  readonly #app: RunningApp;
  readonly #openedMs: number;
  readonly #showProgress: (line: string) => void;

  /** @param openedMs when the tracing of statements began */
  constructor(app: RunningApp, openedMs: number, showProgress: (line: string) => void) {
    this.#app = app;
    this.#openedMs = openedMs;
    this.#showProgress = showProgress;
  }

  /** Waits until no time in the data that is there now can be taken for the present. */
  async letStateAge(): Promise<void> {
    await this.#watchFor(this.#openedMs + GAP_MS - performance.now());
  }

  /** The nodes that only run jobs. */
  get workers(): string[] {
    return this.#app.application.instances.filter((node) => !this.#app.system.entries.includes(node));
  }

  /**
   * Watches the application while no request runs, to tell its idle traffic from the work of requests.
   *
   * @param suspects nodes that may poll, although nothing has shown it yet
   */
  async watchIdle(suspects: readonly string[] = []): Promise<void> {
    const { profile, signal, traffic, application, log } = this.#app;
    const begunMs = now();
    await this.letStateAge();
    const callers = await application.listCallers();
    const isFirst = profile.idle.polls.every(({ isBlocking }) => isBlocking);
    const declared = [...(isFirst ? this.workers.filter((node) => callers.includes(node)) : []), ...suspects];
    const pollNames = isFirst ? await application.listEarlyPolls() : [];
    const isExpected = declared.length + pollNames.length > 0 || traffic.withIdle.some(wakesSoon);
    if (isExpected || traffic.statements.length + profile.idle.polls.length > 0)
      profile.data.hasBackground = true;
    if (!isExpected) {
      if (traffic.statements.length === 0) return;
      const isSilent = await traffic.settle(PATIENT_MS, PATIENT_MS);
      if (isSilent && listSleepers(traffic.statements).length === 0) return;
    }
    this.#showProgress('watching how often the workers poll');
    const senders = [...declared, ...listSleepers(traffic.statements)];
    // A single query is a weak sign of a worker.
    const withinMs = isExpected ? POLL_INTERVAL_MAX_MS : POLL_INTERVAL_MAX_MS / 3;
    await learnIdleTraffic(traffic, profile.idle, { senders, pollNames, withinMs, begunMs, signal });
    let since = await log.mark();
    if (!(await this.staysSilent(PATIENT_MS))) {
      profile.data.hasScheduler = true;
      await this.awaitCalm();
      since = await log.mark();
      await this.staysSilent(2 * PATIENT_MS);
    }
    profile.noise.learnTimers(await log.read(since));
  }

  /** Waits for the work that follows a start of the application. */
  async awaitCalm(): Promise<void> {
    const { hasBackground, hasScheduler } = this.#app.profile.data;
    await this.awaitPolls(this.#app.application.instances);
    if (hasScheduler) await this.settle(SCHEDULER.quietMs, SCHEDULER.limitMs);
    else await this.settle(hasBackground ? PATIENT_MS : START_QUIET_MS);
  }

  /** A worker has no port that would show when it is ready. */
  async awaitPolls(nodes: readonly string[]): Promise<void> {
    const { traffic, profile, signal } = this.#app;
    const sinceMs = now();
    const isReady = (node: string): boolean => {
      const polls = profile.jobs.polls.filter(({ senders }) => senders.has(node));
      if (polls.length === 0) return true;
      const recent = traffic.withIdle.filter(({ isOpen, atMs }) => isOpen || atMs > sinceMs);
      return recent.some(({ from, poll }) => from === node && polls.some((expected) => expected === poll));
    };
    await traffic.until(() => nodes.every(isReady), 2 * POLL_INTERVAL_MAX_MS, signal);
  }

  /** Waits, and returns whether nothing but idle traffic has come meanwhile. */
  async staysSilent(ms: number): Promise<boolean> {
    const { traffic } = this.#app;
    await traffic.poll();
    traffic.clear();
    await this.#watchFor(ms);
    return traffic.statements.length === 0;
  }

  /** Waits for the work of requests that were sent outside a trial, and returns what their statements say. */
  async settle(quietMs: number, limitMs = SETTLE_LIMIT_MS): Promise<Reading[]> {
    const { traffic, signal } = this.#app;
    const watch = new JobWatch(this.#app, { ...UNDISTURBED, quietMs });
    const phase = { requests: [], sinceMs: now() };
    await traffic.until(() => watch.isOver(phase), quietMs + limitMs + watch.allowanceMs, signal);
    const { statements } = traffic;
    traffic.clear();
    return statements.map(({ reading }) => reading);
  }

  #watchFor(ms: number): Promise<unknown> {
    return this.#app.traffic.until(() => false, ms, this.#app.signal);
  }
}
