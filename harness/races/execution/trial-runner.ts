/**
 * Sends the requests of one trial by its schedule. The first request runs up to its breakpoint and is held there. The
 * second runs until it ends or has to wait for the first. Then both go on freely. A single request is held while its
 * own jobs run, or meets a fault at its breakpoint.
 */
import type { RaceRequest } from '../../external/app/requests.ts';
import type { IdRange } from '../../databases/change.ts';
import {
  type Breakpoint,
  type Observation,
  type Schedule,
  isHold,
  isOk,
} from '../observation/observation.ts';
import { type ObservedStatement, type SentStatement, now } from '../observation/statement.ts';
import { attribute } from './attribution.ts';
import { Gate } from './gate.ts';
import { JobWatch, type Phase, SETTLE_LIMIT_MS, type WatchOptions } from './job-watch.ts';
import type { OpenTransaction } from './leak-watch.ts';
import { type UnfinishedJob, findUnfinishedJob } from './redelivery.ts';
import type { RunningApp } from './running-app.ts';
import { type Response, type Success, send } from './send.ts';
import { filterTurn } from './traffic.ts';
import { findBlocked, isSpinning } from './waits.ts';

/** Nothing shows a wait for a mutex, or for a pool. A request that only hashes slowly must not look as if it waits. */
const SILENCE = { ms: 2000, perSerialMs: 5 };
/** Work that merely keeps coming has a pause in this time. */
const STUCK_MS = 500;
/** A request's deadline is set a moment before it begins. */
const TIMEOUT_SHARE = 0.9;

export interface TrialPlan extends Schedule {
  /** The request at position 0 goes to this instance, and the other request to the next. Default: 0. */
  readonly instance?: number;
  /** The ids that the sequences leave out, so that the run gets other ids than the run that it repeats. */
  readonly skips?: readonly IdRange[];
  /** Whether the hold counts even if the second request has to wait for the connection. */
  readonly mayQueue?: boolean;
  /** With a breakpoint: the serial runs of the requests. */
  readonly serialRuns?: readonly (Observation & Pick<TrialRecord, 'tookMs' | 'successes'>)[];
}

/** `missed`: the statement did not come. `queued`: the second request needed the connection that was held. */
type Hold = 'reached' | 'missed' | 'queued';

export interface TrialRecord {
  readonly sent: readonly ObservedStatement[];
  /** Those that have waited for a lock. */
  readonly waited: readonly ObservedStatement[];
  /** The instance that each request has gone to. */
  readonly instances: readonly string[];
  readonly responses: readonly Response[];
  readonly successes: readonly Success[];
  readonly hold: Hold | undefined;
  /** Present if a job may still come. */
  readonly unfinishedJob: UnfinishedJob | undefined;
  /** Of the slowest request. */
  readonly tookMs: number;
  readonly hasTimedOut: boolean;
  readonly isSettled: boolean;
  /** Whether a statement, or a transaction that has written, is still open. */
  readonly isStuck: boolean;
  /** Those that the requests have begun, and have not ended long after their responses. */
  readonly openTransactions: readonly OpenTransaction[];
  readonly hasLostWorker: boolean;
  /** Whether a process has exited in a job, and has been started again. */
  readonly hasRebooted: boolean;
}

interface RunningRequest {
  readonly instance: string;
  readonly begunMs: number;
  readonly response: Promise<Response>;
  endedMs?: number;
  hasSucceeded?: boolean;
}

const identify = ({ service, id }: SentStatement): string => `${service} ${id}`;

export class TrialRunner {
  readonly #app: RunningApp;
  readonly #plan: TrialPlan;
  /** These three are by position. */
  readonly #names: readonly string[];
  readonly #requests: readonly RaceRequest[];
  readonly #running: RunningRequest[] = [];
  readonly #waited = new Set<string>();
  readonly #watch: JobWatch;
  readonly #gate: Gate;
  #isSettled = true;
  #hasRebooted = false;

  constructor(app: RunningApp, plan: TrialPlan, requests: readonly RaceRequest[], options: WatchOptions) {
    this.#app = app;
    this.#plan = plan;
    this.#names = options.requests;
    this.#requests = requests;
    this.#watch = new JobWatch(app, options);
    this.#gate = new Gate(app, this.#watch);
  }

  async run(): Promise<TrialRecord> {
    const { traffic, leakWatch, timeoutMs } = this.#app;
    await traffic.poll();
    traffic.clear();
    await this.#gate.close();
    const { hold, unfinishedJob } = await this.#perform().finally(() => this.#gate.open());
    const responses = await Promise.all(this.#running.map(({ response }) => response));
    const timedOut = this.#running.map(
      ({ begunMs, endedMs = begunMs }, at) =>
        responses[at].isLost && endedMs - begunMs >= TIMEOUT_SHARE * timeoutMs,
    );
    const respondedMs = this.#running.map(({ endedMs }, at) => (timedOut[at] ? undefined : endedMs));
    const openTransactions = await leakWatch.awaitEnds(() => this.#attribute(), respondedMs);
    const isStuck = !this.#isSettled && !(await traffic.settle(0, STUCK_MS));
    const sent = this.#attribute();
    traffic.clear();
    return {
      sent,
      waited: sent.filter((statement) => this.#waited.has(identify(statement))),
      instances: this.#running.map(({ instance }) => instance),
      responses,
      successes: responses.flatMap(({ successes }) => successes),
      hold,
      unfinishedJob,
      tookMs: Math.max(...this.#running.map(({ begunMs, endedMs = begunMs }) => endedMs - begunMs)),
      isSettled: this.#isSettled,
      isStuck,
      hasTimedOut: timedOut.includes(true),
      openTransactions,
      hasLostWorker: this.#watch.hasLostWorker,
      hasRebooted: this.#hasRebooted,
    };
  }

  async #perform(): Promise<Pick<TrialRecord, 'hold' | 'unfinishedJob'>> {
    const { application } = this.#app;
    const { order, breakpoint, fault = 'hold', defersJobs = false } = this.#plan;
    let hold: Hold | undefined;
    if (breakpoint !== undefined) {
      if (defersJobs) {
        this.#begin(order[1]);
        await this.#awaitResponses();
      }
      await application.steer({ ...breakpoint, action: fault === 'kill' ? 'hold' : fault });
      hold = await this.#follow(breakpoint).finally(() => application.steer());
      await this.#finish();
    }
    for (const position of order.filter((each) => !(each in this.#running))) {
      this.#begin(position);
      await (defersJobs ? this.#awaitResponses() : this.#finish(position));
    }
    if (defersJobs && breakpoint === undefined) await this.#finish();
    return { hold, unfinishedJob: hold === 'reached' ? await this.#awaitRedelivery() : undefined };
  }

  #begin(position: number): RunningRequest {
    const { system, traffic, timeoutMs } = this.#app;
    const instance = system.entries[(position + (this.#plan.instance ?? 0)) % system.entries.length];
    // A request that is held also waits for the other request, and for jobs.
    const access = system.access(
      instance,
      isHold(this.#plan) ? 2 * timeoutMs + this.#watch.allowanceMs : timeoutMs,
    );
    traffic.turn = position;
    this.#gate.noteProgress();
    const running: RunningRequest = {
      instance,
      begunMs: now(),
      response: send(this.#names[position], this.#requests[position], access).then((response) => {
        Object.assign(running, { endedMs: now(), hasSucceeded: isOk(response.outcome) });
        return response;
      }),
    };
    return (this.#running[position] = running);
  }

  /** Lets the jobs begin meanwhile, one after the other. The limit grows with the jobs that come. */
  async #until(condition: () => boolean | Promise<boolean>, findLimitMs: () => number): Promise<boolean> {
    const { traffic, signal } = this.#app;
    const begunMs = now();
    const result = { holds: false };
    await traffic.until(async () => {
      signal.throwIfAborted();
      result.holds = await condition();
      if (result.holds) return true;
      const running = this.#listPositions(traffic.turn).find((position) => this.#isRunning(position));
      await this.#gate.admitNext(running === undefined ? undefined : this.#names[running]);
      return now() - begunMs >= findLimitMs();
    }, Infinity);
    return result.holds;
  }

  /** Without a turn, all positions. */
  #listPositions(turn: number | undefined): number[] {
    return [...this.#names.keys()].filter((position) => position === (turn ?? position));
  }

  #isRunning(position: number): boolean {
    return position in this.#running && this.#running[position].endedMs === undefined;
  }

  async #awaitResponses(): Promise<void> {
    const hasAll = (): boolean => !this.#plan.order.some((position) => this.#isRunning(position));
    if (this.#gate.isClosed) await this.#until(hasAll, () => Infinity);
    await Promise.all(this.#running.flatMap(({ response }) => [response]));
  }

  /** Waits for the request at this position, or for all requests that have begun, and for their jobs. */
  async #finish(turn?: number): Promise<void> {
    const { quietMs, lagMs } = this.#watch.options;
    await this.#awaitResponses();
    const phase = { requests: this.#listAccepted(turn), turn, sinceMs: now() };
    const isOver = async (): Promise<boolean> => {
      if (await this.#rebootCrashed()) phase.sinceMs = now();
      return this.#watch.isOver(phase);
    };
    if (!(await this.#until(isOver, () => quietMs + lagMs + SETTLE_LIMIT_MS + this.#watch.allowanceMs)))
      this.#isSettled = false;
  }

  #listAccepted(turn?: number): string[] {
    return this.#listPositions(turn).flatMap((position) =>
      this.#running.at(position)?.hasSucceeded ? this.#names[position] : [],
    );
  }

  /** The gate opens, because a start may wait for its first poll. */
  #reboot(instance: string): Promise<void> {
    return this.#app.reboot(instance, () => this.#gate.open());
  }

  /** Any deployment would start a worker again that a fault has made exit. */
  async #rebootCrashed(): Promise<boolean> {
    const hasFaultInJob = this.#plan.fault !== undefined && this.#plan.breakpoint?.isJob === true;
    if (!hasFaultInJob || this.#hasRebooted) return false;
    const down = await this.#app.listDown();
    for (const instance of down) await this.#reboot(instance);
    return (this.#hasRebooted = down.length > 0);
  }

  /** Returns the job that has not ended in time. Only a careful trial repeats a wait that was in vain. */
  async #awaitRedelivery(): Promise<UnfinishedJob | undefined> {
    const { traffic, profile, timeoutMs } = this.#app;
    const { fault, serialRuns = [] } = this.#plan;
    const find = (): UnfinishedJob | undefined =>
      findUnfinishedJob(traffic.statements, serialRuns, this.#names, profile);
    const job = find();
    if (job === undefined) return undefined;
    const hasFailed = job.state === 'failed';
    // Without a fault, an acknowledgement may only be missing because there were fewer jobs.
    if (fault === undefined && !hasFailed) return undefined;
    const kind = `${fault} ${hasFailed} ${job.missing}`;
    if (profile.data.overdue.has(kind) && !this.#watch.options.isCareful) return job;
    const hasEnded = (): boolean => find() === undefined;
    if (!(await this.#until(hasEnded, () => timeoutMs))) profile.data.overdue.add(kind);
    await this.#finish();
    return find();
  }

  /** Ends when the breakpoint has played its part. */
  async #follow({ isInside }: Breakpoint): Promise<Hold> {
    const { traffic, timeoutMs } = this.#app;
    const { order, fault } = this.#plan;
    this.#begin(order[0]);
    const isReached = (): boolean =>
      fault === 'lose' ? traffic.atBreakpoint?.isOpen === false : traffic.atBreakpoint !== undefined;
    await this.#until(
      () => isReached() || this.#isOver(order[0]),
      () => 2 * timeoutMs + SETTLE_LIMIT_MS + this.#watch.allowanceMs,
    );
    const statement = traffic.atBreakpoint;
    if (statement === undefined) return 'missed';
    if (fault === undefined) return isInside ? this.#holdInside(statement) : this.#runOthers();
    if (fault === 'kill') await this.#reboot(statement.from);
    return fault === 'lose' && statement.fault === '' ? 'missed' : 'reached';
  }

  async #holdInside({ service, backend }: SentStatement): Promise<Hold> {
    const { traffic, application, log, timeoutMs } = this.#app;
    const sql = log.sql.get(service);
    if (sql === undefined || backend === undefined) return 'missed';
    const release = await sql.holdCommit(backend);
    try {
      await application.steer();
      const isOver = (): boolean => traffic.atBreakpoint?.isOpen !== true;
      await traffic.until(async () => isOver() || sql.isBlocked([backend]), timeoutMs);
      return isOver() ? 'missed' : await this.#runOthers();
    } finally {
      await release();
    }
  }

  #runOthers(): Promise<Hold> {
    return this.#plan.order.length === 1 || this.#plan.defersJobs ? this.#runJobs() : this.#runSecond();
  }

  /** Lets the other workers run while a request, or a job of it, is held. */
  async #runJobs(): Promise<Hold> {
    const { traffic } = this.#app;
    const [held, other = held] = this.#plan.order;
    const turn = 1 - held;
    traffic.turn = turn;
    const phase = this.#describePhase(
      this.#plan.breakpoint?.isJob === true ? [] : [this.#names[other]],
      turn,
      now(),
    );
    await this.#untilEndOrWait(turn, () => this.#watch.isOver(phase));
    traffic.turn = held;
    return 'reached';
  }

  async #runSecond(): Promise<Hold> {
    const { traffic } = this.#app;
    const {
      order: [first, position],
      serialRuns = [],
      mayQueue = false,
    } = this.#plan;
    const begunMs = performance.now();
    const sharesInstance = this.#begin(position).instance === this.#running[first].instance;
    const silenceMs =
      SILENCE.ms + SILENCE.perSerialMs * Math.max(0, ...serialRuns.map(({ tookMs }) => tookMs));
    const isQueued = (): boolean => sharesInstance && traffic.hasQueue;
    const isKeptWaiting = (): boolean => isQueued() || traffic.isQuiet(silenceMs, begunMs, position);
    await this.#untilEndOrWait(position, () =>
      this.#isRunning(position) ? isKeptWaiting() : this.#isOver(position),
    );
    traffic.turn = this.#isRunning(position) ? undefined : first;
    if (mayQueue || !sharesInstance || !this.#isRunning(position)) return 'reached';
    // A pool of one queues inside the instance. Only a transaction gives the first request a right to its connection.
    const isKeptOut =
      filterTurn(traffic.statements, position).length === 0 && traffic.atBreakpoint?.continues === false;
    return isQueued() || isKeptOut ? 'queued' : 'reached';
  }

  /** Whether the request has ended, with all its jobs. */
  #isOver(position: number): boolean {
    const { endedMs } = this.#running[position];
    if (endedMs === undefined) return false;
    return this.#watch.isOver(this.#describePhase(this.#listAccepted(position), position, endedMs));
  }

  #describePhase(requests: readonly string[], turn: number, sinceMs: number): Phase {
    return { requests, turn, sinceMs, busyNode: this.#app.traffic.atBreakpoint?.from };
  }

  #untilEndOrWait(turn: number, hasEnded: () => boolean): Promise<unknown> {
    return this.#until(
      async () => hasEnded() || this.#waitsForLock(turn),
      () => this.#app.timeoutMs + this.#watch.allowanceMs,
    );
  }

  async #waitsForLock(turn: number): Promise<boolean> {
    const withIdle = filterTurn(this.#app.traffic.withIdle, turn);
    const work = withIdle.filter(({ role }) => role !== 'idle');
    if (isSpinning(work, this.#plan.serialRuns ?? [])) return true;
    // A poll that waits keeps only the job from running.
    const blocked = await findBlocked(this.#isRunning(turn) ? work : withIdle, this.#app.log);
    if (blocked !== undefined) this.#waited.add(identify(blocked));
    return blocked !== undefined;
  }

  #attribute(): ObservedStatement[] {
    const { traffic, system, profile } = this.#app;
    return attribute(traffic.statements, {
      requests: this.#running.map((running, at) => ({
        ...running,
        typical: profile.jobs.listTypical(this.#names[at]),
      })),
      order: this.#plan.order.toSorted((a, b) => this.#running[a].begunMs - this.#running[b].begunMs),
      entries: system.entries,
      isSerial: this.#plan.breakpoint === undefined && !this.#plan.defersJobs,
    });
  }
}
