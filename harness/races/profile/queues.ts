/**
 * Learns which tables and Redis keys are the *internal data* of job queues. That data records which worker took a job,
 * and at which attempt. It differs from run to run, so the judge of races does not compare it.
 *
 * No queue library is known here, so a queue is recognised by behaviour. A *poll* is a statement with which a worker
 * looks for a job. Internal data is each table from which a poll has taken a job, and the rest of that table's schema
 * (`pgboss.*`) or key prefix (`bull:mail:*`). Data that the application uses itself is exempt. For example, workers may
 * poll `orders` for rows whose `state` is "new", and `orders` must still be compared.
 *
 * A *typical run* is what one request and its jobs usually do (jobs.ts).
 */
import type { Json } from '../../base/json.ts';
import type { Change } from '../../databases/change.ts';
import {
  type TableRef,
  isExpiringKey,
  filterByTable,
  hasTable,
  isInserted,
  listTables,
} from '../observation/state.ts';
import {
  type ObservedStatement,
  type Poll,
  type TableUser,
  isClaim,
  listUsedTables,
  reads,
  writes,
} from '../observation/statement.ts';
import { listTimes } from '../observation/words.ts';
import type { ProfileData, QueueTables, TypicalRun } from './data.ts';
import { findQueuePrefix, listPolledTableNames, sharesQueue } from './idle-traffic.ts';

export class Queues {
  readonly #data: ProfileData;

  constructor(data: ProfileData) {
    this.#data = data;
  }

  /** Works out the queues' tables anew, from the typical runs and from all polls that have taken a job. */
  learn(claimingPolls: readonly Poll[]): void {
    const polls = [...this.#data.polls.values()];
    const queuePolls = polls.filter((poll) => claimingPolls.some((claiming) => sharesQueue(claiming, poll)));
    const polled = listTables(queuePolls.flatMap(listPolledTables));
    const runs = this.#typicalRuns;
    const transient = runs.flatMap(listTransientKeys);
    // This much is stored first, because `#hasApplicationDataUnder` needs the polled tables.
    this.#data.queues = { polls, polled, prefixes: [], sharedWithApplication: [], transient };

    const prefixes = listTables(queuePolls.flatMap(listPrefix)).filter(
      (prefix) => !runs.some((run) => this.#hasApplicationDataUnder(prefix, run)),
    );
    const unprefixed = polled.filter((table) => !prefixes.some((prefix) => isUnder(table, prefix)));
    const applicationData = unprefixed.filter((table) => runs.some((run) => isApplicationData(table, run)));
    this.#data.queues = { ...this.#tables, prefixes, sharedWithApplication: applicationData };
  }

  /** The data that is not compared, as the report names it: `pgboss.*`, `outbox`. */
  get names(): string[] {
    const { polled, prefixes } = this.#tables;
    // If no job has a visible effect, the polled tables are compared after all (see `filter`).
    const candidates = this.#typicalRuns.some((run) => this.#hasVisibleJob(run)) ? polled : [];
    const tables = candidates.filter((table) => this.#isInternal(table) && !this.#hasQueuePrefix(table));
    return [...prefixes.map(({ table }) => `${table}*`), ...tables.map(({ table }) => table)].sort();
  }

  /** Whether the table holds jobs or their state. It may hold the application's data as well. */
  has(table: TableRef): boolean {
    return this.#isPolled(table) || this.#hasQueuePrefix(table);
  }

  /** Whether the statement writes to a table from which workers take jobs. */
  writesPolledTable(statement: TableUser): boolean {
    return this.#tables.polled.some((table) => writes(statement, table));
  }

  /** Whether the statement writes where a queue keeps track of a job's progress. */
  mayReportProgress(statement: TableUser): boolean {
    return [...this.#tables.polled, ...this.#tables.transient].some((table) => writes(statement, table));
  }

  /** Whether the statement uses internal data, and no other table. */
  owns(statement: TableUser): boolean {
    if (this.#tables.polled.length === 0) return false;
    const usedTables = listUsedTables(statement);
    return usedTables.length > 0 && usedTables.every((table) => this.#isInternal(table));
  }

  /** Whether the statement works on internal data other than the jobs, such as a queue's statistics. */
  isMaintenance(statement: TableUser): boolean {
    if (this.#tables.prefixes.length === 0) return false;
    return this.owns(statement) && !listPolledTables(statement).some((table) => this.#isPolled(table));
  }

  /**
   * Removes the internal data from the changes of a run of these requests. If a request's job has no visible effect,
   * for example because it only writes a file, the entries in the queue stay, and are compared in the job's place.
   */
  filter(changes: readonly Change[], requests: readonly string[]): readonly Change[] {
    if (this.#tables.polled.length === 0 || requests.length === 0) return changes;
    const runs = requests.flatMap((request) => this.#data.typicalRuns.get(request) ?? []);
    const keepsEntries = runs.some((run) => this.#enqueuesJob(run) && !this.#hasVisibleJob(run));
    // In Redis, a job's entry is a key that ends with an id, so its pattern ends with `*`.
    const isJobEntry = (change: Change): boolean =>
      change.kind === 'key' ? change.table.endsWith('*') : this.#isPolled(change);
    return changes.filter((change) => !this.#isInternal(change) || (keepsEntries && isJobEntry(change)));
  }

  /**
   * Whether a run's changes include a time at which a queue may deliver an unfinished job again, such as the end of a
   * lease or of a backoff.
   *
   * @param afterMs in SQL, only times after this count, in milliseconds since 1970
   */
  hasDeadline(changes: readonly Change[], afterMs = 0): boolean {
    // A Redis stream keeps its leases in the consumer group, which the changes do not show.
    if (this.#tables.polls.some(({ traits }) => traits.reclaimsWork)) return true;
    return changes.some((change) => {
      const { after } = change;
      if (after === null) return false;
      if (!this.has(change)) return hasTable(this.#tables.transient, change) && containsTime(after);
      if (change.kind === 'key') return isExpiringKey(change) || containsTime(after);
      const workerColumns = this.#listWorkerColumns(change);
      const columns = Object.keys(after).filter((column) => workerColumns.includes(column.toLowerCase()));
      return columns.some((column) => containsTime(after[column], afterMs));
    });
  }

  get #tables(): QueueTables {
    return this.#data.queues;
  }

  get #typicalRuns(): TypicalRun[] {
    return [...this.#data.typicalRuns.values()];
  }

  /** Returns the columns that workers set or compare in the table. A column that only sorts the jobs is not listed. */
  #listWorkerColumns(queue: TableRef): string[] {
    if (!this.#isPolled(queue)) return [];
    const polls = this.#tables.polls.filter((poll) => listPolledTableNames(poll).includes(queue.table));
    const jobWrites = this.#typicalRuns
      .flatMap(listJobStatements)
      .filter((statement) => writes(statement, queue));
    return [...polls, ...jobWrites].flatMap(({ traits }) => traits.operands ?? []);
  }

  #isPolled(table: TableRef): boolean {
    return hasTable(this.#tables.polled, table);
  }

  #hasQueuePrefix(table: TableRef): boolean {
    return this.#tables.prefixes.some((prefix) => isUnder(table, prefix));
  }

  #isInternal(table: TableRef): boolean {
    return this.has(table) && !hasTable(this.#tables.sharedWithApplication, table);
  }

  #enqueuesJob({ sent, changed }: TypicalRun): boolean {
    const hasNewEntry = changed.filter(isInserted).some((row) => this.#isPolled(row));
    return hasNewEntry || sent.some((statement) => this.writesPolledTable(statement));
  }

  /** Whether the run's jobs change any data of the application. */
  #hasVisibleJob(run: TypicalRun): boolean {
    const tables = run.changed.filter((table) => !this.#isInternal(table));
    return listJobStatements(run).some((statement) => tables.some((table) => writes(statement, table)));
  }

  /** Whether the run has changed data under the prefix that seems to belong to the application, and not to a queue. */
  #hasApplicationDataUnder(prefix: TableRef, { sent, changed }: TypicalRun): boolean {
    const applicationStatements = sent.filter(
      (statement) => statement.poll === undefined && !this.writesPolledTable(statement),
    );
    const unpolledChanges = changed.filter((change) => isUnder(change, prefix) && !this.#isPolled(change));
    return unpolledChanges.some((change) => {
      if (applicationStatements.some((statement) => writes(statement, change))) return true;
      // No statement of the application names this data. A Redis key then comes from a queue's script, which builds
      // the names of its keys itself. But a table may be written by a function or a trigger of the application.
      return change.kind !== 'key' && !this.#tables.polls.some((poll) => writes(poll, change));
    });
  }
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
function listTransientKeys(run: TypicalRun): TableRef[] {
  const redisClaims = run.sent.filter((statement) => isClaim(statement) && statement.dataKind === 'key');
  const queueServices = redisClaims.map(({ service }) => service);
  const statements = listJobStatements(run).filter(({ service }) => queueServices.includes(service));
  const writtenKeys = statements.flatMap(({ service, footprint }) =>
    footprint.writes.map((table) => ({ service, table })),
  );
  return writtenKeys.filter((key) => !hasTable(run.changed, key));
}

function listJobStatements({ sent }: TypicalRun): ObservedStatement[] {
  return sent.filter(({ isJob }) => isJob);
}

function listPolledTables(poll: TableUser): TableRef[] {
  return listPolledTableNames(poll).map((table) => ({ service: poll.service, table }));
}

/** Returns the prefix of the poll's tables in the form of `QueueTables.prefixes`, or nothing if there is none. */
function listPrefix(poll: Poll): TableRef[] {
  const prefix = findQueuePrefix(poll);
  return prefix === undefined ? [] : [{ service: poll.service, table: prefix }];
}

function isUnder({ service, table }: TableRef, prefix: TableRef): boolean {
  return service === prefix.service && table.startsWith(prefix.table);
}

function containsTime(value: Json, afterMs = -Infinity): boolean {
  return listTimes(JSON.stringify(value)).some((timeMs) => timeMs > afterMs);
}
