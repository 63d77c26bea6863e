/**
 * Waits for the work that an application does by itself, so that none of it falls into a trial: after its start, on
 * timers, or for requests that have set up data. Once `watchIdle` has learned the idle traffic, the application counts
 * as silent if it sends nothing else. Work that keeps coming beside that traffic is taken for a scheduler like cron.
 */
import type { Reading } from '../../history/external/statement.ts';
import { now } from '../observation/statement.ts';
import { LATE_WORK_WAIT_MS } from '../profile/lags.ts';
import {
  POLL_INTERVAL_MAX_MS,
  learnIdleTraffic,
  listLikelyWorkers,
  isShortBlockingCommand,
} from './idle-watch.ts';
import { JobWatch, SETTLE_LIMIT_MS } from './job-watch.ts';
import type { RunningApp } from './running-app.ts';

/** A little over a second. Two moments this far apart have different timestamps, even in whole seconds. */
export const TIMESTAMP_GAP_MS = 1100;
/** A scheduler may run each of its tasks once at a random time soon after its start, so it needs a long silence. */
const SCHEDULER_START = { quietMs: 7000, limitMs: 30_000 };
/** The silence that ends the start of an application without any sign of background work. Each restart costs this. */
const PLAIN_START_QUIET_MS = 100;
/** How long to wait for a poll if the only sign of a worker is a stray query. Such a weak sign gets a shorter wait. */
const UNLIKELY_POLL_WAIT_MS = POLL_INTERVAL_MAX_MS / 3;
/** A restarted worker gets time for its start and for one polling interval. */
const FIRST_POLL_LIMIT_MS = 2 * POLL_INTERVAL_MAX_MS;
/** Timers are watched for longer in an application with a scheduler, to see more of its tasks. */
const SCHEDULER_TIMER_WATCH_MS = 2 * LATE_WORK_WAIT_MS;

export class Background {
  readonly #app: RunningApp;
  readonly #openedMs: number;
  readonly #showProgress: (line: string) => void;

  /** @param openedMs when the session began to trace statements, by `performance.now()` */
  constructor(app: RunningApp, openedMs: number, showProgress: (line: string) => void) {
    this.#app = app;
    this.#openedMs = openedMs;
    this.#showProgress = showProgress;
  }

  /** The instances that only run jobs, and serve no requests. */
  get workers(): string[] {
    const { application, system } = this.#app;
    return application.instances.filter((instance) => !system.entries.includes(instance));
  }

  /** Waits until the timestamps from before this session can no longer be mistaken for the time of a trial. */
  async awaitTimestampGap(): Promise<void> {
    await this.#collectTrafficFor(this.#openedMs + TIMESTAMP_GAP_MS - performance.now());
  }

  /**
   * Learns the idle traffic, and the data that timers write. No request may run meanwhile. This returns after about a
   * second if there is no sign of background work.
   *
   * @param suspectedWorkers instances that the caller suspects of polling
   */
  async watchIdle(suspectedWorkers: readonly string[] = []): Promise<void> {
    const { profile, signal, traffic } = this.#app;
    const begunMs = now();
    await this.awaitTimestampGap();
    const expected = await this.#listExpectedPolls();
    const expectedWorkers = [...expected.workers, ...suspectedWorkers];
    const expectsPolls =
      expectedWorkers.length > 0 ||
      expected.pollNames.length > 0 ||
      traffic.allStatements.some(isShortBlockingCommand);
    const hasTraffic = traffic.statements.length > 0;
    const hasKnownPolls = profile.idle.polls.length > 0;
    if (expectsPolls || hasTraffic || hasKnownPolls) profile.data.hasBackground = true;

    const isWorthWatching = expectsPolls || (hasTraffic && !(await this.#isOnlyEndOfStart()));
    if (!isWorthWatching) return;
    this.#showProgress('watching how often the workers poll');
    await learnIdleTraffic(traffic, profile.idle, {
      expectedSenders: [...expectedWorkers, ...listLikelyWorkers(traffic.statements)],
      expectedPollNames: expected.pollNames,
      withinMs: expectsPolls ? POLL_INTERVAL_MAX_MS : UNLIKELY_POLL_WAIT_MS,
      begunMs,
      signal,
    });
    await this.#learnTimers();
  }

  /** Waits for the work that follows a start of the application. */
  async awaitStartupWork(): Promise<void> {
    const { hasBackground, hasScheduler } = this.#app.profile.data;
    await this.awaitPolls(this.#app.application.instances);
    if (hasScheduler) await this.settle(SCHEDULER_START.quietMs, SCHEDULER_START.limitMs);
    else await this.settle(hasBackground ? LATE_WORK_WAIT_MS : PLAIN_START_QUIET_MS);
  }

  /** Waits until each worker among the instances has polled. A worker has no port that shows when it is ready. */
  async awaitPolls(instances: readonly string[]): Promise<void> {
    const { traffic, profile, signal } = this.#app;
    const sinceMs = now();
    const isReady = (instance: string): boolean => {
      const expectedPolls = profile.jobs.polls.filter(({ senders }) => senders.has(instance));
      if (expectedPolls.length === 0) return true;
      return traffic.allStatements
        .filter(({ from, isOpen, atMs }) => from === instance && (isOpen || atMs > sinceMs))
        .some(({ poll }) => poll !== undefined && expectedPolls.includes(poll));
    };
    await traffic.until(() => instances.every(isReady), FIRST_POLL_LIMIT_MS, signal);
  }

  /** Waits for this long, and returns whether nothing but idle traffic has come meanwhile. */
  async staysSilent(durationMs: number): Promise<boolean> {
    const { traffic } = this.#app;
    await traffic.refresh();
    traffic.clear();
    await this.#collectTrafficFor(durationMs);
    return traffic.statements.length === 0;
  }

  /**
   * Waits for the jobs of requests that were sent outside a trial, and for a silence of `quietMs`. Gives up after about
   * `limitMs` of work. Returns the parsed form of the statements that have come, and clears the traffic.
   */
  async settle(quietMs: number, limitMs = SETTLE_LIMIT_MS): Promise<Reading[]> {
    const { traffic, signal } = this.#app;
    // Without the names of requests, the watch expects no particular job. It waits for any queue that was written to.
    const watch = new JobWatch(this.#app, {
      requests: [],
      quietMs,
      lagMs: 0,
      awaitsUnknownJobs: false,
      awaitsSlowJobs: false,
      isDisturbed: false,
    });
    const phase = { requests: [], sinceMs: now() };
    await traffic.until(() => watch.isOver(phase), quietMs + limitMs + watch.pollAllowanceMs, signal);
    const { statements } = traffic;
    traffic.clear();
    return statements.map(({ reading }) => reading);
  }

  /**
   * Returns the declared workers that have connected to a service, and the polls that instances sent when they started.
   * Both lists are empty if an earlier watch has already learned the polls.
   */
  async #listExpectedPolls(): Promise<{ workers: string[]; pollNames: string[] }> {
    const { profile, application } = this.#app;
    const connectedInstances = await application.listCallers();
    // Blocking polls such as BRPOP are recognised on sight. Any other known poll comes from an earlier watch.
    const hasWatchedBefore = profile.idle.polls.some(({ isBlocking }) => !isBlocking);
    if (hasWatchedBefore) return { workers: [], pollNames: [] };
    const workers = this.workers.filter((worker) => connectedInstances.includes(worker));
    return { workers, pollNames: await application.listEarlyPolls() };
  }

  /** Whether the traffic so far only belongs to the start: it stops soon, and leaves no sign of a sleeping worker. */
  async #isOnlyEndOfStart(): Promise<boolean> {
    const { traffic } = this.#app;
    const hasStopped = await traffic.settle(LATE_WORK_WAIT_MS, LATE_WORK_WAIT_MS);
    return hasStopped && listLikelyWorkers(traffic.statements).length === 0;
  }

  /** Tells the profile which data changes while no request runs, so that trials do not compare that data. */
  async #learnTimers(): Promise<void> {
    const { profile, log } = this.#app;
    let logPosition = await log.mark();
    if (!(await this.staysSilent(LATE_WORK_WAIT_MS))) {
      // Work beyond the idle traffic suggests a scheduler. Its one-time tasks must end before its timers are watched.
      profile.data.hasScheduler = true;
      await this.awaitStartupWork();
      logPosition = await log.mark();
      await this.staysSilent(SCHEDULER_TIMER_WATCH_MS);
    }
    profile.noise.learnTimers(await log.read(logPosition));
  }

  #collectTrafficFor(durationMs: number): Promise<unknown> {
    return this.#app.traffic.until(() => false, durationMs, this.#app.signal);
  }
}
