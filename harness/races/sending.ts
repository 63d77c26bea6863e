/**
 * Sends the requests of one trial by its plan. In a schedule, the first request runs up to its point and is held there.
 * The second runs until it ends or has to wait for the first. Then both go on freely. A single request is held
 * while its own jobs run, or meets a fault at its point.
 */
import type { SystemAccess } from '../cluster/access.ts';
import type { Application } from '../cluster/application.ts';
import type { IdRange } from '../external/databases/change.ts';
import type { ChangeLog } from '../external/databases/change-log.ts';
import type { RaceStatement } from '../history/external/races.ts';
import { attribute } from './statements/attribution.ts';
import type { Jobs } from './jobs/jobs.ts';
import { type Unfinished, findUnfinished } from './jobs/redelivery.ts';
import { JobWatch, type Phase, type WatchOptions } from './jobs/watch.ts';
import type { Fault } from './observation.ts';
import { type Sent, type Traced, now } from './statements/statement.ts';
import type { Point } from './points.ts';
import type { RaceRequest } from '../external/app/requests.ts';
import { type Response, type Success, send } from './send.ts';
import type { Traffic } from './statements/traffic.ts';
import { findBlocked, isSpinning } from './statements/waits.ts';

/** Nothing shows a wait for a mutex, or for a pool. A request that only hashes slowly must not look like one. */
const SILENCE = { ms: 2000, perUsualMs: 5 };
/** Work that merely keeps coming has a pause in this time. */
const STUCK_MS = 500;
const EVENTS = { break: 'broken', lose: 'reply lost', kill: 'killed' } as const;

export interface Plan {
  /** The positions of the requests, in the order in which they begin. */
  readonly order: readonly number[];
  /** The request at position 0 goes to this instance, and the other one to the next. Default: 0. */
  readonly instance?: number;
  /** Where the first request is held, or where a single one meets the fault. */
  readonly point?: Point;
  readonly fault?: Fault;
  /**
   * Whether the jobs begin only after the responses of both requests. With a point, the other request runs before the
   * one that is held, and its jobs run during the hold.
   */
  readonly defersJobs?: boolean;
  /** The ids that the sequences leave out, so that the run gets other ones than the run that it repeats. */
  readonly skips?: readonly IdRange[];
  /** Whether the hold counts even if the second request has to wait for the connection. */
  readonly mayQueue?: boolean;
  /** With a point: the serial runs of the requests. */
  readonly usual?: readonly Pick<Sendings, 'sent' | 'tookMs' | 'successes'>[];
}

/**
 * `missed`: the statement did not come. `queued`: the second request needed the connection that was held, so it has
 * only run afterwards.
 */
export type Hold = 'reached' | 'missed' | 'queued';

export interface Sendings extends Pick<Traced, 'sent'> {
  readonly statements: readonly RaceStatement[];
  /** The one that each request has gone to. */
  readonly instances: readonly string[];
  readonly responses: readonly Response[];
  readonly successes: readonly Success[];
  readonly hold: Hold | undefined;
  /** Present if a job may still come. */
  readonly unfinished: Unfinished | undefined;
  /** Of the slowest request. */
  readonly tookMs: number;
  readonly isSettled: boolean;
  /** Whether a statement, or a transaction that has written, is still open. */
  readonly isStuck: boolean;
  /** Whether a worker has stopped polling. */
  readonly hasLostWorker: boolean;
  /** Whether the statements of a single request came from another instance than its own. */
  readonly isPinned: boolean;
  /** Whether a process has exited in a job, and has been started again. */
  readonly hasRebooted: boolean;
}

interface Site {
  readonly system: SystemAccess;
  readonly application: Application;
  readonly log: ChangeLog;
  readonly traffic: Traffic;
  readonly jobs: Jobs;
  /** Kills the instance, and starts it again. */
  reboot(instance: string, onDown: () => Promise<void>): Promise<void>;
  listDown(): Promise<string[]>;
}

interface SendingOptions extends Omit<WatchOptions, 'isDisturbed'> {
  readonly requests: readonly RaceRequest[];
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly settleLimitMs: number;
}

interface Running {
  readonly instance: string;
  readonly begunMs: number;
  readonly response: Promise<Response>;
  endedMs?: number;
  isOk?: boolean;
}

const identify = ({ service, id }: Sent): string => `${service} ${id}`;

export class Sending {
  readonly #site: Site;
  readonly #plan: Plan;
  readonly #options: SendingOptions;
  /** By position. */
  readonly #running: Running[] = [];
  readonly #waited = new Set<string>();
  readonly #watch: JobWatch;
  #isSettled = true;
  #hasRebooted = false;

  constructor(site: Site, plan: Plan, options: SendingOptions) {
    this.#site = site;
    this.#plan = plan;
    this.#options = options;
    const isDisturbed = plan.point !== undefined;
    this.#watch = new JobWatch(site.application, site.traffic, site.jobs, { ...options, isDisturbed });
  }

  async run(): Promise<Sendings> {
    const { traffic } = this.#site;
    await traffic.poll();
    traffic.clear();
    await this.#watch.closeGate();
    const { hold, unfinished } = await this.#perform().finally(() => this.#watch.openGate());
    const responses = await Promise.all(this.#running.map(({ response }) => response));
    const successes = responses.flatMap((one) => one.successes);
    const tookMs = Math.max(...this.#running.map(({ begunMs, endedMs = begunMs }) => endedMs - begunMs));
    const isSettled = this.#isSettled;
    const isStuck = !isSettled && !(await traffic.settle(0, STUCK_MS));
    const described = this.#describe();
    const workers = { hasRebooted: this.#hasRebooted, hasLostWorker: this.#watch.hasLostWorker };
    traffic.clear();
    return { responses, successes, hold, unfinished, tookMs, isSettled, isStuck, ...workers, ...described };
  }

  async #perform(): Promise<Pick<Sendings, 'hold' | 'unfinished'>> {
    const { application } = this.#site;
    const { order, point, fault, defersJobs = false } = this.#plan;
    let hold: Hold | undefined;
    if (point !== undefined && defersJobs) {
      this.#begin(order[1]);
      await this.#awaitResponses();
    }
    if (point !== undefined) {
      await application.steer({ ...point, action: fault === undefined || fault === 'kill' ? 'hold' : fault });
      hold = await this.#follow(point).finally(() => application.steer());
      await this.#finish();
    }
    for (const position of order.filter((one) => !(one in this.#running))) {
      this.#begin(position);
      await (defersJobs ? this.#awaitResponses() : this.#finish(position));
    }
    if (defersJobs && point === undefined) await this.#finish();
    return { hold, unfinished: hold === 'reached' ? await this.#awaitRedelivery() : undefined };
  }

  #begin(position: number): Running {
    const { system, traffic } = this.#site;
    const { names, requests, timeoutMs } = this.#options;
    const { point, fault } = this.#plan;
    const instance = system.entries[(position + (this.#plan.instance ?? 0)) % system.entries.length];
    // A request that is held also waits for the other one, and for jobs.
    const isHeld = point !== undefined && fault === undefined;
    const access = system.access(instance, isHeld ? 2 * timeoutMs + this.#watch.allowanceMs : timeoutMs);
    traffic.turn = position;
    this.#watch.noteProgress();
    const running: Running = {
      instance,
      begunMs: now(),
      response: send(names[position], requests[position], access).then((response) => {
        Object.assign(running, { endedMs: now(), isOk: response.outcome.type === 'ok' });
        return response;
      }),
    };
    return (this.#running[position] = running);
  }

  /** Lets the jobs begin meanwhile, one after the other. */
  async #until(condition: () => boolean | Promise<boolean>, findLimitMs: () => number): Promise<boolean> {
    const begunMs = now();
    const result = { holds: false };
    await this.#site.traffic.until(async () => {
      this.#options.signal.throwIfAborted();
      result.holds = await condition();
      if (result.holds) return true;
      const { turn } = this.#site.traffic;
      const running = this.#options.names.find((_, at) => (turn ?? at) === at && this.#isRunning(at));
      await this.#watch.admitNext(running);
      return now() - begunMs >= findLimitMs();
    }, Infinity);
    return result.holds;
  }

  #isRunning(position: number): boolean {
    return position in this.#running && this.#running[position].endedMs === undefined;
  }

  async #awaitResponses(): Promise<void> {
    const hasAll = (): boolean => !this.#plan.order.some((position) => this.#isRunning(position));
    if (this.#watch.isGated) await this.#until(hasAll, () => Infinity);
    await Promise.all(this.#running.flatMap(({ response }) => [response]));
  }

  /** Waits for the request at this position, or for all that have begun, and for their jobs. */
  async #finish(turn?: number): Promise<void> {
    const { quietMs, lagMs, settleLimitMs } = this.#options;
    await this.#awaitResponses();
    const phase = { names: this.#listAccepted(turn), turn, sinceMs: now() };
    const isOver = async (): Promise<boolean> => {
      if (await this.#rebootCrashed()) phase.sinceMs = now();
      return this.#watch.isOver(phase);
    };
    if (!(await this.#until(isOver, () => quietMs + lagMs + settleLimitMs + this.#watch.allowanceMs)))
      this.#isSettled = false;
  }

  #listAccepted(turn?: number): string[] {
    return this.#options.names.filter((_, at) => (turn ?? at) === at && this.#running.at(at)?.isOk === true);
  }

  /** The gate opens, because a start may wait for its first poll. */
  #reboot(instance: string): Promise<void> {
    return this.#site.reboot(instance, () => this.#watch.openGate());
  }

  /** Any deployment would start a worker again that a fault has made exit. */
  async #rebootCrashed(): Promise<boolean> {
    const { point, fault } = this.#plan;
    if (fault === undefined || point?.isLate !== true || this.#hasRebooted) return false;
    const down = await this.#site.listDown();
    for (const instance of down) await this.#reboot(instance);
    return (this.#hasRebooted = down.length > 0);
  }

  /** Returns the job that has not ended in time. Only a careful trial repeats a wait that was in vain. */
  async #awaitRedelivery(): Promise<Unfinished | undefined> {
    const { traffic, jobs } = this.#site;
    const { names, timeoutMs, isCareful } = this.#options;
    const { fault, usual = [] } = this.#plan;
    const runs = usual.map(({ sent }) => sent);
    const find = (): Unfinished | undefined => findUnfinished(traffic.statements, runs, names, jobs);
    const unfinished = find();
    // Without a fault, an acknowledgement may only be missing because there were fewer jobs.
    if (unfinished === undefined || (fault === undefined && !unfinished.hasFailed)) return undefined;
    const kind = `${fault} ${unfinished.hasFailed} ${unfinished.missing}`;
    if (jobs.overdue.has(kind) && !isCareful) return unfinished;
    const hasEnded = (): boolean => find() === undefined;
    if (!(await this.#until(hasEnded, () => timeoutMs))) jobs.overdue.add(kind);
    await this.#finish();
    return find();
  }

  /** Ends when the point has played its part. */
  async #follow({ service, isInside }: Point): Promise<Hold> {
    const { traffic, application, log } = this.#site;
    const { order, fault, defersJobs = false } = this.#plan;
    const { timeoutMs, settleLimitMs } = this.#options;
    this.#begin(order[0]);
    const isReached = (): boolean => traffic.cued !== undefined && !(fault === 'lose' && traffic.cued.isOpen);
    await this.#until(
      () => isReached() || this.#isOver(order[0]),
      () => 2 * timeoutMs + settleLimitMs + this.#watch.allowanceMs,
    );
    const { cued } = traffic;
    if (cued === undefined || (fault === 'lose' && cued.fault === '')) return 'missed';
    if (fault === 'kill') await this.#reboot(cued.from);
    if (fault !== undefined) return 'reached';
    const runOthers = (): Promise<Hold> =>
      order.length === 1 || defersJobs ? this.#runJobs() : this.#runSecond();
    if (!isInside) return runOthers();
    const sql = log.sql.get(service);
    const { backend } = cued;
    if (sql === undefined || backend === undefined) return 'missed';
    const release = await sql.holdCommit(backend);
    try {
      await application.steer();
      const isOver = (): boolean => traffic.cued?.isOpen !== true;
      await traffic.until(async () => isOver() || sql.isBlocked([backend]), timeoutMs);
      return isOver() ? 'missed' : await runOthers();
    } finally {
      await release();
    }
  }

  /** Lets the other workers run while a request, or one of its jobs, is held. */
  async #runJobs(): Promise<Hold> {
    const { traffic } = this.#site;
    const { names, timeoutMs } = this.#options;
    const [held, other = held] = this.#plan.order;
    const turn = 1 - held;
    traffic.turn = turn;
    const phase = this.#describePhase(this.#plan.point?.isLate === true ? [] : [names[other]], turn, now());
    await this.#until(
      async () => this.#watch.isOver(phase) || this.#waits(turn),
      () => timeoutMs + this.#watch.allowanceMs,
    );
    traffic.turn = held;
    return 'reached';
  }

  async #runSecond(): Promise<Hold> {
    const { traffic } = this.#site;
    const [first, position] = this.#plan.order;
    const { timeoutMs } = this.#options;
    const begunMs = performance.now();
    const second = this.#begin(position);
    const isShared = second.instance === this.#running[first].instance;
    const isQueued = (): boolean => isShared && traffic.hasQueue && second.endedMs === undefined;
    const usualMs = Math.max(0, ...(this.#plan.usual ?? []).map(({ tookMs }) => tookMs));
    const isSilent = (): boolean =>
      second.endedMs === undefined &&
      traffic.isQuiet(SILENCE.ms + SILENCE.perUsualMs * usualMs, begunMs, position);
    await this.#until(
      async () => this.#isOver(position) || isQueued() || isSilent() || this.#waits(position),
      () => timeoutMs + this.#watch.allowanceMs,
    );
    traffic.turn = second.endedMs === undefined ? undefined : first;
    // A pool of one queues inside the instance. Only a transaction gives the first request a right to its connection.
    const hasSent = second.endedMs !== undefined || traffic.statements.some(({ turn }) => turn === position);
    const isKeptOut = isShared && !hasSent && traffic.cued?.continues === false;
    return (isQueued() || isKeptOut) && this.#plan.mayQueue !== true ? 'queued' : 'reached';
  }

  /** Whether the request has ended, with all its late work. */
  #isOver(position: number): boolean {
    const { endedMs } = this.#running[position];
    if (endedMs === undefined) return false;
    return this.#watch.isOver(this.#describePhase(this.#listAccepted(position), position, endedMs));
  }

  #describePhase(names: readonly string[], turn: number, sinceMs: number): Phase {
    return { names, turn, sinceMs, busy: this.#site.traffic.cued?.from };
  }

  async #waits(position: number): Promise<boolean> {
    const { traffic, log } = this.#site;
    if (isSpinning(traffic, position, this.#plan.usual ?? [])) return true;
    // A poll that waits keeps only the job from running.
    const own = traffic.all.filter(
      ({ turn, role }) => turn === position && !(role === 'routine' && this.#isRunning(position)),
    );
    const blocked = await findBlocked(own, log);
    if (blocked !== undefined) this.#waited.add(identify(blocked));
    return blocked !== undefined;
  }

  #describe(): Pick<Sendings, 'sent' | 'statements' | 'instances' | 'isPinned'> {
    const { traffic, system, jobs } = this.#site;
    const { point, defersJobs } = this.#plan;
    const order = this.#plan.order.toSorted((a, b) => this.#running[a].begunMs - this.#running[b].begunMs);
    const parties = this.#running.map((one, at) => ({
      ...one,
      usual: jobs.listUsual(this.#options.names[at]),
    }));
    const isSerial = point === undefined && defersJobs !== true;
    const sent = attribute(traffic.statements, { parties, order, entries: system.entries, isSerial });
    const statements = sent.map((statement): RaceStatement => {
      const { by, from: instance, service, text, outcome, reading, isLate } = statement;
      const event = this.#findEvent(statement);
      const marks = { ...(event && { event }), ...(isLate && { isJob: true }) };
      return { by, instance, service, text, kind: reading.kind, outcome, ...marks };
    });
    const instances = parties.map(({ instance }) => instance);
    const own = sent.filter(({ isLate }) => !isLate);
    const isPinned =
      instances.length === 1 && own.length > 0 && !own.some(({ from }) => from === instances[0]);
    return { sent, statements, instances, isPinned };
  }

  #findEvent(statement: Sent): RaceStatement['event'] {
    const { fault, point } = this.#plan;
    if (!statement.isCued) return this.#waited.has(identify(statement)) ? 'waited' : undefined;
    if (fault !== undefined) return EVENTS[fault];
    return point?.isInside === true ? 'held inside' : 'held';
  }
}
