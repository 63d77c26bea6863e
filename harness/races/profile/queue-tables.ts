/**
 * Works out which tables and Redis keys belong to job queues: each table from which a poll has taken a job, and the
 * rest of that table's schema (`pgboss.*`) or key prefix (`bull:mail:*`).
 *
 * The application's own data must not be taken for a queue's, as when workers poll `orders` for rows whose `state` is
 * "new". The typical runs of the requests show which data the application uses itself.
 */
import type { Change } from '../../databases/change.ts';
import { type TableRef, filterByTable, hasTable, isInserted, listTables } from '../observation/state.ts';
import { type Poll, type TableUser, isClaim, reads, writes } from '../observation/statement.ts';
import type { QueueTables, TypicalRun } from './data.ts';
import { findQueuePrefix, listPolledTables, sharesQueue } from './polls.ts';

/** `claimingPolls` are those of `polls` that have taken a job. */
export function findQueueTables(
  polls: readonly Poll[],
  claimingPolls: readonly Poll[],
  typicalRuns: readonly TypicalRun[],
): QueueTables {
  const queuePolls = polls.filter((poll) => claimingPolls.some((claiming) => sharesQueue(claiming, poll)));
  const polled = listTables(queuePolls.flatMap(listPolledTables));
  const prefixes = listTables(queuePolls.flatMap((poll) => findPrefix(poll) ?? [])).filter(
    (prefix) => !typicalRuns.some((run) => hasApplicationDataUnder(prefix, run, { polls, polled })),
  );
  const sharedWithApplication = polled
    .filter((table) => !prefixes.some((prefix) => isUnder(table, prefix)))
    .filter((table) => typicalRuns.some((run) => isApplicationData(table, run)));
  return {
    polls,
    polled,
    prefixes,
    sharedWithApplication,
    transient: typicalRuns.flatMap(listTransientKeys),
  };
}

/** @param prefix an entry of `QueueTables.prefixes` */
export function isUnder({ service, table }: TableRef, prefix: TableRef): boolean {
  return service === prefix.service && table.startsWith(prefix.table);
}

export function writesAny(statement: TableUser, tables: readonly TableRef[]): boolean {
  return tables.some((table) => writes(statement, table));
}

/** Returns the prefix of the poll's tables in the form of `QueueTables.prefixes`, if there is such a prefix. */
function findPrefix(poll: Poll): TableRef | undefined {
  const prefix = findQueuePrefix(poll);
  return prefix === undefined ? undefined : { service: poll.service, table: prefix };
}

/** Whether the run has changed data under the prefix that seems to belong to the application, and not to a queue. */
function hasApplicationDataUnder(
  prefix: TableRef,
  { sent, changed }: TypicalRun,
  { polls, polled }: Pick<QueueTables, 'polls' | 'polled'>,
): boolean {
  const applicationStatements = sent.filter(
    (statement) => statement.poll === undefined && !writesAny(statement, polled),
  );
  const unpolledChanges = changed.filter((change) => isUnder(change, prefix) && !hasTable(polled, change));
  return unpolledChanges.some((change) => {
    if (applicationStatements.some((statement) => writes(statement, change))) return true;
    // A Redis key that no statement of the application names comes from a queue's script, which builds its own keys.
    if (change.kind === 'key') return false;
    // A table that no poll writes either may be written by a function or a trigger of the application.
    return !polls.some((poll) => writes(poll, change));
  });
}

/**
 * Whether the run shows that a polled table holds the application's data. With a pure queue, requests only insert, no
 * existing row changes, and the rows have no foreign keys.
 */
function isApplicationData(table: TableRef, { sent, changed }: TypicalRun): boolean {
  const requestStatements = sent.filter(({ isJob }) => !isJob);
  if (requestStatements.some((statement) => reads(statement, table))) return true;
  const verbs = requestStatements
    .filter((statement) => writes(statement, table))
    .map(({ traits }) => traits.verb);
  if (verbs.includes('update') || verbs.includes('delete')) return true;
  const rows = filterByTable(changed, table).filter(({ kind }) => kind !== 'key');
  const hasForeignKey = ({ roles = {} }: Change): boolean => Object.values(roles).includes('reference');
  return rows.some((row) => !isInserted(row) || hasForeignKey(row));
}

/** Returns the keys in a queue's Redis that the run's jobs write but leave unchanged, such as a list of active jobs. */
function listTransientKeys({ sent, changed }: TypicalRun): TableRef[] {
  const redisClaims = sent.filter((statement) => isClaim(statement) && statement.dataKind === 'key');
  const queueServices = redisClaims.map(({ service }) => service);
  const jobStatements = sent.filter(({ isJob, service }) => isJob && queueServices.includes(service));
  const writtenKeys = jobStatements.flatMap(({ service, footprint }) =>
    footprint.writes.map((table) => ({ service, table })),
  );
  return writtenKeys.filter((key) => !hasTable(changed, key));
}
