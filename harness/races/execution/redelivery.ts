/**
 * Finds a job that a fault or a race has interrupted, by comparison with the serial runs. It may come again if:
 *
 * - a worker has claimed it, but has not sent the ack that tells the queue that it is done; or
 * - its last statement is missing, and the application has a sweeper: a timer that searches the data for unfinished
 *   rows, such as orders without an email, and enqueues their jobs again.
 */
import type { Change } from '../../databases/change.ts';
import type { Fault, Observation } from '../observation/observation.ts';
import {
  type ClassifiedStatement,
  type Poll,
  countCompleted,
  isClaim,
  isCommit,
  isNoOp,
  touchesData,
} from '../observation/statement.ts';
import type { Job } from '../profile/data.ts';
import { hasDeadline } from '../profile/deadlines.ts';
import { mayCreateJobFor } from '../profile/polls.ts';
import type { AppProfile } from '../profile/profile.ts';
import { TIMESTAMP_GAP_MS } from './background.ts';

export interface UnfinishedJob {
  /** The name of the job's statement that has not come. */
  readonly missing: string;
  /**
   * - `claimed`: the queue still counts the job as running.
   * - `failed`: the worker has told the queue that the job has failed.
   * - `not taken`: no queue awaits an ack, so only a sweeper can bring the job back.
   */
  readonly state: 'claimed' | 'failed' | 'not taken';
  /** Whether a sweeper has a condition with `<` or `>`. It may then skip recent rows, and find the job only later. */
  readonly mayBeSweptLater: boolean;
}

type Statements = readonly ClassifiedStatement[];

/** Returns the key in `ProfileData.timedOutRedeliveries`. Jobs with equal keys were interrupted in the same way. */
export function toRedeliveryKey({ state, missing }: UnfinishedJob, fault: Fault | undefined): string {
  return `${fault} ${state === 'failed'} ${missing}`;
}

/**
 * Returns undefined if all jobs have finished, or if nothing would deliver an unfinished job again.
 *
 * @param statements the statements of the disturbed run so far
 * @param requests the names of that run's requests
 */
export function findUnfinishedJob(
  statements: Statements,
  serialRuns: readonly Observation[],
  requests: readonly string[],
  profile: AppProfile,
): UnfinishedJob | undefined {
  const jobs = profile.jobs.list(requests);
  // A statement is missing if it has come less often than in each of the serial runs.
  const isMissing = (name: string): boolean =>
    serialRuns.every(({ sent }) => countCompleted(statements, name) < countCompleted(sent, name));
  const isTaken = mayHaveEnqueued(statements, jobs, profile) && statements.some(isClaim);
  const missingAck = isTaken ? jobs.flatMap(({ acks }) => acks).find(isMissing) : undefined;
  const missing = missingAck ?? jobs.map(({ ending }) => ending).find(isMissing);
  if (missing === undefined) return undefined;

  const sweepers = listSweepers(statements, profile);
  const mayBeSweptLater = sweepers.some(({ traits }) => traits.hasRange);
  if (missingAck !== undefined) {
    const state = hasReportedFailure(statements, serialRuns, profile) ? 'failed' : 'claimed';
    return { missing, state, mayBeSweptLater };
  }
  return sweepers.length === 0 ? undefined : { missing, state: 'not taken', mayBeSweptLater };
}

/**
 * Whether an unfinished job may still be delivered again after its run has ended.
 *
 * @param run the run's fault, its changes to the data, and its end in milliseconds since 1970
 */
export function mayBeRedelivered(
  job: UnfinishedJob,
  run: { fault: Fault | undefined; changes: readonly Change[]; endedMs: number },
  profile: AppProfile,
): boolean {
  if (job.mayBeSweptLater) return true;
  // A job that has reported its failure is retried only if its deadline still lies ahead. After a kill, the statements
  // of the restarting worker look like such a report, so there any deadline counts.
  const needsFutureDeadline = job.state === 'failed' && run.fault !== 'kill';
  if (!needsFutureDeadline) return hasDeadline(run.changes, profile);
  return hasDeadline(run.changes, profile, run.endedMs - TIMESTAMP_GAP_MS);
}

/** Whether a statement with which the requests normally enqueue their jobs has succeeded. True if none is known. */
function mayHaveEnqueued(statements: Statements, jobs: readonly Job[], { queues }: AppProfile): boolean {
  const requestStatements = jobs
    .flatMap(({ statementsWithRequest }) => statementsWithRequest)
    .filter(({ isJob }) => !isJob);
  const enqueues = requestStatements.filter((statement) => queues.writesPolledTable(statement));
  return enqueues.length === 0 || enqueues.some(({ name }) => countCompleted(statements, name) > 0);
}

/** Returns the application's recurring queries that may be sweepers, and that search where the run has committed. */
function listSweepers(statements: Statements, { idle, jobs, queues }: AppProfile): Poll[] {
  const arrived = statements.filter(({ reply }) => reply.status !== 'unsent');
  const committedTransactions = new Set(arrived.filter(isCommit).map(({ transaction }) => transaction));
  const committedWrites = arrived
    .filter(({ continues, transaction }) => !continues || committedTransactions.has(transaction))
    .filter(({ footprint }) => footprint.writes.length > 0);
  // A sweeper finds nothing while the application is idle. A DELETE is a cleanup, and enqueues nothing.
  const searches = idle.polls.filter(({ isEmpty, traits }) => isEmpty && traits.verb !== 'delete');
  const belongsToQueue = (poll: Poll): boolean =>
    jobs.polls.includes(poll) || queues.usesOnlyInternalData(poll);
  return searches.filter(
    (poll) => !belongsToQueue(poll) && committedWrites.some((write) => mayCreateJobFor(write, poll)),
  );
}

/**
 * Whether a worker has told its queue of a failure. That shows as a write to the queue which no serial run has. The
 * renewal of a lease is such a write too, but after a renewal the same instance goes on with the job's normal work.
 */
function hasReportedFailure(
  statements: Statements,
  serialRuns: readonly Observation[],
  { queues }: AppProfile,
): boolean {
  const normalNames = new Set(serialRuns.flatMap(({ sent }) => sent.map(({ name }) => name)));
  const isNormal = ({ name }: ClassifiedStatement): boolean => normalNames.has(name);
  const isUnusualQueueWrite = (statement: ClassifiedStatement): boolean =>
    queues.writesPolledTable(statement) && !isNoOp(statement) && !isNormal(statement);
  const includesReport = (sent: Statements): boolean =>
    sent.some((statement, index) => {
      if (!isUnusualQueueWrite(statement)) return false;
      const resumesWork = sent.slice(index).find(isNormal)?.role === 'work';
      return !resumesWork;
    });
  const statementsByInstance = Map.groupBy(statements.filter(touchesData), ({ from }) => from);
  return [...statementsByInstance.values()].some(includesReport);
}
