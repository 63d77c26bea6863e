/**
 * A queue's own data is not compared: it tells who has taken a job, and at which attempt. No name gives it away. A
 * queue is what a worker has taken a job from, with the rest of its schema or prefix of keys, unless the application
 * writes there too. A table that is polled may still be the application's, as `orders` is with a column `state`.
 */
import type { Json } from '../../base/json.ts';
import type { Change } from '../../databases/change.ts';
import {
  type InTable,
  expires,
  filterTable,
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
import { findPrefix, listPolled, sharesQueue } from './idle-traffic.ts';

const toTables = (service: string, tables: readonly string[]): InTable[] =>
  tables.map((table) => ({ service, table }));
const listPolledTables = (user: TableUser): InTable[] => toTables(user.service, listPolled(user));
const isUnder = (place: InTable, prefix: InTable): boolean =>
  place.service === prefix.service && place.table.startsWith(prefix.table);
const hasTimeAfter = (value: Json, ms = -Infinity): boolean =>
  listTimes(JSON.stringify(value)).some((time) => time > ms);
const listJobStatements = ({ sent }: TypicalRun): ObservedStatement[] => sent.filter(({ isJob }) => isJob);

export class Queues {
  readonly #data: ProfileData;

  constructor(data: ProfileData) {
    this.#data = data;
  }

  /** @param claims the polls that have taken a job */
  learn(claims: readonly Poll[]): void {
    const polls = [...this.#data.polls.values()];
    const ofQueues = polls.filter((poll) => claims.some((claim) => sharesQueue(claim, poll)));
    const polled = listTables(ofQueues.flatMap(listPolledTables));
    this.#data.queues = {
      polls,
      polled,
      prefixes: [],
      shared: [],
      transient: this.#runs.flatMap(listTransient),
    };
    const candidates = listTables(
      ofQueues.flatMap((poll) => toTables(poll.service, [findPrefix(poll) ?? []].flat())),
    );
    const prefixes = candidates.filter(
      (prefix) => !this.#runs.some((run) => this.#hasOtherData(run, prefix)),
    );
    const unprefixed = polled.filter((table) => !prefixes.some((prefix) => isUnder(table, prefix)));
    const shared = unprefixed.filter((table) => this.#runs.some((run) => isApplicationData(run, table)));
    this.#data.queues = { ...this.#tables, prefixes, shared };
  }

  /** What is not compared, for people. */
  get names(): string[] {
    const { polled, prefixes } = this.#tables;
    const tables = this.#runs.some((run) => this.#showsJobs(run)) ? polled : [];
    const leftOut = tables.filter((table) => this.#isOwn(table) && !this.#hasPrefix(table));
    return [...prefixes.map(({ table }) => `${table}*`), ...leftOut.map(({ table }) => table)].sort();
  }

  /** Whether the table holds jobs, or their state. */
  has(table: InTable): boolean {
    return this.#isPolled(table) || this.#hasPrefix(table);
  }

  isWrittenBy(statement: TableUser): boolean {
    return this.#tables.polled.some((table) => writes(statement, table));
  }

  /** Whether the statement may tell a queue how far a job has come. */
  isToldBy(statement: TableUser): boolean {
    return [...this.#tables.polled, ...this.#tables.transient].some((table) => writes(statement, table));
  }

  /** Whether the statement names nothing but a queue's own data. */
  owns(statement: TableUser): boolean {
    const named = this.#tables.polled.length === 0 ? [] : listUsedTables(statement);
    return named.length > 0 && named.every((table) => this.#isOwn(table));
  }

  /** Whether a queue only looks after itself, as with its statistics. */
  isMaintenance(statement: TableUser): boolean {
    if (this.#tables.prefixes.length === 0) return false;
    return this.owns(statement) && !listPolledTables(statement).some((table) => this.#isPolled(table));
  }

  /** Leaves out the queues' own data. Where a job has no effect that splitbrain can see, its entry stands for it. */
  filter(changes: readonly Change[], requests: readonly string[]): readonly Change[] {
    if (this.#tables.polled.length === 0 || requests.length === 0) return changes;
    const runs = requests.flatMap((request) => this.#data.typicalRuns.get(request) ?? []);
    const keepsEntries = runs.some((run) => this.#enqueues(run) && !this.#showsJobs(run));
    const isEntry = (change: Change): boolean =>
      change.kind === 'key' ? change.table.endsWith('*') : this.#isPolled(change);
    const isKept = keepsEntries ? isEntry : (): boolean => false;
    return changes.filter((change) => !this.#isOwn(change) || isKept(change));
  }

  /**
   * Whether a queue has a time at which it may deliver an unfinished job again: the end of a lease, or that of a
   * backoff. In SQL, that is a time which the workers set or compare.
   *
   * @param afterMs earlier times do not count
   */
  hasDeadline(changes: readonly Change[], afterMs = 0): boolean {
    // A stream has its leases in its consumer group, which no change shows.
    if (this.#tables.polls.some(({ traits }) => traits.reclaimsWork)) return true;
    return changes.some((change) => {
      const { after } = change;
      if (after === null) return false;
      if (!this.has(change)) return hasTable(this.#tables.transient, change) && hasTimeAfter(after);
      if (change.kind === 'key') return expires(change) || hasTimeAfter(after);
      const operands = this.#listOperands(change);
      const columns = Object.keys(after).filter((column) => operands.includes(column.toLowerCase()));
      return columns.some((column) => hasTimeAfter(after[column], afterMs));
    });
  }

  get #tables(): QueueTables {
    return this.#data.queues;
  }

  get #runs(): TypicalRun[] {
    return [...this.#data.typicalRuns.values()];
  }

  /** The columns that the workers set or compare in the table. A column that only orders the jobs is not listed. */
  #listOperands(table: InTable): string[] {
    if (!this.#isPolled(table)) return [];
    const polls = this.#tables.polls.filter((poll) => listPolled(poll).includes(table.table));
    const jobWrites = this.#runs.flatMap(listJobStatements).filter((statement) => writes(statement, table));
    return [...polls, ...jobWrites].flatMap(({ traits }) => traits.operands ?? []);
  }

  #isPolled(table: InTable): boolean {
    return hasTable(this.#tables.polled, table);
  }

  #hasPrefix(table: InTable): boolean {
    return this.#tables.prefixes.some((prefix) => isUnder(table, prefix));
  }

  #isOwn(table: InTable): boolean {
    return this.has(table) && !hasTable(this.#tables.shared, table);
  }

  #enqueues({ sent, changed }: TypicalRun): boolean {
    const hasNewEntry = changed.filter(isInserted).some((row) => this.#isPolled(row));
    return hasNewEntry || sent.some((statement) => this.isWrittenBy(statement));
  }

  /** Whether the run's jobs change data of the application. */
  #showsJobs(run: TypicalRun): boolean {
    const tables = run.changed.filter((table) => !this.#isOwn(table));
    return listJobStatements(run).some((statement) => tables.some((table) => writes(statement, table)));
  }

  #hasOtherData({ sent, changed }: TypicalRun, prefix: InTable): boolean {
    const ofApplication = sent.filter(
      (statement) => statement.poll === undefined && !this.isWrittenBy(statement),
    );
    const unpolled = changed.filter((table) => isUnder(table, prefix) && !this.#isPolled(table));
    return unpolled.some((table) => {
      if (ofApplication.some((statement) => writes(statement, table))) return true;
      // A function or a trigger may have written it. The scripts of a queue make up the keys of its jobs.
      return table.kind !== 'key' && !this.#tables.polls.some((poll) => writes(poll, table));
    });
  }
}

/** Requests only add to a queue, and its entries have no foreign keys. */
function isApplicationData({ sent, changed }: TypicalRun, table: InTable): boolean {
  const ofRequest = sent.filter(({ isJob }) => !isJob);
  if (ofRequest.some((statement) => reads(statement, table))) return true;
  const verbs = ofRequest.filter((statement) => writes(statement, table)).map(({ traits }) => traits.verb);
  if (verbs.includes('update') || verbs.includes('delete')) return true;
  const rows = filterTable(changed, table).filter(({ kind }) => kind !== 'key');
  return rows.some((row) => !isInserted(row) || Object.values(row.roles ?? {}).includes('reference'));
}

function listTransient(run: TypicalRun): InTable[] {
  const services = run.sent
    .filter(isClaim)
    .flatMap(({ dataKind, service }) => (dataKind === 'key' ? service : []));
  const statements = listJobStatements(run).filter(({ service }) => services.includes(service));
  const written = statements.flatMap(({ service, footprint }) => toTables(service, footprint.writes));
  return written.filter((key) => !hasTable(run.changed, key));
}
