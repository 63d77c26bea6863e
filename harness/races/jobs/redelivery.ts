/** Tells from the statements of a trial whether a job that a fault or a race has kept from ending may still come. */
import { nameStatement } from '../observation.ts';
import type { Poll, Seen } from '../statements/statement.ts';
import type { Jobs } from './jobs.ts';
import { feeds, touchesData } from './routine.ts';
import { countCompleted } from './watch.ts';

export interface Unfinished {
  /** The name of the statement that is missing. */
  readonly missing: string;
  /** Whether a queue still thinks that the job runs. */
  readonly isClaimed: boolean;
  /** Whether the worker has told the queue of a failure. */
  readonly hasFailed: boolean;
  /** Whether a timer looks for old rows where the request has written, as one does that enqueues lost jobs again. */
  readonly isSwept: boolean;
}

/** @param usual the statements of each serial run of these requests */
export function findUnfinished(
  statements: readonly Seen[],
  usual: readonly (readonly Seen[])[],
  names: readonly string[],
  jobs: Jobs,
): Unfinished | undefined {
  const known = names.flatMap((name) => jobs.find(name) ?? []);
  const isMissing = (name: string): boolean =>
    usual.every((run) => countCompleted(statements, name) < countCompleted(run, name));
  const enqueues = known.flatMap(({ all }) =>
    all.filter((one) => !one.isLate && jobs.queues.isWrittenBy(one)),
  );
  const isEnqueued =
    enqueues.length === 0 || enqueues.some((one) => countCompleted(statements, nameStatement(one)) > 0);
  const isTaken = isEnqueued && statements.some(({ role }) => role === 'claim');
  const ack = isTaken ? known.flatMap(({ acks }) => acks).find(isMissing) : undefined;
  const missing = ack ?? known.map(({ ending }) => ending).find(isMissing);
  if (missing === undefined) return undefined;
  const sweepers = listSweepers(statements, jobs);
  if (ack === undefined && sweepers.length === 0) return undefined;
  const hasFailed = ack !== undefined && reportsFailure(statements, usual.flat(), jobs);
  const isSwept = sweepers.some(({ name }) => / (?:< (?!>)|(?<![-<>] )> )/.test(name));
  return { missing, isClaimed: ack !== undefined && !hasFailed, hasFailed, isSwept };
}

/** The polls that take no jobs as a rule, and that look where the trial has committed. A cleanup only deletes. */
function listSweepers(statements: readonly Seen[], { routine, polls, queues }: Jobs): Poll[] {
  const arrived = statements.filter(({ outcome }) => outcome !== 'never arrived');
  const commits = new Set(arrived.flatMap((one) => (one.footprint.kind === 'commit' ? one.transaction : [])));
  const kept = arrived.filter(
    (one) => one.footprint.writes.length > 0 && (!one.continues || commits.has(one.transaction)),
  );
  return routine.polls.filter(
    (poll) =>
      poll.isEmpty &&
      !polls.includes(poll) &&
      !queues.owns(poll) &&
      !poll.name.startsWith('delete') &&
      kept.some((one) => feeds(one, poll)),
  );
}

/** A failure is an unusual write to the queue. So is the renewal of a lease, but the job goes on after that. */
function reportsFailure(statements: readonly Seen[], usual: readonly Seen[], { queues }: Jobs): boolean {
  const known = new Set(usual.map(nameStatement));
  const isUsual = (one: Seen): boolean => known.has(nameStatement(one));
  return [...Map.groupBy(statements.filter(touchesData), ({ from }) => from).values()].some((own) =>
    own.some(
      (one, at) =>
        queues.isWrittenBy(one) &&
        !one.footprint.hasMissed &&
        !isUsual(one) &&
        own.slice(at).find(isUsual)?.role !== 'work',
    ),
  );
}
