/**
 * Decides when the jobs of one trial are over, so that its data can be read. Silence proves little on a busy machine,
 * so the watch uses what earlier runs have shown. The work is over when two conditions hold:
 *
 * 1. The application has been silent for long enough. A moment suffices once each job's ending, the statement that it
 *    normally sends last, has come. A job on a detour, such as an error path, sends no ending, and needs longer.
 * 2. Each queue that may still have a job has been found empty (queue-watch.ts).
 */
import { sum } from '../../base/collections.ts';
import { type ClassifiedStatement, type Poll, countCompleted, isClaim } from '../observation/statement.ts';
import type { Job } from '../profile/data.ts';
import { JOB_PAUSE_MAX_MS, LATE_WORK_WAIT_MS } from '../profile/lags.ts';
import { sharesQueue } from '../profile/polls.ts';
import type { AppProfile } from '../profile/profile.ts';
import { POLL_DELAY_MS, QueueWatch } from './queue-watch.ts';
import type { RunningApp } from './running-app.ts';
import { type Traffic, filterByTurn } from './traffic.ts';
import type { WatchOptions } from './watch-options.ts';

/** How long work may go on after a response, apart from waits for polls. Longer work counts as never ending. */
export const SETTLE_LIMIT_MS = 5000;
/** The extra silence after which a job on a detour counts as over. Many trials with a fault wait this long. */
const DETOUR_SILENCE_MS = 400;
/** The silence after a job has told its queue that it is done. Nothing more is expected, so a moment is enough. */
const ACKNOWLEDGED_SILENCE_MS = 25;
/** A pause within a job may be this much longer than the longest pause that has been seen. */
const PAUSE_FACTOR = 1.5;
/**
 * How many polling intervals a trial may wait for: a few in any case, and one more for each claim. The claims are
 * capped, so that a job which keeps enqueuing itself cannot extend the trial for ever.
 */
const POLL_ROUNDS = { base: 3, claimsMax: 20 };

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
/**
 * What the statements show about the job that was claimed last:
 * - `ended`: its ending is the latest statement.
 * - `running`: its ending has not come, and its worker has not polled again.
 * - `unclear`: anything else, or no job has been claimed.
 */
type JobState = 'ended' | 'running' | 'unclear';

export class JobWatch {
  readonly options: WatchOptions;
  readonly jobs: readonly Job[];
  readonly #traffic: Traffic;
  readonly #profile: AppProfile;
  readonly #queueWatch: QueueWatch;

  constructor(app: RunningApp, options: WatchOptions) {
    this.options = options;
    this.jobs = app.profile.jobs.list(options.requests);
    this.#traffic = app.traffic;
    this.#profile = app.profile;
    this.#queueWatch = new QueueWatch(app, options, this.jobs);
  }

  get jobPolls(): readonly Poll[] {
    return this.#queueWatch.jobPolls;
  }

  get hasLostWorker(): boolean {
    return this.#queueWatch.hasLostWorker;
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

  /** Whether all work of the phase has ended. The check of the queues may add to the profile (`confirmEmpty`). */
  isOver({ requests, turn, sinceMs, heldInstance }: Phase): boolean {
    const { quietMs, lagMs, awaitsUnknownJobs, isDisturbed } = this.options;
    const traffic = this.#traffic;
    const sincePerformanceNowMs = sinceMs - performance.timeOrigin;
    const isQuietFor = (ms: number): boolean => traffic.isQuiet(ms, sincePerformanceNowMs, turn);
    if (!isQuietFor(quietMs)) return false;
    // Without known jobs or polls, silence is the only evidence.
    if (this.jobs.length === 0 && this.#profile.idle.polls.length === 0) return isQuietFor(lagMs);
    // The proxy keeps a blocking poll back (gate.ts) only when its reply has a job, so that job has yet to run.
    if (traffic.allStatements.some(({ isGated, poll }) => isGated && poll?.isBlocking)) return false;

    const statements = filterByTurn(traffic.statements, turn);
    const dueJobs = this.#profile.jobs.list(requests);
    if (!isQuietFor(this.#findRequiredSilenceMs(statements, dueJobs))) return false;
    const mayHaveMoreJobs = !haveSentAllEndings(dueJobs, statements) || isDisturbed || awaitsUnknownJobs;
    return this.#queueWatch.confirmEmpty({ statements, sinceMs, heldInstance, mayHaveMoreJobs });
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
    // The more the job seems to be running, the longer a silence must last to show that it is not.
    const silenceMsByState: Record<JobState, number> = {
      ended: 0,
      unclear: this.jobs.length === 0 ? DETOUR_SILENCE_MS : lagMs,
      running: lagMs + LATE_WORK_WAIT_MS,
    };
    return traffic.isQuiet(silenceMsByState[this.#findLastJobState(statements)], 0, turn);
  }

  /** Returns how long a silence must last to show that no job is still working. */
  #findRequiredSilenceMs(statements: Statements, dueJobs: readonly Job[]): number {
    const { lagMs, awaitsUnknownJobs } = this.options;
    const state = this.#findLastJobState(statements);
    if (state === 'running' && awaitsUnknownJobs)
      return Math.max(this.#findDetourSilenceMs(dueJobs), POLL_DELAY_MS);
    const mayBeOnDetour = state === 'running' || !haveSentAllEndings(dueJobs, statements);
    if (mayBeOnDetour) return this.#findDetourSilenceMs(dueJobs);
    const isAcknowledged = state === 'ended' && this.jobs.every(({ ending, acks }) => acks.includes(ending));
    return isAcknowledged ? ACKNOWLEDGED_SILENCE_MS : lagMs;
  }

  /** Returns the silence after which a job counts as over although its ending has not come. */
  #findDetourSilenceMs(dueJobs: readonly Job[]): number {
    const { lagMs, awaitsSlowJobs } = this.options;
    // An empty queue does not rule out a job that was enqueued with a delay, so the silence must outlast that delay.
    const jobPausesMs = dueJobs.map(({ silenceMs }) => Math.min(JOB_PAUSE_MAX_MS, PAUSE_FACTOR * silenceMs));
    return Math.max(lagMs, ...jobPausesMs) + (awaitsSlowJobs ? LATE_WORK_WAIT_MS : DETOUR_SILENCE_MS);
  }

  #findLastJobState(statements: Statements): JobState {
    const claim = statements.findLast(isClaim);
    if (claim?.poll === undefined) return 'unclear';
    const { poll } = claim;
    const endings = this.jobs.flatMap((job) => [job.ending, ...job.endings]);
    const lastEnding = statements.findLast(({ atMs, name }) => atMs >= claim.atMs && endings.includes(name));
    if (lastEnding !== undefined) return lastEnding === statements.at(-1) ? 'ended' : 'unclear';
    // A worker that polls again may have finished on a detour, but it may also run several jobs at once.
    const hasPolledAgain = this.#traffic.allStatements
      .filter(({ from, atMs }) => from === claim.from && atMs > claim.atMs)
      .some((statement) => sharesQueue(statement.poll, poll));
    return hasPolledAgain ? 'unclear' : 'running';
  }
}

/** Whether the ending of each job has come as often as it normally does for all these jobs together. */
function haveSentAllEndings(jobs: readonly Job[], statements: Statements): boolean {
  const countExpected = (name: string): number =>
    sum(jobs.map(({ statementsWithRequest }) => countCompleted(statementsWithRequest, name)));
  return jobs.every(({ ending }) => countCompleted(statements, ending) >= countExpected(ending));
}
