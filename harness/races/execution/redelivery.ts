/** Tells from the statements of a trial whether a job that a fault or a race has kept from ending may still come. */
import type { Observation } from '../observation/observation.ts';
import {
  type ClassifiedStatement,
  type Poll,
  countCompleted,
  isClaim,
  isCommit,
  isNoOp,
  touchesData,
} from '../observation/statement.ts';
import { feeds } from '../profile/idle-traffic.ts';
import type { AppProfile } from '../profile/profile.ts';

export interface UnfinishedJob {
  /** The name of the statement that is missing. */
  readonly missing: string;
  /** `claimed`: a queue still thinks that the job runs. `failed`: the worker has told the queue of a failure. */
  readonly state: 'claimed' | 'failed' | 'not taken';
  /** Whether a timer looks for old rows where the request has written, as it does to enqueue lost jobs again. */
  readonly isSwept: boolean;
}

export function findUnfinishedJob(
  statements: readonly ClassifiedStatement[],
  serialRuns: readonly Observation[],
  requests: readonly string[],
  profile: AppProfile,
): UnfinishedJob | undefined {
  const jobs = profile.jobs.list(requests);
  const isMissing = (name: string): boolean =>
    serialRuns.every(({ sent }) => countCompleted(statements, name) < countCompleted(sent, name));
  const ofRequests = jobs.flatMap(({ withRequest }) => withRequest).filter(({ isJob }) => !isJob);
  const enqueues = ofRequests.filter((statement) => profile.queues.isWrittenBy(statement));
  const isEnqueued =
    enqueues.length === 0 || enqueues.some(({ name }) => countCompleted(statements, name) > 0);
  const isTaken = isEnqueued && statements.some(isClaim);
  const missingAck = isTaken ? jobs.flatMap(({ acks }) => acks).find(isMissing) : undefined;
  const missing = missingAck ?? jobs.map(({ ending }) => ending).find(isMissing);
  if (missing === undefined) return undefined;
  const sweepers = listSweepers(statements, profile);
  const isSwept = sweepers.some(({ traits }) => traits.hasRange);
  if (missingAck === undefined)
    return sweepers.length === 0 ? undefined : { missing, state: 'not taken', isSwept };
  return { missing, state: reportsFailure(statements, serialRuns, profile) ? 'failed' : 'claimed', isSwept };
}

/** The polls that take no jobs as a rule, and that look where the trial has committed. A cleanup only deletes. */
function listSweepers(
  statements: readonly ClassifiedStatement[],
  { idle, jobs, queues }: AppProfile,
): Poll[] {
  const arrived = statements.filter(({ reply }) => reply.status !== 'unsent');
  const commits = new Set(arrived.filter(isCommit).map(({ transaction }) => transaction));
  const committed = arrived.filter(({ continues, transaction }) => !continues || commits.has(transaction));
  const writes = committed.filter(({ footprint }) => footprint.writes.length > 0);
  const isOfQueue = (poll: Poll): boolean => jobs.polls.includes(poll) || queues.owns(poll);
  const searches = idle.polls.filter(({ isEmpty, traits }) => isEmpty && traits.verb !== 'delete');
  return searches.filter((poll) => !isOfQueue(poll) && writes.some((write) => feeds(write, poll)));
}

/** A failure is an unusual write to the queue. So is the renewal of a lease, but the job goes on after that. */
function reportsFailure(
  statements: readonly ClassifiedStatement[],
  serialRuns: readonly Observation[],
  { queues }: AppProfile,
): boolean {
  const expected = new Set(serialRuns.flatMap(({ sent }) => sent.map(({ name }) => name)));
  const isExpected = ({ name }: ClassifiedStatement): boolean => expected.has(name);
  const isUnusualWrite = (statement: ClassifiedStatement): boolean =>
    queues.isWrittenBy(statement) && !isNoOp(statement) && !isExpected(statement);
  return [...Map.groupBy(statements.filter(touchesData), ({ from }) => from).values()].some((sent) =>
    sent.some(
      (statement, at) => isUnusualWrite(statement) && sent.slice(at).find(isExpected)?.role !== 'work',
    ),
  );
}
