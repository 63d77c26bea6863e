/**
 * Runs the competing work while one request of a trial is held: the other request of the pair, or else the jobs that
 * have been enqueued so far. The hold lasts until that work is over, or has to wait for the held request.
 */
import { otherPosition } from '../judge/evidence.ts';
import { type SentStatement, now, toStatementKey } from '../observation/statement.ts';
import type { JobWatch } from './job-watch.ts';
import { findBlocked, isSpinning } from './lock-waits.ts';
import type { RunningApp } from './running-app.ts';
import { filterByTurn } from './traffic.ts';
import type { BreakpointResult, TrialPlan } from './trial-plan.ts';
import type { TrialRequests } from './trial-requests.ts';
import type { TrialWaits } from './trial-waits.ts';

/**
 * A wait for a mutex or a pool inside an instance shows only as silence. The silence must last `baseMs` plus a multiple
 * of the requests' normal duration, so that a request which only hashes a password slowly does not seem to wait.
 */
const WAITING_SILENCE = { baseMs: 2000, durationFactor: 5 };

export class Hold {
  /** Whether the second request has waited in silence, in the process of the held request. */
  hasWaitedInProcess = false;
  readonly #app: RunningApp;
  readonly #plan: TrialPlan;
  readonly #requests: TrialRequests;
  readonly #waits: TrialWaits;
  readonly #jobWatch: JobWatch;
  readonly #heldPosition: number;
  /** The statements that were seen waiting for a lock, by `toStatementKey`. */
  readonly #blockedKeys = new Set<string>();

  constructor(
    app: RunningApp,
    plan: TrialPlan,
    requests: TrialRequests,
    waits: TrialWaits,
    jobWatch: JobWatch,
  ) {
    this.#app = app;
    this.#plan = plan;
    this.#requests = requests;
    this.#waits = waits;
    this.#jobWatch = jobWatch;
    this.#heldPosition = plan.order[0];
  }

  run(heldStatement: SentStatement): Promise<BreakpointResult> {
    return this.#plan.breakpoint?.isInside ? this.#holdBeforeCommit(heldStatement) : this.#runCompetingWork();
  }

  /** Whether the statement was seen waiting for a lock during the hold. */
  hasBlocked(statement: SentStatement): boolean {
    return this.#blockedKeys.has(toStatementKey(statement));
  }

  /** Moves the hold from the proxy into the database, between the statement's write and its automatic commit. */
  async #holdBeforeCommit({ service, backend }: SentStatement): Promise<BreakpointResult> {
    const { traffic, application, log, timeoutMs } = this.#app;
    const sql = log.sql.get(service);
    if (sql === undefined || backend === undefined) return 'missed';
    const releaseCommit = await sql.holdCommit(backend);
    try {
      // `steer()` without a breakpoint releases the statement at the proxy.
      await application.steer();
      const hasStatementEnded = (): boolean => traffic.atBreakpoint?.isOpen !== true;
      await traffic.until(async () => hasStatementEnded() || sql.isBlocked([backend]), timeoutMs);
      return hasStatementEnded() ? 'missed' : await this.#runCompetingWork();
    } finally {
      await releaseCommit();
    }
  }

  #runCompetingWork(): Promise<BreakpointResult> {
    const unsentPosition = this.#requests.listUnsent().at(0);
    return unsentPosition === undefined ? this.#runJobs() : this.#runRequest(unsentPosition);
  }

  async #runJobs(): Promise<BreakpointResult> {
    const { traffic } = this.#app;
    // Even in a trial of one request, the jobs run under the other position, to keep them apart from the held work.
    const turn = otherPosition(this.#heldPosition);
    traffic.turn = turn;
    const heldInstance = traffic.atBreakpoint?.from;
    const phase = { requests: this.#listRequestsWithDueJobs(), turn, sinceMs: now(), heldInstance };
    await this.#waitUntilDoneOrBlocked(turn, () => this.#jobWatch.isOver(phase));
    traffic.turn = this.#heldPosition;
    return 'reached';
  }

  /** In a pair, the jobs of the other request are expected to finish during the hold, and else the request's own. */
  #listRequestsWithDueJobs(): string[] {
    const { order, breakpoint } = this.#plan;
    // If the held statement belongs to a job, the jobs cannot all finish.
    if (breakpoint?.isJob === true) return [];
    return [this.#requests.names[order.at(1) ?? this.#heldPosition]];
  }

  /** Runs the other request until it has finished with its jobs, or has to wait for the held request. */
  async #runRequest(position: number): Promise<BreakpointResult> {
    const { traffic } = this.#app;
    const requests = this.#requests;
    const begunMs = performance.now();
    requests.begin(position);
    const silenceMs = this.#findWaitingSilenceMs();
    const isSilent = (): boolean => traffic.isQuiet(silenceMs, begunMs, position);
    const seemsToWait = (): boolean => this.#isBehindHeldStatement(position) || isSilent();
    await this.#waitUntilDoneOrBlocked(position, () =>
      requests.isRunning(position) ? seemsToWait() : this.#waits.hasFinishedWithJobs(position),
    );

    if (!requests.isRunning(position)) {
      traffic.turn = this.#heldPosition;
      return 'reached';
    }
    const mayShareProcess = this.#sharesInstance(position) || this.#app.profile.data.ignoresInstance;
    const isBehindHeldStatement = this.#isBehindHeldStatement(position);
    this.hasWaitedInProcess = mayShareProcess && !isBehindHeldStatement && isSilent();
    // Both requests run once the hold ends, so neither has the turn.
    traffic.turn = undefined;
    const needsHeldConnection = isBehindHeldStatement || this.#waitsForPool(position);
    return needsHeldConnection && !this.#plan.mayQueue ? 'queued' : 'reached';
  }

  #findWaitingSilenceMs(): number {
    const { serialRuns = [] } = this.#plan;
    const normalDurationMs = Math.max(0, ...serialRuns.map(({ tookMs }) => tookMs));
    return WAITING_SILENCE.baseMs + WAITING_SILENCE.durationFactor * normalDurationMs;
  }

  /** Whether the request seems to have sent a statement on the connection that is held. */
  #isBehindHeldStatement(position: number): boolean {
    return this.#sharesInstance(position) && this.#app.traffic.hasDataBehindHold;
  }

  /**
   * Whether the request seems to wait for a pool whose only connection is held, and so has sent nothing. That does not
   * count if the held request is in a transaction, which would keep the connection even without the hold.
   */
  #waitsForPool(position: number): boolean {
    const { statements, atBreakpoint } = this.#app.traffic;
    const hasSentNothing = filterByTurn(statements, position).length === 0;
    const isHeldOutsideTransaction = atBreakpoint?.continues === false;
    return this.#sharesInstance(position) && hasSentNothing && isHeldOutsideTransaction;
  }

  #sharesInstance(position: number): boolean {
    return this.#requests.getInstance(position) === this.#requests.getInstance(this.#heldPosition);
  }

  #waitUntilDoneOrBlocked(position: number, isDone: () => boolean): Promise<unknown> {
    return this.#waits.until(
      async () => isDone() || this.#detectLockWait(position),
      () => this.#app.timeoutMs + this.#jobWatch.pollAllowanceMs,
    );
  }

  /** Returns whether the work of this position waits for a lock. Remembers a blocked statement for `hasBlocked`. */
  async #detectLockWait(position: number): Promise<boolean> {
    const statements = filterByTurn(this.#app.traffic.allStatements, position);
    const work = statements.filter(({ role }) => role !== 'idle');
    if (isSpinning(work, this.#plan.serialRuns ?? [])) return true;
    // A worker's blocked poll delays only the job, so it counts only after the request has responded.
    const blocked = await findBlocked(this.#requests.isRunning(position) ? work : statements, this.#app.log);
    if (blocked !== undefined) this.#blockedKeys.add(toStatementKey(blocked));
    return blocked !== undefined;
  }
}
