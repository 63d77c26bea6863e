/**
 * Tells the data of job queues from the data of the application. A queue records which worker took a job, and at which
 * attempt. That differs from run to run, so it is not compared. There are three overlapping kinds of tables:
 *
 * - A polled table is one from which workers take jobs, such as `pgboss.job`.
 * - A queue table is a polled table, or any table with a queue's schema or key prefix, such as `pgboss.archive`.
 * - Internal data is each queue table that the application does not use itself, as it would use a polled `orders`.
 */
import type { Change } from '../../databases/change.ts';
import { type TableRef, hasTable, isInserted } from '../observation/state.ts';
import { type Poll, type TableUser, listUsedTables } from '../observation/statement.ts';
import type { ProfileData, QueueTables, TypicalRun } from './data.ts';
import { listPolledTables } from './polls.ts';
import { findQueueTables, isUnder, writesAny } from './queue-tables.ts';

export class Queues {
  readonly #data: ProfileData;

  constructor(data: ProfileData) {
    this.#data = data;
  }

  /** Works out the queues' tables anew, from the typical runs and from all polls that have taken a job. */
  learn(claimingPolls: readonly Poll[]): void {
    this.#data.queues = findQueueTables([...this.#data.polls.values()], claimingPolls, this.#typicalRuns);
  }

  /** The report's names for the internal data that is left out of comparisons, such as `pgboss.*` and `outbox`. */
  get uncomparedNames(): string[] {
    const { polled, prefixes } = this.#tables;
    // If no job has a visible effect, the polled tables are compared after all (see `removeInternalData`).
    const candidates = this.#typicalRuns.some((run) => this.#hasVisibleJob(run)) ? polled : [];
    const tables = candidates.filter((table) => this.#isInternal(table) && !this.#hasQueuePrefix(table));
    return [...prefixes.map(({ table }) => `${table}*`), ...tables.map(({ table }) => table)].sort();
  }

  isPolled(table: TableRef): boolean {
    return hasTable(this.#tables.polled, table);
  }

  isQueueTable(table: TableRef): boolean {
    return this.isPolled(table) || this.#hasQueuePrefix(table);
  }

  writesPolledTable(statement: TableUser): boolean {
    return writesAny(statement, this.#tables.polled);
  }

  /** Whether the statement writes where a queue keeps track of a job's progress. */
  mayReportProgress(statement: TableUser): boolean {
    return this.writesPolledTable(statement) || writesAny(statement, this.#tables.transient);
  }

  /** False for a statement that names no table. */
  usesOnlyInternalData(statement: TableUser): boolean {
    if (!this.#hasAnyQueue) return false;
    const usedTables = listUsedTables(statement);
    return usedTables.length > 0 && usedTables.every((table) => this.#isInternal(table));
  }

  /** Whether the statement works on internal data other than the jobs, such as a queue's statistics. */
  isMaintenance(statement: TableUser): boolean {
    if (this.#tables.prefixes.length === 0) return false;
    return (
      this.usesOnlyInternalData(statement) &&
      !listPolledTables(statement).some((table) => this.isPolled(table))
    );
  }

  /**
   * Removes the internal data from the changes of a run of these requests. If a request's job has no visible effect,
   * for example because it only writes a file, the entries in the queue stay, and are compared in the job's place.
   */
  removeInternalData(changes: readonly Change[], requests: readonly string[]): readonly Change[] {
    if (!this.#hasAnyQueue || requests.length === 0) return changes;
    const runs = requests.flatMap((request) => this.#data.typicalRuns.get(request) ?? []);
    const keepsEntries = runs.some((run) => this.#enqueuesJob(run) && !this.#hasVisibleJob(run));
    return changes.filter(
      (change) => !this.#isInternal(change) || (keepsEntries && this.#isJobEntry(change)),
    );
  }

  get #tables(): QueueTables {
    return this.#data.queues;
  }

  get #hasAnyQueue(): boolean {
    return this.#tables.polled.length > 0;
  }

  get #typicalRuns(): TypicalRun[] {
    return [...this.#data.typicalRuns.values()];
  }

  #hasQueuePrefix(table: TableRef): boolean {
    return this.#tables.prefixes.some((prefix) => isUnder(table, prefix));
  }

  #isInternal(table: TableRef): boolean {
    return this.isQueueTable(table) && !hasTable(this.#tables.sharedWithApplication, table);
  }

  /** In Redis, a job's entry is a key that ends with an id, so its pattern ends with `*`, as in `bull:mail:*`. */
  #isJobEntry(change: Change): boolean {
    return change.kind === 'key' ? change.table.endsWith('*') : this.isPolled(change);
  }

  #enqueuesJob({ sent, changed }: TypicalRun): boolean {
    const hasNewEntry = changed.filter(isInserted).some((row) => this.isPolled(row));
    return hasNewEntry || sent.some((statement) => this.writesPolledTable(statement));
  }

  #hasVisibleJob({ sent, changed }: TypicalRun): boolean {
    const applicationTables = changed.filter((table) => !this.#isInternal(table));
    return sent.some((statement) => statement.isJob && writesAny(statement, applicationTables));
  }
}
