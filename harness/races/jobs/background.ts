/** Waits for what one start of an application does outside trials, so that none of it falls into one. */
import type { SystemAccess } from '../../cluster/access.ts';
import type { Application } from '../../cluster/application.ts';
import type { ChangeLog } from '../../external/databases/change-log.ts';
import type { Reading } from '../../history/external/statement.ts';
import type { Habits } from '../habits.ts';
import type { Noise } from '../judge/noise.ts';
import { type Seen, now } from '../statements/statement.ts';
import type { Traffic } from '../statements/traffic.ts';
import { PATIENT_MS, POLL_INTERVAL_MAX_MS, learnRoutine, listSleepers, wakesSoon } from './idle.ts';
import type { Jobs } from './jobs.ts';
import { JobWatch } from './watch.ts';

/** Longer than a second, so that times in whole seconds differ. */
export const GAP_MS = 1100;
/** How long work may go on after a response, apart from waits for polls. */
export const SETTLE_LIMIT_MS = 5000;
/** A scheduler may run each of its jobs once, at a random time soon after its start. */
const SCHEDULER = { quietMs: 7000, limitMs: 30_000 };
const START_QUIET_MS = 100;
const UNDISTURBED = { names: [], lagMs: 0, isPatient: false, isCareful: false, isDisturbed: false };

interface Site {
  readonly system: SystemAccess;
  readonly application: Application;
  readonly log: ChangeLog;
  readonly traffic: Traffic;
  readonly habits: Habits;
  readonly jobs: Jobs;
  readonly noise: Noise;
  readonly signal: AbortSignal;
  readonly say?: (line: string, kind: 'routine') => void;
  /** When the tracing of statements began. */
  readonly openedMs: number;
}

export class Background {
  readonly #site: Site;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Waits until no time in the data that is there now can be taken for the present. */
  async letStateAge(): Promise<void> {
    await this.#site.traffic.until(
      () => this.#site.signal.aborted,
      this.#site.openedMs + GAP_MS - performance.now(),
    );
  }

  /** The nodes that only run jobs. */
  get workers(): string[] {
    return this.#site.application.instances.filter((node) => !this.#site.system.entries.includes(node));
  }

  /**
   * Watches the application while no request runs, to tell its routine from the work of requests.
   *
   * @param suspects nodes that may poll, although nothing has shown it yet
   */
  async watchIdle(suspects: readonly string[] = []): Promise<void> {
    const { habits, noise, signal, traffic, application, log } = this.#site;
    const begunMs = now();
    await this.letStateAge();
    const callers = await application.listCallers();
    const isFirst = this.#site.jobs.routine.polls.every(({ isBlocking }) => isBlocking);
    const declared = [...this.workers.filter((node) => isFirst && callers.includes(node)), ...suspects];
    const names = isFirst ? await application.listEarlyPolls() : [];
    const isExpected = declared.length + names.length > 0 || traffic.all.some(wakesSoon);
    habits.hasBackground ||=
      isExpected || traffic.statements.length + this.#site.jobs.routine.polls.length > 0;
    if (!isExpected && traffic.statements.length === 0) return;
    const isSilent = !isExpected && (await traffic.settle(PATIENT_MS, PATIENT_MS));
    const senders = [...declared, ...listSleepers(traffic.statements)];
    if (isSilent && senders.length === 0) return;
    this.#site.say?.('watching how often the workers poll', 'routine');
    // A single query is a weak sign of a worker.
    const withinMs = isExpected ? POLL_INTERVAL_MAX_MS : POLL_INTERVAL_MAX_MS / 3;
    await learnRoutine(traffic, this.#site.jobs.routine, { senders, names, withinMs, begunMs, signal });
    let since = await log.mark();
    if (!(await this.staysSilent(PATIENT_MS))) {
      habits.hasScheduler = true;
      await this.awaitCalm();
      since = await log.mark();
      await this.staysSilent(2 * PATIENT_MS);
    }
    noise.learnTimers(await log.read(since));
  }

  /** Waits for the work that follows a start of the application. */
  async awaitCalm(): Promise<void> {
    const { hasBackground, hasScheduler } = this.#site.habits;
    await this.awaitPolls(this.#site.application.instances);
    if (hasScheduler) await this.settle(SCHEDULER.quietMs, SCHEDULER.limitMs);
    else await this.settle(hasBackground ? PATIENT_MS : START_QUIET_MS);
  }

  /** A worker has no port that would show when it is ready. */
  async awaitPolls(nodes: readonly string[]): Promise<void> {
    const { traffic, jobs } = this.#site;
    const sinceMs = now();
    const isReady = (node: string): boolean => {
      const polls = jobs.polls.filter(({ senders }) => senders.has(node));
      const isPolling = ({ from, poll, isOpen, atMs }: Seen): boolean =>
        from === node && poll !== undefined && polls.includes(poll) && (isOpen || atMs > sinceMs);
      return polls.length === 0 || traffic.all.some(isPolling);
    };
    await traffic.until(() => this.#site.signal.aborted || nodes.every(isReady), 2 * POLL_INTERVAL_MAX_MS);
  }

  /** Waits, and returns whether nothing but the routine has come meanwhile. */
  async staysSilent(ms: number): Promise<boolean> {
    await this.#site.traffic.poll();
    this.#site.traffic.clear();
    await this.#site.traffic.until(() => this.#site.signal.aborted, ms);
    return this.#site.traffic.statements.length === 0;
  }

  /** Waits for the work of requests that were sent outside a trial, and returns what their statements say. */
  async settle(quietMs: number, limitMs = SETTLE_LIMIT_MS): Promise<Reading[]> {
    const { application, traffic, jobs, signal } = this.#site;
    const watch = new JobWatch(application, traffic, jobs, { ...UNDISTURBED, quietMs });
    const phase = { names: [], sinceMs: now() };
    await traffic.until(() => signal.aborted || watch.isOver(phase), quietMs + limitMs + watch.allowanceMs);
    const { statements } = traffic;
    traffic.clear();
    return statements.map(({ reading }) => reading);
  }
}
