/**
 * Runs one trial: it sends the requests as the plan says, and waits until they and their jobs are over. For the order
 * A, B the trials are:
 *
 *     breakpoint  defersJobs  what runs
 *     no          no          A, the jobs of A, B, the jobs of B
 *     no          yes         A, B, all jobs
 *     yes         no          A up to the breakpoint; the fault, or B during the hold; the rest
 *     yes         yes         B; A up to the breakpoint; the jobs of B during the hold; the rest
 *
 * If a single request is held, its own jobs run during the hold.
 */
import type { RaceRequest } from '../../external/app/requests.ts';
import type { Breakpoint, Fault } from '../observation/observation.ts';
import { type SentStatement, wasHitByFault } from '../observation/statement.ts';
import { Gate } from './gate.ts';
import { Hold } from './hold.ts';
import { JobWatch, SETTLE_LIMIT_MS } from './job-watch.ts';
import { type UnfinishedJob, findUnfinishedJob, toRedeliveryKey } from './redelivery.ts';
import type { RunningApp } from './running-app.ts';
import type { BreakpointResult, TrialPlan, TrialRecord } from './trial-plan.ts';
import { TrialRequests } from './trial-requests.ts';
import { TrialWaits } from './trial-waits.ts';
import type { WatchOptions } from './watch-options.ts';

/** Work that merely keeps coming has a moment without open statements within this time. Stuck work does not. */
const STUCK_MS = 500;

/** What the breakpoint has caused. Empty for a trial without a breakpoint. */
interface Disturbance {
  readonly result?: BreakpointResult;
  readonly unfinishedJob?: UnfinishedJob | undefined;
}

export class TrialRunner {
  readonly #app: RunningApp;
  readonly #plan: TrialPlan;
  readonly #jobWatch: JobWatch;
  readonly #gate: Gate;
  readonly #requests: TrialRequests;
  readonly #waits: TrialWaits;
  readonly #hold: Hold;

  /** @param functions the user's functions that send the requests, in the order of `options.requests` */
  constructor(app: RunningApp, plan: TrialPlan, functions: readonly RaceRequest[], options: WatchOptions) {
    this.#app = app;
    this.#plan = plan;
    this.#jobWatch = new JobWatch(app, options);
    this.#gate = new Gate(app, this.#jobWatch);
    this.#requests = new TrialRequests(app, plan, functions, this.#jobWatch, this.#gate);
    this.#waits = new TrialWaits(app, plan, this.#requests, this.#jobWatch, this.#gate);
    this.#hold = new Hold(app, plan, this.#requests, this.#waits, this.#jobWatch);
  }

  /** Call once. */
  async run(): Promise<TrialRecord> {
    const { traffic } = this.#app;
    await traffic.refresh();
    traffic.clear();
    await this.#gate.close();
    const disturbance = await this.#followPlan().finally(() => this.#gate.open());
    return this.#finish(disturbance);
  }

  async #followPlan(): Promise<Disturbance> {
    const { breakpoint, defersJobs } = this.#plan;
    if (breakpoint !== undefined) return this.#runWithBreakpoint(breakpoint);
    await (defersJobs ? this.#runRequestsBeforeJobs() : this.#runUnsentRequests());
    return {};
  }

  /** Each request finishes with its jobs before the next request begins. */
  async #runUnsentRequests(): Promise<void> {
    for (const position of this.#requests.listUnsent()) {
      this.#requests.begin(position);
      await this.#waits.awaitWork(position);
    }
  }

  async #runRequestsBeforeJobs(): Promise<void> {
    for (const position of this.#plan.order) await this.#runWithoutJobs(position);
    await this.#waits.awaitWork();
  }

  /** The request's jobs stay in their queues, because the gate keeps the workers' polls back. */
  async #runWithoutJobs(position: number): Promise<void> {
    this.#requests.begin(position);
    await this.#waits.awaitResponses();
  }

  async #runWithBreakpoint(breakpoint: Breakpoint): Promise<Disturbance> {
    const { application } = this.#app;
    const { order, fault, defersJobs } = this.#plan;
    if (defersJobs) await this.#runWithoutJobs(order[1]);
    // For a kill, the proxy holds the statement, and this runner kills the process meanwhile.
    const action = fault === undefined || fault === 'kill' ? 'hold' : fault;
    await application.steer({ ...breakpoint, action });
    // `steer()` without a breakpoint releases the held statement.
    const result = await this.#disturbRequest(order[0]).finally(() => application.steer());
    await this.#waits.awaitWork();
    // If the breakpoint was missed, the second request has yet to run.
    await this.#runUnsentRequests();
    if (result !== 'reached') return { result };
    return { result, unfinishedJob: await this.#awaitRedelivery() };
  }

  /** Sends the request, and carries out the hold or the fault at its breakpoint. */
  async #disturbRequest(position: number): Promise<BreakpointResult> {
    const { fault } = this.#plan;
    this.#requests.begin(position);
    const statement = await this.#awaitBreakpoint(position);
    if (statement === undefined) return 'missed';
    return fault === undefined ? this.#hold.run(statement) : this.#completeFault(fault, statement);
  }

  /** Returns the statement at the breakpoint, or undefined if the request and its jobs have not sent it. */
  async #awaitBreakpoint(position: number): Promise<SentStatement | undefined> {
    const { traffic, timeoutMs } = this.#app;
    const isReached = (): boolean => {
      const statement = traffic.atBreakpoint;
      if (statement === undefined) return false;
      // A reply can be lost only after the statement has run. Everything else happens when the statement arrives.
      return this.#plan.fault !== 'lose' || !statement.isOpen;
    };
    // The breakpoint may lie in a job, so the limit is the longest timeout of a request, plus the time for its jobs.
    await this.#waits.until(
      () => isReached() || this.#waits.hasFinishedWithJobs(position),
      () => 2 * timeoutMs + SETTLE_LIMIT_MS + this.#jobWatch.pollAllowanceMs,
    );
    return traffic.atBreakpoint;
  }

  /** The proxy breaks connections and loses replies by itself. Only a kill is left to do. */
  async #completeFault(fault: Fault, statement: SentStatement): Promise<BreakpointResult> {
    if (fault === 'kill') await this.#waits.reboot(statement.from);
    return fault === 'lose' && !wasHitByFault(statement) ? 'missed' : 'reached';
  }

  /** Waits for a queue to deliver an interrupted job again. Returns the job if it is still unfinished afterwards. */
  async #awaitRedelivery(): Promise<UnfinishedJob | undefined> {
    const { traffic, profile, timeoutMs } = this.#app;
    const { fault, serialRuns = [] } = this.#plan;
    const findJob = (): UnfinishedJob | undefined =>
      findUnfinishedJob(traffic.statements, serialRuns, this.#requests.names, profile);
    const job = findJob();
    if (job === undefined) return undefined;
    // Without a fault, a job's last statement may be missing only because the race has led to fewer jobs.
    if (fault === undefined && job.state !== 'failed') return undefined;
    // A wait in vain costs the whole timeout, so it is repeated only in a trial that waits for slow jobs.
    const key = toRedeliveryKey(job, fault);
    if (profile.data.timedOutRedeliveries.has(key) && !this.#jobWatch.options.awaitsSlowJobs) return job;
    const hasFinished = await this.#waits.until(
      () => findJob() === undefined,
      () => timeoutMs,
    );
    if (!hasFinished) profile.data.timedOutRedeliveries.add(key);
    await this.#waits.awaitWork();
    return findJob();
  }

  /** Gives open transactions and statements a last chance to end, and collects what has happened. */
  async #finish({ result, unfinishedJob }: Disturbance): Promise<TrialRecord> {
    const { traffic, leakWatch } = this.#app;
    const ended = await this.#requests.awaitEnds();
    const respondedMs = ended.map(({ hasTimedOut, endedMs }) => (hasTimedOut ? undefined : endedMs));
    const openTransactions = await leakWatch.awaitEnds(() => this.#requests.listStatements(), respondedMs);
    const { isSettled, hasRebooted } = this.#waits;
    const isStuck = !isSettled && !(await traffic.settle(0, STUCK_MS));
    const sent = this.#requests.listStatements();
    traffic.clear();
    return {
      sent,
      waited: sent.filter((statement) => this.#hold.hasBlocked(statement)),
      instances: ended.map(({ instance }) => instance),
      responses: ended.map(({ response }) => response),
      successes: ended.flatMap(({ response }) => response.successes),
      breakpointResult: result,
      unfinishedJob,
      tookMs: Math.max(...ended.map(({ tookMs }) => tookMs)),
      isSettled,
      isStuck,
      hasTimedOut: ended.some(({ hasTimedOut }) => hasTimedOut),
      openTransactions,
      hasWaitedInProcess: this.#hold.hasWaitedInProcess,
      hasLostWorker: this.#jobWatch.hasLostWorker,
      hasRebooted,
    };
  }
}
