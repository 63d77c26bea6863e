/**
 * Checks that the job queues are empty. They cannot be read directly, so a queue counts as empty when a poll has found
 * nothing since the last write that may have added a job. That can take seconds, so only these polls are awaited:
 *
 * - those that take the known jobs of the trial's requests, if more of those jobs may come;
 * - those of a table that has got an unfamiliar write, which is not yet known to create a job or no job.
 */
import {
  type ClassifiedStatement,
  type Poll,
  hasWritten,
  isClaim,
  isRead,
  now,
} from '../observation/statement.ts';
import type { Job } from '../profile/data.ts';
import { findQueuePrefix, mayCreateJobFor, sharesQueue } from '../profile/polls.ts';
import type { AppProfile } from '../profile/profile.ts';
import type { RunningApp } from './running-app.ts';
import type { Traffic } from './traffic.ts';
import type { WatchOptions } from './watch-options.ts';

/** How much later than its interval a poll may come on a busy machine. */
export const POLL_DELAY_MS = 5000;
/** The same if the only instance that sends the poll is paused. It may be unable to poll, so the wait is short. */
const HELD_POLL_DELAY_MS = 400;

type Statements = readonly ClassifiedStatement[];

interface QueueCheck {
  /** The statements that may have added jobs, in the order of arrival. */
  readonly statements: Statements;
  /** From when empty polls count, in milliseconds since 1970. */
  readonly sinceMs: number;
  /** The instance whose statement the trial has paused, if any. */
  readonly heldInstance: string | undefined;
  /** Whether the queues of the known jobs must be checked too. */
  readonly mayHaveMoreJobs: boolean;
}

/** `empty`: the poll has found no job. `awaited`: it may still come. `overdue`: it should have come long ago. */
type PollStatus = 'empty' | 'awaited' | 'overdue';

export class QueueWatch {
  /** The polls that take the known jobs of the trial's requests. */
  readonly jobPolls: readonly Poll[];
  /** Whether one of `jobPolls` has been overdue. */
  hasLostWorker = false;
  readonly #traffic: Traffic;
  readonly #profile: AppProfile;
  readonly #options: WatchOptions;
  readonly #jobs: readonly Job[];

  /** @param jobs the known jobs of the trial's requests */
  constructor({ traffic, profile }: RunningApp, options: WatchOptions, jobs: readonly Job[]) {
    this.jobPolls = [...new Set(jobs.flatMap(({ polls }) => polls))];
    this.#traffic = traffic;
    this.#profile = profile;
    this.#options = options;
    this.#jobs = jobs;
  }

  /**
   * Returns whether no poll is left to wait for. To save later trials the same wait, this also records in the profile
   * which polls are overdue, and which writes have created no job.
   */
  confirmEmpty(check: QueueCheck): boolean {
    const { statements, heldInstance, mayHaveMoreJobs } = check;
    const unfamiliarWrites = this.#listUnfamiliarWrites(statements);
    const polls = this.#listPollsAffectedBy(unfamiliarWrites, statements);
    if (mayHaveMoreJobs) polls.push(...this.jobPolls);
    for (const poll of polls) {
      const status = this.#findStatus(poll, check);
      if (status === 'awaited') return false;
      // While an instance is paused, a missing poll says nothing about the worker.
      if (status === 'overdue' && heldInstance === undefined) this.#recordOverdue(poll);
    }

    const hasCreatedNoJob = !this.#options.isDisturbed && !statements.some(isClaim);
    if (hasCreatedNoJob)
      for (const write of unfamiliarWrites) this.#profile.data.joblessWrites.add(this.#toWriteKey(write));
    return true;
  }

  #recordOverdue(poll: Poll): void {
    if (this.jobPolls.includes(poll)) this.hasLostWorker = true;
    else poll.isRare = true;
  }

  #listUnfamiliarWrites(statements: Statements): Statements {
    const { jobs, data } = this.#profile;
    // The undisturbed runs came first. If they have shown no worker at all, a disturbed trial expects none either.
    if (this.#options.isDisturbed && jobs.polls.length === 0) return [];
    const typicalNames = new Set(
      this.#jobs.flatMap(({ statementsWithRequest }) => statementsWithRequest.map(({ name }) => name)),
    );
    return statements
      .filter(hasWritten)
      .filter((write) => !typicalNames.has(write.name) && !data.joblessWrites.has(this.#toWriteKey(write)));
  }

  /** Returns the key in `ProfileData.joblessWrites`: the names of the statement and of the request in its turn. */
  #toWriteKey({ turn = 0, name }: ClassifiedStatement): string {
    return `${this.#options.requests[turn]}\n${name}`;
  }

  /** Returns the polls that may find a job because of these writes, and that are worth waiting for. */
  #listPollsAffectedBy(writes: Statements, statements: Statements): Poll[] {
    const { jobs, idle, queues } = this.#profile;
    const claimingPolls = [...jobs.polls, ...statements.filter(isClaim).flatMap(({ poll }) => poll ?? [])];
    const queuePrefixes = claimingPolls.flatMap((poll) => findQueuePrefix(poll) ?? []);
    // Once it is known which poll takes a queue's jobs, the other polls of that queue's tables are taken for cleanups.
    const isCleanup = (poll: Poll): boolean => {
      if (claimingPolls.some(({ pollName }) => pollName === poll.pollName)) return false;
      return queues.isMaintenance(poll) || queuePrefixes.some((prefix) => prefix === findQueuePrefix(poll));
    };
    const affectedPolls = idle.polls.filter((poll) => writes.some((write) => mayCreateJobFor(write, poll)));
    return affectedPolls.filter((poll) => !poll.isRare && !isCleanup(poll));
  }

  #findStatus(poll: Poll, check: QueueCheck): PollStatus {
    // Some workers sleep in a blocking command, and poll as soon as it wakes them, whatever their interval is.
    const isWokenAtOnce = this.#profile.idle.listBlockingPolls(poll).length > 0;
    if (isWokenAtOnce && this.#awaitsReply(poll)) return 'awaited';
    const lastEnqueueMs = this.#findLastEnqueueMs(check);
    if (this.#hasFoundEmpty(poll, lastEnqueueMs, check)) return 'empty';

    const hasFreeWorker = [...poll.senders].some((sender) => sender !== check.heldInstance);
    const intervalMs = isWokenAtOnce ? 0 : poll.intervalMs;
    const delayMs = hasFreeWorker ? POLL_DELAY_MS : HELD_POLL_DELAY_MS;
    return now() - lastEnqueueMs >= intervalMs + delayMs ? 'overdue' : 'awaited';
  }

  /** Whether the poll is under way. A blocking poll does not count, because it stays open while the queue is empty. */
  #awaitsReply(poll: Poll): boolean {
    if (poll.isBlocking) return false;
    return this.#traffic.allStatements.some((statement) => statement.poll === poll && statement.isOpen);
  }

  /** Returns when the last statement ended that may have added a job, but no earlier time than `sinceMs`. */
  #findLastEnqueueMs({ statements, sinceMs }: QueueCheck): number {
    // A job's last statement does not count, because a worker may send its next poll before it acknowledges the job.
    const endsJob = ({ role, name }: ClassifiedStatement): boolean =>
      role === 'work' && this.#jobs.some(({ ending }) => ending === name);
    const lastPossibleEnqueue = statements.findLast((statement) => !endsJob(statement) && !isRead(statement));
    return Math.max(sinceMs, lastPossibleEnqueue?.endedMs ?? sinceMs);
  }

  #hasFoundEmpty(poll: Poll, lastEnqueueMs: number, { statements, heldInstance }: QueueCheck): boolean {
    // Only the worker that took the last job counts. Other workers find the queue empty while that job still runs.
    const lastWorker = statements
      .filter(isClaim)
      .findLast((claim) => claim.poll === poll && claim.from !== heldInstance)?.from;
    const { allStatements } = this.#traffic;
    return allStatements
      .filter(({ role, isGated }) => role === 'idle' && !isGated)
      .filter(({ from }) => lastWorker === undefined || from === lastWorker)
      .some((statement) => showsEmptyQueue(statement, poll, lastEnqueueMs, allStatements));
  }
}

/** Whether this statement, which has found no job, proves that the poll's queue was empty at a time after `sinceMs`. */
function showsEmptyQueue(
  statement: ClassifiedStatement,
  poll: Poll,
  sinceMs: number,
  allStatements: Statements,
): boolean {
  // A blocking command that is still waiting at the server shows that the queue is empty at present.
  if (statement.poll?.isBlocking === true) return statement.isOpen && sharesQueue(statement.poll, poll);
  const hasReply = !statement.isOpen && statement.received !== undefined;
  if (statement.poll !== poll || !hasReply) return false;

  const recentOfTransaction = allStatements.filter(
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
