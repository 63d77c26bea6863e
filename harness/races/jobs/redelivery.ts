/** Tells from the statements of a trial whether a queue still has a job that a fault or a race has kept from ending. */
import { nameStatement } from '../observation.ts';
import type { Seen } from '../traffic.ts';
import type { Jobs } from './jobs.ts';
import { touchesData } from './routine.ts';
import { countCompleted } from './watch.ts';

export interface Unfinished {
  /** The name of the acknowledgement that is missing. */
  readonly ack: string;
  /** Whether the worker has told the queue of a failure. If not, the queue still thinks that the job runs. */
  readonly hasFailed: boolean;
}

/** @param usual the statements of each serial run of these requests */
export function findUnfinished(
  statements: readonly Seen[],
  usual: readonly (readonly Seen[])[],
  names: readonly string[],
  jobs: Jobs,
): Unfinished | undefined {
  const acks = names.flatMap((name) => jobs.find(name)?.acks ?? []);
  const ack = acks.find((name) =>
    usual.every((run) => countCompleted(statements, name) < countCompleted(run, name)),
  );
  if (ack === undefined || !statements.some(({ role }) => role === 'claim')) return undefined;
  const enqueues = names.flatMap((name) =>
    jobs.listUsual(name).filter((one) => !one.isLate && jobs.queues.isWrittenBy(one)),
  );
  if (enqueues.length > 0 && enqueues.every((one) => countCompleted(statements, nameStatement(one)) === 0))
    return undefined;
  const known = new Set(usual.flat().map(nameStatement));
  // The renewal of a lease is unusual too, but the job goes on after it.
  const hasFailed = [...Map.groupBy(statements, ({ from }) => from).values()].some((own) =>
    own.some(
      (one, at) =>
        jobs.queues.isWrittenBy(one) &&
        !one.footprint.hasMissed &&
        !known.has(nameStatement(one)) &&
        own.slice(at).find((next) => touchesData(next) && known.has(nameStatement(next)))?.role !== 'work',
    ),
  );
  return { ack, hasFailed };
}
