/**
 * Sends the requests of one *trial*, and waits until they and their background jobs are over. app-session.ts creates a
 * runner for each trial, and afterwards reads and undoes the changed data.
 *
 * A trial has one or two requests, and a request's *position* is its index. The plan may have a *breakpoint*: a
 * statement at which the database proxy *holds* (pauses) the first request, or injects a fault. The kinds of trial are:
 *
 * - No breakpoint (a *serial* run): each request and its jobs finish before the next request begins.
 * - A hold in a pair: the second request runs during the hold, until it ends or has to wait. Then both go on freely.
 * - A hold in a single request: the request's own jobs run during the hold.
 * - A fault: the connection breaks, the reply is lost, or the process is killed.
 *
 * `traffic.turn` is the position of the request that is allowed to run at present. Each statement is marked with it.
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
import { attributeStatements } from './attribution.ts';
import { Gate } from './gate.ts';
import { JobWatch, type Phase, SETTLE_LIMIT_MS, type WatchOptions } from './job-watch.ts';
import type { OpenTransaction } from './leak-watch.ts';
import { type UnfinishedJob, findUnfinishedJob, toRedeliveryKey } from './redelivery.ts';
import type { Response, Success } from './response.ts';
import type { RunningApp } from './running-app.ts';
import { send } from './send.ts';
import { filterByTurn, toStatementKey } from './traffic.ts';
import { findBlocked, isSpinning } from './waits.ts';

/**
 * A wait for a mutex or a pool inside an instance shows only as silence. The silence must last `baseMs` plus a multiple
 * of the requests' normal duration, so that a request which only hashes a password slowly does not seem to wait.
 */
const WAITING_SILENCE = { baseMs: 2000, durationFactor: 5 };
/** Work that merely keeps coming has a moment without open statements within this time. Stuck work does not. */
const STUCK_MS = 500;
/** A request has timed out if it failed after this share of its timeout, whose timer may start a moment earlier. */
const TIMEOUT_SHARE = 0.9;

export interface TrialPlan extends Schedule {
  /** The index of the instance for the request at position 0. The other request gets the next instance. Default: 0. */
  readonly instance?: number;
  /** The ids that the databases' sequences must skip, so that this run gets other ids than the run that it repeats. */
  readonly skips?: readonly IdRange[];
  /** Whether a hold counts as `reached` even if the second request has to wait for the held connection. */
  readonly mayQueue?: boolean;
  /** With a breakpoint: the serial runs of the same requests, which show what the requests normally do. */
  readonly serialRuns?: readonly (Observation & Pick<TrialRecord, 'tookMs' | 'successes'>)[];
}

/**
 * - `reached`: the hold or the fault took place as planned.
 * - `missed`: the breakpoint's statement did not come, or could not be disturbed.
 * - `queued`: the second request could not run, because it needed the connection that was held.
 */
type BreakpointResult = 'reached' | 'missed' | 'queued';

/** What happened while the requests ran. */
export interface TrialRecord {
  /** The statements of the requests and their jobs, in the order of arrival. */
  readonly sent: readonly ObservedStatement[];
  /** The statements that were seen waiting for a lock during the hold. */
  readonly waited: readonly ObservedStatement[];
  /** The instance that each request was sent to, by position. */
  readonly instances: readonly string[];
  readonly responses: readonly Response[];
  /** What has succeeded in all the requests, for the target's invariants. */
  readonly successes: readonly Success[];
  /** What became of the breakpoint, whether it was for a hold or a fault. Undefined in a serial run. */
  readonly hold: BreakpointResult | undefined;
  /** A job that the hold or the fault has kept from finishing, if any. */
  readonly unfinishedJob: UnfinishedJob | undefined;
  /** How long the slowest request took. */
  readonly tookMs: number;
  readonly hasTimedOut: boolean;
  /** Whether all work ended in time. */
  readonly isSettled: boolean;
  /** Whether a statement, or a transaction that has written, is still open. */
  readonly isStuck: boolean;
  /** The transactions that the requests have begun, and that are still open after the responses. */
  readonly openTransactions: readonly OpenTransaction[];
  /** Whether a worker has stopped looking for jobs. */
  readonly hasLostWorker: boolean;
  /** Whether a process has exited after a fault in a job, and has been started again. */
  readonly hasRebooted: boolean;
}

interface BegunRequest {
  readonly instance: string;
  readonly begunMs: number;
  readonly response: Promise<Response>;
  /** Set when the response comes, as is `hasSucceeded`. */
  endedMs?: number;
  hasSucceeded?: boolean;
}

export class TrialRunner {
  readonly #app: RunningApp;
  readonly #plan: TrialPlan;
  /** The names of the requests, by position. */
  readonly #names: readonly string[];
  /** The functions that send the requests, by position. */
  readonly #requests: readonly RaceRequest[];
  /** By position. The array has a hole for a request that has not begun. */
  readonly #begun: BegunRequest[] = [];
  /** The statements that were seen waiting for a lock, by `toStatementKey`. */
  readonly #blockedKeys = new Set<string>();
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

  /** Call once. */
  async run(): Promise<TrialRecord> {
    const { traffic, leakWatch, timeoutMs } = this.#app;
    await traffic.refresh();
    traffic.clear();
    await this.#gate.close();
    const { hold, unfinishedJob } = await this.#followPlan().finally(() => this.#gate.open());

    const responses = await Promise.all(this.#begun.map(({ response }) => response));
    const durationsMs = this.#begun.map(({ begunMs, endedMs = begunMs }) => endedMs - begunMs);
    const timedOut = responses.map(
      ({ isLost }, position) => isLost && durationsMs[position] >= TIMEOUT_SHARE * timeoutMs,
    );
    const respondedMs = this.#begun.map(({ endedMs }, position) =>
      timedOut[position] ? undefined : endedMs,
    );
    const openTransactions = await leakWatch.awaitEnds(() => this.#attributeStatements(), respondedMs);
    const isStuck = !this.#isSettled && !(await traffic.settle(0, STUCK_MS));
    const sent = this.#attributeStatements();
    traffic.clear();
    return {
      sent,
      waited: sent.filter((statement) => this.#blockedKeys.has(toStatementKey(statement))),
      instances: this.#begun.map(({ instance }) => instance),
      responses,
      successes: responses.flatMap(({ successes }) => successes),
      hold,
      unfinishedJob,
      tookMs: Math.max(...durationsMs),
      isSettled: this.#isSettled,
      isStuck,
      hasTimedOut: timedOut.includes(true),
      openTransactions,
      hasLostWorker: this.#watch.hasLostWorker,
      hasRebooted: this.#hasRebooted,
    };
  }

  async #followPlan(): Promise<Pick<TrialRecord, 'hold' | 'unfinishedJob'>> {
    const { application } = this.#app;
    const { order, breakpoint, fault, defersJobs = false } = this.#plan;
    let hold: BreakpointResult | undefined;
    if (breakpoint !== undefined) {
      if (defersJobs) {
        // The other request runs first. Its jobs wait at the gate until the hold.
        this.#begin(order[1]);
        await this.#awaitResponses();
      }
      // For a kill, the proxy holds the statement, and this runner kills the process meanwhile.
      const action = fault === undefined || fault === 'kill' ? 'hold' : fault;
      await application.steer({ ...breakpoint, action });
      // `steer()` without a breakpoint releases the held statement.
      hold = await this.#runWithBreakpoint(breakpoint).finally(() => application.steer());
      await this.#awaitAllWork();
    }
    // This sends all requests of a serial run, or the second request after a missed breakpoint.
    for (const position of order.filter((candidate) => !this.#hasBegun(candidate))) {
      this.#begin(position);
      await (defersJobs ? this.#awaitResponses() : this.#awaitAllWork(position));
    }
    if (defersJobs && breakpoint === undefined) await this.#awaitAllWork();
    return { hold, unfinishedJob: hold === 'reached' ? await this.#awaitRedelivery() : undefined };
  }

  /** Sends the request at this position, and gives it the turn. Does not wait for the response. */
  #begin(position: number): BegunRequest {
    const { system, traffic, timeoutMs } = this.#app;
    const instance = system.entries[(position + (this.#plan.instance ?? 0)) % system.entries.length];
    // A held request needs time for itself, for the other request, and for the jobs that run during the hold.
    const requestTimeoutMs = isHold(this.#plan) ? 2 * timeoutMs + this.#watch.pollAllowanceMs : timeoutMs;
    const access = system.access(instance, requestTimeoutMs);
    traffic.turn = position;
    this.#gate.noteProgress();
    const request: BegunRequest = {
      instance,
      begunMs: now(),
      response: send(this.#names[position], this.#requests[position], access).then((response) => {
        request.endedMs = now();
        request.hasSucceeded = isOk(response.outcome);
        return response;
      }),
    };
    this.#begun[position] = request;
    return request;
  }

  /** Sends the first request. At the breakpoint, injects the fault, or runs what is planned for the hold. */
  async #runWithBreakpoint({ isInside }: Breakpoint): Promise<BreakpointResult> {
    const { traffic, timeoutMs } = this.#app;
    const { order, fault } = this.#plan;
    this.#begin(order[0]);
    // A reply can be lost only after the statement has run. All other disturbances happen when the statement arrives.
    const isReached = (): boolean =>
      fault === 'lose' ? traffic.atBreakpoint?.isOpen === false : traffic.atBreakpoint !== undefined;
    // The breakpoint may lie in a job, so the limit is the longest timeout of a request, plus the time for its jobs.
    await this.#waitUntil(
      () => isReached() || this.#hasFinishedWithJobs(order[0]),
      () => 2 * timeoutMs + SETTLE_LIMIT_MS + this.#watch.pollAllowanceMs,
    );
    const statement = traffic.atBreakpoint;
    if (statement === undefined) return 'missed';
    if (fault === undefined) return isInside ? this.#holdBeforeCommit(statement) : this.#runDuringHold();
    if (fault === 'kill') await this.#reboot(statement.from);
    const hasKeptReply = fault === 'lose' && statement.fault === '';
    return hasKeptReply ? 'missed' : 'reached';
  }

  /** Moves the hold from the proxy into the database, between the statement's write and its automatic commit. */
  async #holdBeforeCommit({ service, backend }: SentStatement): Promise<BreakpointResult> {
    const { traffic, application, log, timeoutMs } = this.#app;
    const sql = log.sql.get(service);
    if (sql === undefined || backend === undefined) return 'missed';
    const releaseCommit = await sql.holdCommit(backend);
    try {
      await application.steer();
      const hasStatementEnded = (): boolean => traffic.atBreakpoint?.isOpen !== true;
      await traffic.until(async () => hasStatementEnded() || sql.isBlocked([backend]), timeoutMs);
      return hasStatementEnded() ? 'missed' : await this.#runDuringHold();
    } finally {
      await releaseCommit();
    }
  }

  #runDuringHold(): Promise<BreakpointResult> {
    const hasRequestLeft = this.#plan.order.length > 1 && !this.#plan.defersJobs;
    return hasRequestLeft ? this.#runSecondRequest() : this.#runJobs();
  }

  /** Lets the workers run the jobs that have been enqueued so far, while a request or one of its jobs is held. */
  async #runJobs(): Promise<BreakpointResult> {
    const { traffic } = this.#app;
    const { order, breakpoint } = this.#plan;
    const heldPosition = order[0];
    // The jobs get the other turn, even if there is no other request. That keeps them apart from the held statements.
    const jobTurn = 1 - heldPosition;
    traffic.turn = jobTurn;
    // The awaited jobs are those of the other request if there is one. A job that is itself held cannot be awaited.
    const jobOwner = this.#names[order.at(1) ?? heldPosition];
    const phase = this.#createPhase(breakpoint?.isJob === true ? [] : [jobOwner], jobTurn, now());
    await this.#waitUntilDoneOrBlocked(jobTurn, () => this.#watch.isOver(phase));
    traffic.turn = heldPosition;
    return 'reached';
  }

  /** Runs the second request while the first is held, until it has finished or has to wait for the held request. */
  async #runSecondRequest(): Promise<BreakpointResult> {
    const { traffic } = this.#app;
    const { order, serialRuns = [], mayQueue = false } = this.#plan;
    const [heldPosition, position] = order;
    const begunMs = performance.now();
    const sharesInstance = this.#begin(position).instance === this.#begun[heldPosition].instance;
    const normalDurationMs = Math.max(0, ...serialRuns.map(({ tookMs }) => tookMs));
    const silenceMs = WAITING_SILENCE.baseMs + WAITING_SILENCE.durationFactor * normalDurationMs;
    const isBehindHold = (): boolean => sharesInstance && traffic.hasDataBehindHold;
    const seemsToWait = (): boolean => isBehindHold() || traffic.isQuiet(silenceMs, begunMs, position);
    await this.#waitUntilDoneOrBlocked(position, () =>
      this.#isRunning(position) ? seemsToWait() : this.#hasFinishedWithJobs(position),
    );
    // If the second request is still running, both run from here on, so neither has the turn.
    traffic.turn = this.#isRunning(position) ? undefined : heldPosition;

    const mayLackConnection = sharesInstance && this.#isRunning(position);
    if (mayQueue || !mayLackConnection) return 'reached';
    // With a pool of one connection, the second request waits inside the instance, and sends nothing. If the held
    // request is in a transaction, that wait would also happen without the hold. Otherwise the hold has caused it.
    const waitsForPool =
      filterByTurn(traffic.statements, position).length === 0 && traffic.atBreakpoint?.continues === false;
    return isBehindHold() || waitsForPool ? 'queued' : 'reached';
  }

  /** Waits for a queue to deliver an interrupted job again. Returns the job if it is still unfinished afterwards. */
  async #awaitRedelivery(): Promise<UnfinishedJob | undefined> {
    const { traffic, profile, timeoutMs } = this.#app;
    const { fault, serialRuns = [] } = this.#plan;
    const findJob = (): UnfinishedJob | undefined =>
      findUnfinishedJob(traffic.statements, serialRuns, this.#names, profile);
    const job = findJob();
    if (job === undefined) return undefined;
    // Without a fault, a job's last statement may be missing only because the race has led to fewer jobs.
    if (fault === undefined && job.state !== 'failed') return undefined;
    // A wait in vain costs the whole timeout, so the same wait is repeated only if the trial must be careful.
    const key = toRedeliveryKey(job, fault);
    if (profile.data.timedOutRedeliveries.has(key) && !this.#watch.options.isCareful) return job;
    const hasFinished = await this.#waitUntil(
      () => findJob() === undefined,
      () => timeoutMs,
    );
    if (!hasFinished) profile.data.timedOutRedeliveries.add(key);
    await this.#awaitAllWork();
    return findJob();
  }

  /** Waits for the responses of all requests that have begun. */
  async #awaitResponses(): Promise<void> {
    const haveAllResponded = (): boolean => !this.#plan.order.some((position) => this.#isRunning(position));
    // A request may wait for its own job. Only `#waitUntil` notices that, and opens the gate.
    if (this.#gate.isClosed) await this.#waitUntil(haveAllResponded, () => Infinity);
    await Promise.all(this.#begun.flatMap(({ response }) => [response]));
  }

  /** Waits for the responses, and then for the jobs of the request whose turn is given, or else of all requests. */
  async #awaitAllWork(turn?: number): Promise<void> {
    const { quietMs, lagMs } = this.#watch.options;
    await this.#awaitResponses();
    const phase = { requests: this.#listSucceeded(turn), turn, sinceMs: now() };
    const isOver = async (): Promise<boolean> => {
      if (await this.#rebootCrashedWorkers()) phase.sinceMs = now();
      return this.#watch.isOver(phase);
    };
    const findLimitMs = (): number => quietMs + lagMs + SETTLE_LIMIT_MS + this.#watch.pollAllowanceMs;
    if (!(await this.#waitUntil(isOver, findLimitMs))) this.#isSettled = false;
  }

  #waitUntilDoneOrBlocked(turn: number, isDone: () => boolean): Promise<unknown> {
    return this.#waitUntil(
      async () => isDone() || this.#isWaitingForLock(turn),
      () => this.#app.timeoutMs + this.#watch.pollAllowanceMs,
    );
  }

  /**
   * Waits for the condition, and meanwhile lets jobs through the gate, one after the other. Returns false on a timeout.
   *
   * @param findLimitMs is a function, because the limit grows with each job that comes
   */
  async #waitUntil(condition: () => boolean | Promise<boolean>, findLimitMs: () => number): Promise<boolean> {
    const { traffic, signal } = this.#app;
    const begunMs = now();
    const result = { isMet: false };
    await traffic.until(async () => {
      signal.throwIfAborted();
      result.isMet = await condition();
      if (result.isMet) return true;
      const runningPosition = this.#listPositions(traffic.turn).find((position) => this.#isRunning(position));
      await this.#gate.admitNext(runningPosition === undefined ? undefined : this.#names[runningPosition]);
      return now() - begunMs >= findLimitMs();
    }, Infinity);
    return result.isMet;
  }

  /** Whether the request or job that has this turn waits for a lock. Remembers a blocked statement for the report. */
  async #isWaitingForLock(turn: number): Promise<boolean> {
    const statements = filterByTurn(this.#app.traffic.allStatements, turn);
    const work = statements.filter(({ role }) => role !== 'idle');
    if (isSpinning(work, this.#plan.serialRuns ?? [])) return true;
    // A worker's blocked poll delays only the job, so it counts only after the request has responded.
    const blocked = await findBlocked(this.#isRunning(turn) ? work : statements, this.#app.log);
    if (blocked !== undefined) this.#blockedKeys.add(toStatementKey(blocked));
    return blocked !== undefined;
  }

  /** Restarts the processes that a fault in a job has made exit, as any deployment would. Returns whether it has. */
  async #rebootCrashedWorkers(): Promise<boolean> {
    const hasFaultInJob = this.#plan.fault !== undefined && this.#plan.breakpoint?.isJob === true;
    if (!hasFaultInJob || this.#hasRebooted) return false;
    const crashedInstances = await this.#app.listDown();
    for (const instance of crashedInstances) await this.#reboot(instance);
    this.#hasRebooted = crashedInstances.length > 0;
    return this.#hasRebooted;
  }

  /** The gate opens before the start, because a worker may be ready only after its first poll for jobs. */
  #reboot(instance: string): Promise<void> {
    return this.#app.reboot(instance, () => this.#gate.open());
  }

  #hasBegun(position: number): boolean {
    return position in this.#begun;
  }

  #isRunning(position: number): boolean {
    return this.#hasBegun(position) && this.#begun[position].endedMs === undefined;
  }

  #hasFinishedWithJobs(position: number): boolean {
    const { endedMs } = this.#begun[position];
    if (endedMs === undefined) return false;
    return this.#watch.isOver(this.#createPhase(this.#listSucceeded(position), position, endedMs));
  }

  /** Returns the position of the request that has this turn, or all positions if the turn is undefined. */
  #listPositions(turn: number | undefined): number[] {
    return [...this.#names.keys()].filter((position) => turn === undefined || position === turn);
  }

  /** Returns the names of the requests of this turn that have succeeded. Only they are expected to have jobs. */
  #listSucceeded(turn: number | undefined): string[] {
    const positions = this.#listPositions(turn).filter((position) => this.#begun.at(position)?.hasSucceeded);
    return positions.map((position) => this.#names[position]);
  }

  #createPhase(requests: readonly string[], turn: number, sinceMs: number): Phase {
    return { requests, turn, sinceMs, heldInstance: this.#app.traffic.atBreakpoint?.from };
  }

  #attributeStatements(): ObservedStatement[] {
    const { traffic, system, profile } = this.#app;
    return attributeStatements(traffic.statements, {
      requests: this.#begun.map(({ instance, endedMs }, position) => ({
        instance,
        endedMs,
        typicalStatements: profile.jobs.listTypical(this.#names[position]),
      })),
      order: this.#plan.order.toSorted((a, b) => this.#begun[a].begunMs - this.#begun[b].begunMs),
      entries: system.entries,
      isSerial: this.#plan.breakpoint === undefined && !this.#plan.defersJobs,
    });
  }
}
