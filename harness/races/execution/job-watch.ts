/**
 * Tells when the jobs of one trial are over. Silence proves little on a busy machine. A job is over when its typical
 * last statement has come. If it takes another path, it is over when its queue has been found empty, and nothing has
 * come for a while.
 */
import { sum } from '../../base/collections.ts';
import {
  type ClassifiedStatement,
  type Poll,
  countCompleted,
  hasWritten,
  isClaim,
  isRead,
  now,
} from '../observation/statement.ts';
import type { Job } from '../profile/data.ts';
import { feeds, findPrefix, sharesQueue } from '../profile/idle-traffic.ts';
import { type AppProfile, PATIENT_MS } from '../profile/profile.ts';
import type { RunningApp } from './running-app.ts';
import { type Traffic, filterTurn } from './traffic.ts';

/** How long work may go on after a response, apart from waits for polls. */
export const SETTLE_LIMIT_MS = 5000;
/** The silence after which a job that has taken another path counts as over. */
const DETOUR_MS = 400;
/** The same for a job that has told its queue that it is done. */
const ACKNOWLEDGED_MS = 25;
/** What a busy machine may add to the interval of a poll. */
const POLL_DELAY_MS = 5000;

export interface WatchOptions {
  readonly requests: readonly string[];
  /** The least silence after which the work of a request is over. */
  readonly quietMs: number;
  /** The longest typical pause within a job. */
  readonly lagMs: number;
  /** Whether the requests may have jobs that are still unknown. */
  readonly isPatient: boolean;
  readonly isCareful: boolean;
  /** Whether a hold or a fault may lead to more jobs than a serial run has. */
  readonly isDisturbed: boolean;
}

/** A part of a trial. */
export interface Phase {
  /** The requests whose jobs are due in it. */
  readonly requests: readonly string[];
  /** Without a turn, it has all statements. */
  readonly turn?: number | undefined;
  readonly sinceMs: number;
  /** The node on which a statement is held. It may be unable to poll meanwhile. */
  readonly busyNode?: string | undefined;
}

type Statements = readonly ClassifiedStatement[];

export class JobWatch {
  /** Whether a worker has stopped polling. */
  hasLostWorker = false;
  readonly options: WatchOptions;
  /** The known jobs of the requests, and the polls that take them. */
  readonly jobs: readonly Job[];
  readonly polls: readonly Poll[];
  readonly #traffic: Traffic;
  readonly #profile: AppProfile;

  constructor({ traffic, profile }: RunningApp, options: WatchOptions) {
    this.#traffic = traffic;
    this.#profile = profile;
    this.options = options;
    this.jobs = profile.jobs.list(options.requests);
    this.polls = [...new Set(this.jobs.flatMap(({ polls }) => polls))];
  }

  /** How much longer a trial may take, because its jobs wait for polls. */
  get allowanceMs(): number {
    const { polls } = this.#profile.idle;
    if (polls.length === 0) return 0;
    const claims = this.#traffic.withIdle.filter(isClaim).length;
    return (
      POLL_DELAY_MS +
      (3 + Math.min(claims, 20)) * (Math.max(...polls.map((poll) => poll.intervalMs)) + DETOUR_MS)
    );
  }

  isOver(phase: Phase): boolean {
    const { turn, sinceMs } = phase;
    const { quietMs, lagMs, isPatient, isDisturbed } = this.options;
    const traffic = this.#traffic;
    const isQuiet = (ms: number): boolean => traffic.isQuiet(ms, sinceMs - performance.timeOrigin, turn);
    if (!isQuiet(quietMs)) return false;
    if (this.jobs.length + this.#profile.idle.polls.length === 0) return isQuiet(lagMs);
    if (traffic.withIdle.some(({ isGated, poll }) => isGated && poll?.isBlocking)) return false;
    const statements = filterTurn(traffic.statements, turn);
    const due = this.#profile.jobs.list(phase.requests);
    const countDue = (name: string): number =>
      sum(due.map(({ withRequest }) => countCompleted(withRequest, name)));
    const haveEnded = due.every(({ ending }) => countCompleted(statements, ending) >= countDue(ending));
    if (!isQuiet(this.#findSilenceMs(statements, due, haveEnded))) return false;
    const mayHaveMoreJobs = !haveEnded || isDisturbed || isPatient;
    const newWrites = this.#listNewWrites(statements);
    const polls = [...this.#listFedPolls(newWrites, statements), ...(mayHaveMoreJobs ? this.polls : [])];
    if (!polls.every((poll) => this.#isDrained(poll, statements, phase))) return false;
    if (!isDisturbed && !statements.some(isClaim))
      for (const write of newWrites) this.#profile.data.joblessWrites.add(this.#nameWrite(write));
    return true;
  }

  /** Whether the job that was taken last is over, so that the next job may begin. */
  isBetweenJobs(): boolean {
    const traffic = this.#traffic;
    // A job that is held does not keep the next from beginning.
    const turn = traffic.atBreakpoint?.isOpen === true ? traffic.turn : undefined;
    const statements = filterTurn(traffic.statements, turn);
    if (!statements.some((statement) => isClaim(statement) || statement.isAtBreakpoint)) return true;
    const { lagMs } = this.options;
    const pausesMs = {
      ended: 0,
      unclear: this.jobs.length === 0 ? DETOUR_MS : lagMs,
      running: lagMs + PATIENT_MS,
    };
    return traffic.isQuiet(pausesMs[this.#findJobState(statements)], 0, turn);
  }

  /** The silence that shows that no job is still at work. */
  #findSilenceMs(statements: Statements, due: readonly Job[], haveEnded: boolean): number {
    const { lagMs, isPatient, isCareful } = this.options;
    // A job with a delay is not in its queue yet.
    const pauseMs = Math.max(lagMs, ...due.map(({ silenceMs }) => Math.min(2 * PATIENT_MS, 1.5 * silenceMs)));
    const detourMs = pauseMs + (isCareful ? PATIENT_MS : DETOUR_MS);
    const state = this.#findJobState(statements);
    if (state === 'running') return Math.max(detourMs, isPatient ? POLL_DELAY_MS : 0);
    if (!haveEnded) return detourMs;
    const isAcknowledged = state === 'ended' && this.jobs.every(({ ending, acks }) => acks.includes(ending));
    return isAcknowledged ? ACKNOWLEDGED_MS : lagMs;
  }

  /** Once it is known which statement takes the jobs from a table, the others that look there only clean up. */
  #listFedPolls(writes: Statements, statements: Statements): Poll[] {
    const { jobs, idle, queues } = this.#profile;
    const takers = [...jobs.polls, ...statements.filter(isClaim).flatMap(({ poll }) => poll ?? [])];
    const prefixes = takers.flatMap((taker) => findPrefix(taker) ?? []);
    const isCleanup = (poll: Poll): boolean => {
      if (takers.some(({ pollName }) => pollName === poll.pollName)) return false;
      return queues.isMaintenance(poll) || prefixes.some((prefix) => prefix === findPrefix(poll));
    };
    const fed = idle.polls.filter((poll) => writes.some((write) => feeds(write, poll)));
    return fed.filter((poll) => !poll.isRare && !isCleanup(poll));
  }

  /** The writes of which it is still unknown whether they make a job. */
  #listNewWrites(statements: Statements): Statements {
    const { jobs, data } = this.#profile;
    if (this.options.isDisturbed && jobs.polls.length === 0) return [];
    const typical = new Set(this.jobs.flatMap(({ withRequest }) => withRequest.map(({ name }) => name)));
    return statements
      .filter(hasWritten)
      .filter((write) => !typical.has(write.name) && !data.joblessWrites.has(this.#nameWrite(write)));
  }

  #nameWrite({ turn = 0, name }: ClassifiedStatement): string {
    return `${this.options.requests[turn]}\n${name}`;
  }

  /** Whether the poll has found its queue empty since the last statement that may have added to it. */
  #isDrained(poll: Poll, statements: Statements, { sinceMs, busyNode }: Phase): boolean {
    // A worker may poll again before it has acknowledged its job.
    const isEnding = ({ role, name }: ClassifiedStatement): boolean =>
      role === 'work' && this.jobs.some(({ ending }) => ending === name);
    const fedMs = Math.max(
      sinceMs,
      statements.findLast((statement) => !isEnding(statement) && !isRead(statement))?.endedMs ?? 0,
    );
    // Another worker finds the queue empty while the worker that took a job is still at it.
    const taker = statements
      .filter(isClaim)
      .findLast((claim) => claim.poll === poll && claim.from !== busyNode)?.from;
    const { withIdle } = this.#traffic;
    // Where a blocking command wakes the worker, the poll's interval does not matter.
    const isPrompt = this.#profile.idle.listBlockingPolls(poll).length > 0;
    const isOpen = withIdle.some((statement) => statement.poll === poll && statement.isOpen);
    if (isPrompt && isOpen && !poll.isBlocking) return false;
    const passed = withIdle.filter(({ role, isGated }) => role === 'idle' && !isGated);
    const ofTaker = passed.filter(({ from }) => from === (taker ?? from));
    if (ofTaker.some((statement) => showsEmptyQueue(statement, poll, fedMs, withIdle))) return true;
    const canPoll = [...poll.senders].some((sender) => sender !== busyNode);
    if (now() - fedMs < (isPrompt ? 0 : poll.intervalMs) + (canPoll ? POLL_DELAY_MS : DETOUR_MS))
      return false;
    if (busyNode !== undefined) return true;
    if (this.polls.includes(poll)) this.hasLostWorker = true;
    else poll.isRare = true;
    return true;
  }

  /** Of the job that was taken last. A worker that asks for the next job may run several at once. */
  #findJobState(statements: Statements): 'ended' | 'unclear' | 'running' {
    const claim = statements.findLast(isClaim);
    if (claim?.poll === undefined) return 'unclear';
    const { poll } = claim;
    const endings = this.jobs.flatMap((job) => [job.ending, ...job.endings]);
    const isEnding = ({ atMs, name }: ClassifiedStatement): boolean =>
      atMs >= claim.atMs && endings.includes(name);
    if (statements.slice(-1).some(isEnding)) return 'ended';
    if (statements.some(isEnding)) return 'unclear';
    const later = this.#traffic.withIdle.filter(({ from, atMs }) => from === claim.from && atMs > claim.atMs);
    return later.some((statement) => sharesQueue(statement.poll, poll)) ? 'unclear' : 'running';
  }
}

/**
 * A transaction may have its snapshot and its `now()` from its start, which the gate does not hold back. So it must
 * have begun after `sinceMs` too. But a worker that polls twice in one transaction must expect to see new jobs there.
 */
function showsEmptyQueue(
  statement: ClassifiedStatement,
  poll: Poll,
  sinceMs: number,
  withIdle: Statements,
): boolean {
  if (statement.poll?.isBlocking === true) return statement.isOpen && sharesQueue(statement.poll, poll);
  const hasReply = !statement.isOpen && statement.received !== undefined;
  if (statement.poll !== poll || !hasReply) return false;
  const since = withIdle.filter(
    ({ transaction, atMs }) => transaction === statement.transaction && atMs >= sinceMs,
  );
  const isEarlierPoll = (other: ClassifiedStatement): boolean =>
    other.poll === poll && other.id < statement.id;
  return since.includes(statement) && since.some((other) => !other.continues || isEarlierPoll(other));
}
