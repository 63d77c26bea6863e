/**
 * Decides when the background jobs of one trial are over. A *trial* is one run of one or two requests. Its data can be
 * read only after all jobs have ended, but a search runs many trials, so it must not wait longer than needed.
 *
 * Silence proves little on a busy machine, so the watch uses what earlier runs have shown (profile/jobs.ts). A job is
 * over when its *ending*, the statement that it normally sends last, has come. A job that takes a *detour*, such as an
 * error path, never sends its ending. It is over when its queue has been found empty, and a longer silence has passed.
 *
 * A *poll* is a statement with which a worker looks for a job, and a *claim* is a poll that has found one. A *blocking*
 * poll, such as `BRPOP`, waits at the server. A statement's *turn* is the index of the request that ran when it came.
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
import { mayCreateJobFor, findQueuePrefix, sharesQueue } from '../profile/idle-traffic.ts';
import { type AppProfile, JOB_PAUSE_MAX_MS, LATE_WORK_WAIT_MS } from '../profile/profile.ts';
import type { RunningApp } from './running-app.ts';
import { type Traffic, filterByTurn } from './traffic.ts';

/** How long work may go on after a response, apart from waits for polls. Longer work counts as never ending. */
export const SETTLE_LIMIT_MS = 5000;
/** The extra silence after which a job on a detour counts as over. Many trials with a fault wait this long. */
const DETOUR_SILENCE_MS = 400;
/** The silence after a job has told its queue that it is done. Nothing more is expected, so a moment is enough. */
const ACKNOWLEDGED_SILENCE_MS = 25;
/** How much later than its interval a poll may come on a busy machine. */
const POLL_DELAY_MS = 5000;
/** A pause within a job may be this much longer than the longest pause that has been seen. */
const PAUSE_FACTOR = 1.5;
/**
 * How many polling intervals a trial may wait for: a few in any case, and one more for each claim. The claims are
 * capped, so that a job which keeps enqueuing itself cannot extend the trial for ever.
 */
const POLL_ROUNDS = { base: 3, claimsMax: 20 };

export interface WatchOptions {
  /** The names of the trial's requests. */
  readonly requests: readonly string[];
  /** The silence that is required in any case before work counts as over. */
  readonly quietMs: number;
  /** The silence that outlasts the normal pauses in the work of these requests (`AppProfile.findLagMs`). */
  readonly lagMs: number;
  /** Whether to wait for jobs that are not known yet. */
  readonly isPatient: boolean;
  /** Whether to wait longer for known jobs, because a busy machine may delay them. */
  readonly isCareful: boolean;
  /** Whether the trial pauses a request or injects a fault, which may lead to more jobs than usual. */
  readonly isDisturbed: boolean;
}

/** A part of a trial whose end is awaited, such as "the second request and its jobs". */
export interface Phase {
  /** The requests whose jobs must run in this phase. */
  readonly requests: readonly string[];
  /** The turn whose statements belong to the phase. If undefined, all statements do. */
  readonly turn?: number | undefined;
  /** From when silence and empty polls count, in milliseconds since 1970. */
  readonly sinceMs: number;
  /** The instance whose statement is paused, if any. That instance may be unable to poll meanwhile. */
  readonly heldInstance?: string | undefined;
}

type Statements = readonly ClassifiedStatement[];
type JobState = 'ended' | 'unclear' | 'running';

export class JobWatch {
  /** Whether a worker has stopped polling for the jobs of these requests. */
  hasLostWorker = false;
  readonly options: WatchOptions;
  /** The known jobs of the trial's requests. */
  readonly jobs: readonly Job[];
  /** The polls that take those jobs. */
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

  /** The time to add to the trial's time limits, because each job has to wait for a poll. It grows with each claim. */
  get pollAllowanceMs(): number {
    const { polls } = this.#profile.idle;
    if (polls.length === 0) return 0;
    const claimCount = this.#traffic.allStatements.filter(isClaim).length;
    const rounds = POLL_ROUNDS.base + Math.min(claimCount, POLL_ROUNDS.claimsMax);
    const roundMs = Math.max(...polls.map((poll) => poll.intervalMs)) + DETOUR_SILENCE_MS;
    return POLL_DELAY_MS + rounds * roundMs;
  }

  /** Whether all work of the phase has ended. If so, the profile also learns which writes have created no job. */
  isOver(phase: Phase): boolean {
    const { turn, sinceMs } = phase;
    const { quietMs, lagMs, isPatient, isDisturbed } = this.options;
    const traffic = this.#traffic;
    const isQuietFor = (ms: number): boolean => traffic.isQuiet(ms, sinceMs - performance.timeOrigin, turn);
    if (!isQuietFor(quietMs)) return false;
    if (this.jobs.length === 0 && this.#profile.idle.polls.length === 0) return isQuietFor(lagMs);
    // A blocking poll is gated (gate.ts) only when its reply has a job, so that job has yet to run.
    if (traffic.allStatements.some(({ isGated, poll }) => isGated && poll?.isBlocking)) return false;

    const statements = filterByTurn(traffic.statements, turn);
    const dueJobs = this.#profile.jobs.list(phase.requests);
    const haveAllEndings = haveSentAllEndings(dueJobs, statements);
    if (!isQuietFor(this.#findRequiredSilenceMs(statements, dueJobs, haveAllEndings))) return false;

    // Each queue that may still have a job must have been found empty.
    const unfamiliarWrites = this.#listUnfamiliarWrites(statements);
    const mayHaveMoreJobs = !haveAllEndings || isDisturbed || isPatient;
    const polls = [
      ...this.#listPollsFedBy(unfamiliarWrites, statements),
      ...(mayHaveMoreJobs ? this.polls : []),
    ];
    if (!polls.every((poll) => this.#isDrained(poll, statements, phase))) return false;

    if (!isDisturbed && !statements.some(isClaim))
      for (const write of unfamiliarWrites) this.#profile.data.joblessWrites.add(this.#toWriteKey(write));
    return true;
  }

  /** Whether the job that was taken last is over, so that the next job may begin. */
  isBetweenJobs(): boolean {
    const traffic = this.#traffic;
    // A paused job must not keep the next job from beginning, so during a pause only the current turn counts.
    const turn = traffic.atBreakpoint?.isOpen === true ? traffic.turn : undefined;
    const statements = filterByTurn(traffic.statements, turn);
    const mayHaveBegunJob = statements.some((statement) => isClaim(statement) || statement.isAtBreakpoint);
    if (!mayHaveBegunJob) return true;
    const { lagMs } = this.options;
    const silenceMsByState = {
      ended: 0,
      unclear: this.jobs.length === 0 ? DETOUR_SILENCE_MS : lagMs,
      running: lagMs + LATE_WORK_WAIT_MS,
    };
    return traffic.isQuiet(silenceMsByState[this.#findLastJobState(statements)], 0, turn);
  }

  /** Returns how long a silence must last to show that no job is still working. */
  #findRequiredSilenceMs(statements: Statements, dueJobs: readonly Job[], haveAllEndings: boolean): number {
    const { lagMs, isPatient, isCareful } = this.options;
    // An empty queue does not rule out a job that was enqueued with a delay, so the silence must outlast that delay.
    const jobPausesMs = dueJobs.map(({ silenceMs }) => Math.min(JOB_PAUSE_MAX_MS, PAUSE_FACTOR * silenceMs));
    const detourMs = Math.max(lagMs, ...jobPausesMs) + (isCareful ? LATE_WORK_WAIT_MS : DETOUR_SILENCE_MS);
    const state = this.#findLastJobState(statements);
    if (state === 'running') return Math.max(detourMs, isPatient ? POLL_DELAY_MS : 0);
    if (!haveAllEndings) return detourMs;
    const isAcknowledged = state === 'ended' && this.jobs.every(({ ending, acks }) => acks.includes(ending));
    return isAcknowledged ? ACKNOWLEDGED_SILENCE_MS : lagMs;
  }

  /** Returns the writes of which it is not known yet whether they create a job. */
  #listUnfamiliarWrites(statements: Statements): Statements {
    const { jobs, data } = this.#profile;
    // The undisturbed runs came first. If they have shown no worker at all, a disturbed trial expects none either.
    if (this.options.isDisturbed && jobs.polls.length === 0) return [];
    const typicalNames = new Set(
      this.jobs.flatMap(({ statementsWithRequest }) => statementsWithRequest.map(({ name }) => name)),
    );
    return statements
      .filter(hasWritten)
      .filter((write) => !typicalNames.has(write.name) && !data.joblessWrites.has(this.#toWriteKey(write)));
  }

  /** Returns the key in `ProfileData.joblessWrites`: the names of the request and of the statement. */
  #toWriteKey({ turn = 0, name }: ClassifiedStatement): string {
    return `${this.options.requests[turn]}\n${name}`;
  }

  /** Returns the polls that may find a job because of these writes, and that are worth waiting for. */
  #listPollsFedBy(writes: Statements, statements: Statements): Poll[] {
    const { jobs, idle, queues } = this.#profile;
    const claimingPolls = [...jobs.polls, ...statements.filter(isClaim).flatMap(({ poll }) => poll ?? [])];
    const queuePrefixes = claimingPolls.flatMap((poll) => findQueuePrefix(poll) ?? []);
    // Once it is known which poll takes a queue's jobs, the other polls of that queue's tables are taken for cleanups.
    const isCleanup = (poll: Poll): boolean => {
      if (claimingPolls.some(({ pollName }) => pollName === poll.pollName)) return false;
      return queues.isMaintenance(poll) || queuePrefixes.some((prefix) => prefix === findQueuePrefix(poll));
    };
    const fedPolls = idle.polls.filter((poll) => writes.some((write) => mayCreateJobFor(write, poll)));
    return fedPolls.filter((poll) => !poll.isRare && !isCleanup(poll));
  }

  /**
   * Whether the wait for this poll is over: either the poll has found its queue empty since the last statement that may
   * have added a job, or the poll is long overdue. An overdue poll sets `hasLostWorker`, or is marked as rare.
   */
  #isDrained(poll: Poll, statements: Statements, { sinceMs, heldInstance }: Phase): boolean {
    const lastFedMs = Math.max(sinceMs, this.#findLastFeedMs(statements));
    const seen = this.#traffic.allStatements;
    // If a blocking command wakes the worker, the poll follows at once, whatever its interval is.
    const isWokenAtOnce = this.#profile.idle.listBlockingPolls(poll).length > 0;
    const awaitsReply =
      !poll.isBlocking && seen.some((statement) => statement.poll === poll && statement.isOpen);
    if (isWokenAtOnce && awaitsReply) return false;

    // Only the worker that took the last job counts. Other workers find the queue empty while that job still runs.
    const lastWorker = statements
      .filter(isClaim)
      .findLast((claim) => claim.poll === poll && claim.from !== heldInstance)?.from;
    const idleStatements = seen
      .filter(({ role, isGated }) => role === 'idle' && !isGated)
      .filter(({ from }) => lastWorker === undefined || from === lastWorker);
    if (idleStatements.some((statement) => showsEmptyQueue(statement, poll, lastFedMs, seen))) return true;

    const hasFreeWorker = [...poll.senders].some((sender) => sender !== heldInstance);
    const intervalMs = isWokenAtOnce ? 0 : poll.intervalMs;
    const graceMs = hasFreeWorker ? POLL_DELAY_MS : DETOUR_SILENCE_MS;
    const isOverdue = now() - lastFedMs >= intervalMs + graceMs;
    // During a pause, a missing poll says nothing about the worker.
    if (isOverdue && heldInstance === undefined) {
      if (this.polls.includes(poll)) this.hasLostWorker = true;
      else poll.isRare = true;
    }
    return isOverdue;
  }

  /** Returns when the last statement ended that may have added a job to a queue, or 0 if that is not known. */
  #findLastFeedMs(statements: Statements): number {
    // A job's ending does not count, because a worker may send its next poll before it acknowledges the job.
    const isEnding = ({ role, name }: ClassifiedStatement): boolean =>
      role === 'work' && this.jobs.some(({ ending }) => ending === name);
    return statements.findLast((statement) => !isEnding(statement) && !isRead(statement))?.endedMs ?? 0;
  }

  /** Returns the state of the job that was taken last. It is `unclear` if no claim has been seen. */
  #findLastJobState(statements: Statements): JobState {
    const claim = statements.findLast(isClaim);
    if (claim?.poll === undefined) return 'unclear';
    const { poll } = claim;
    const endings = this.jobs.flatMap((job) => [job.ending, ...job.endings]);
    const lastEndingIndex = statements.findLastIndex(
      ({ atMs, name }) => atMs >= claim.atMs && endings.includes(name),
    );
    if (lastEndingIndex >= 0) return lastEndingIndex === statements.length - 1 ? 'ended' : 'unclear';
    // A worker that polls again may have finished on a detour, but it may also run several jobs at once.
    const laterOfWorker = this.#traffic.allStatements.filter(
      ({ from, atMs }) => from === claim.from && atMs > claim.atMs,
    );
    return laterOfWorker.some((statement) => sharesQueue(statement.poll, poll)) ? 'unclear' : 'running';
  }
}

/** Whether the ending of each job has come as often as it normally does for all these jobs together. */
function haveSentAllEndings(jobs: readonly Job[], statements: Statements): boolean {
  const countExpected = (name: string): number =>
    sum(jobs.map(({ statementsWithRequest }) => countCompleted(statementsWithRequest, name)));
  return jobs.every(({ ending }) => countCompleted(statements, ending) >= countExpected(ending));
}

/**
 * Whether this statement of idle traffic proves that the poll's queue was empty at some time after `sinceMs`.
 *
 * @param seen all statements of the trial so far
 */
function showsEmptyQueue(
  statement: ClassifiedStatement,
  poll: Poll,
  sinceMs: number,
  seen: Statements,
): boolean {
  // A blocking command that is still waiting at the server has found no job.
  if (statement.poll?.isBlocking === true) return statement.isOpen && sharesQueue(statement.poll, poll);
  const hasReply = !statement.isOpen && statement.received !== undefined;
  if (statement.poll !== poll || !hasReply) return false;

  const recentOfTransaction = seen.filter(
    ({ transaction, atMs }) => transaction === statement.transaction && atMs >= sinceMs,
  );
  if (!recentOfTransaction.includes(statement)) return false;
  // A transaction may take its snapshot and its `now()` when it begins, so an older transaction may miss a new job.
  const hasBegunRecently = recentOfTransaction.some(({ continues }) => !continues);
  // But a worker that polls repeatedly within one transaction must be able to see new jobs there.
  const pollsRepeatedly = recentOfTransaction.some(
    (earlier) => earlier.poll === poll && earlier.id < statement.id,
  );
  return hasBegunRecently || pollsRepeatedly;
}
