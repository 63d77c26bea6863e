/**
 * A queue's own data is bookkeeping: it tells who has taken a job, and at which attempt. No name gives it away. A queue
 * is what a worker has taken a job from, with the rest of its schema or of its prefix of keys, unless the application
 * writes there too. A table that is polled may still be the application's, as `orders` is with a column `state`.
 */
import type { Json } from '../../base/json.ts';
import type { Change } from '../../external/databases/change.ts';
import type { Attributed, Poll } from '../statements/statement.ts';
import { reads, writes } from '../judge/bookkeeping.ts';
import { type InTable, expires, isRedisKey, isSameTable, listTables } from '../judge/state.ts';
import { parseTime, splitWords } from '../judge/words.ts';
import type { Placed } from '../observation.ts';
import { findPrefix, listPolled, sharesQueue } from './routine.ts';

/** What a request does alone. `changed` has a row of each table. */
export interface Usual {
  readonly sent: readonly Attributed[];
  readonly changed: readonly Change[];
}

const OPERAND = /\S+(?= (?:[-+=<>]|is ))|(?<= [-<>] (?:= )?)\S+/g;

const listTimes = (value: Json): number[] =>
  splitWords(JSON.stringify(value)).flatMap((word) => parseTime(word) ?? []);
const place = (service: string, tables: readonly string[]): InTable[] =>
  tables.map((table) => ({ service, table }));
const listNamed = ({ service, footprint }: Placed): InTable[] =>
  place(service, [...footprint.reads, ...footprint.writes]);
const isUnder = (one: InTable, prefix: InTable): boolean =>
  one.service === prefix.service && one.table.startsWith(prefix.table);

export class Queues {
  readonly #routine: readonly Poll[];
  readonly #usual: ReadonlyMap<string, Usual>;
  readonly #polled: readonly InTable[];
  /** `table` is the beginning of the names, such as `pgboss.`. */
  readonly #prefixes: readonly InTable[];
  /** The polled tables that hold data of the application. */
  readonly #shared: readonly InTable[];
  /** The keys that a job writes and leaves as they were, such as a list of the jobs in progress. */
  readonly #transient: readonly InTable[];

  /** @param claims the polls that have taken a job */
  constructor(claims: readonly Poll[] = [], routine: readonly Poll[] = [], usual = new Map<string, Usual>()) {
    this.#routine = routine;
    this.#usual = usual;
    const polls = routine.filter((poll) => claims.some((claim) => sharesQueue(claim, poll)));
    const prefixes = polls.flatMap((poll) => place(poll.service, [findPrefix(poll) ?? []].flat()));
    this.#polled = listTables(polls.flatMap((poll) => place(poll.service, listPolled(poll))));
    this.#transient = [...usual.values()].flatMap(listTransient);
    this.#prefixes = listTables(prefixes).filter((prefix) => !this.#hasOtherData(prefix));
    this.#shared = this.#polled.filter((table) => !this.#hasPrefix(table) && this.#isShared(table));
  }

  /** For people. */
  get names(): string[] {
    const isLeftOut = (one: InTable): boolean =>
      this.#isOwn(one) &&
      !this.#hasPrefix(one) &&
      [...this.#usual.keys()].some((name) => this.#showsJobs(name));
    const tables = this.#polled.filter(isLeftOut).map(({ table }) => table);
    return [...this.#prefixes.map(({ table }) => `${table}*`), ...tables].sort();
  }

  /** Whether the table holds jobs, or their state. */
  has(table: InTable): boolean {
    return this.#isPolled(table) || this.#hasPrefix(table);
  }

  isWrittenBy(statement: Placed): boolean {
    return this.#polled.some((table) => writes(statement, table));
  }

  /** Whether the statement may tell a queue how far a job has come. */
  isToldBy(statement: Placed): boolean {
    return this.isWrittenBy(statement) || this.#transient.some((key) => writes(statement, key));
  }

  /** Whether the statement names nothing but a queue's own data. */
  owns(statement: Placed): boolean {
    const named = this.#polled.length === 0 ? [] : listNamed(statement);
    return named.length > 0 && named.every((table) => this.#isOwn(table));
  }

  /** Whether a queue only looks after itself, as with its statistics. */
  isMaintenance(statement: Placed): boolean {
    if (this.#prefixes.length === 0 || !this.owns(statement)) return false;
    return !place(statement.service, listPolled(statement)).some((table) => this.#isPolled(table));
  }

  /** Leaves out the queues' own data. Where a job has no effect that splitbrain can see, its entry stands for it. */
  filter(changes: readonly Change[], requests: readonly string[]): readonly Change[] {
    if (this.#polled.length === 0 || requests.length === 0) return changes;
    const keepsEntries = requests.some((name) => this.#enqueues(name) && !this.#showsJobs(name));
    const isEntry = (change: Change): boolean =>
      isRedisKey(change) ? change.table.endsWith('*') : this.#isPolled(change);
    return changes.filter((change) => !this.#isOwn(change) || (keepsEntries && isEntry(change)));
  }

  /**
   * Whether a queue has a time at which it may deliver an unfinished job again: the end of a lease, or that of a
   * backoff. In SQL, that is a time which the workers set or compare.
   *
   * @param afterMs earlier times do not count
   */
  hasDeadline(changes: readonly Change[], afterMs = 0): boolean {
    // A stream has its leases in its consumer group, which no change shows.
    if (this.#routine.some(({ name }) => /^X(?:AUTOCLAIM|PENDING)/.test(name))) return true;
    return changes.some((change) => {
      const { after } = change;
      if (after === null) return false;
      if (!this.has(change))
        return this.#transient.some((key) => isSameTable(key, change)) && listTimes(after).length > 0;
      if (isRedisKey(change)) return expires(change) || listTimes(after).length > 0;
      const operands = this.#listOperands(change);
      return Object.entries(after).some(
        ([column, value]) =>
          operands.includes(column.toLowerCase()) && listTimes(value).some((ms) => ms > afterMs),
      );
    });
  }

  /** The columns that the workers set or compare in the table. One that only orders the jobs is not among them. */
  #listOperands(table: InTable): string[] {
    if (!this.#isPolled(table)) return [];
    const polls = this.#routine.filter((poll) => listPolled(poll).includes(table.table));
    const jobs = [...this.#usual.values()].flatMap(({ sent }) =>
      sent.filter((one) => one.isLate && writes(one, table)),
    );
    const templates = [...polls.map(({ name }) => name), ...jobs.map(({ template }) => template)];
    return templates.flatMap((template) => template.match(OPERAND) ?? []);
  }

  #isPolled(table: InTable): boolean {
    return this.#polled.some((one) => isSameTable(one, table));
  }

  #hasPrefix(table: InTable): boolean {
    return this.#prefixes.some((prefix) => isUnder(table, prefix));
  }

  #isOwn(table: InTable): boolean {
    return this.has(table) && !this.#shared.some((one) => isSameTable(one, table));
  }

  #enqueues(request: string): boolean {
    const { sent = [], changed = [] } = this.#usual.get(request) ?? {};
    return (
      sent.some((one) => this.isWrittenBy(one)) ||
      changed.some((one) => one.before === null && this.#isPolled(one))
    );
  }

  #showsJobs(request: string): boolean {
    const { sent = [], changed = [] } = this.#usual.get(request) ?? {};
    return changed.some(
      (table) => !this.#isOwn(table) && sent.some((one) => one.isLate && writes(one, table)),
    );
  }

  #hasOtherData(prefix: InTable): boolean {
    return [...this.#usual.values()].some(({ sent, changed }) =>
      changed.some((table) => {
        if (!isUnder(table, prefix) || this.#isPolled(table)) return false;
        if (sent.some((one) => one.poll === undefined && writes(one, table) && !this.isWrittenBy(one)))
          return true;
        // A function or a trigger may have written it. The scripts of a queue make up the keys of its jobs.
        return !isRedisKey(table) && !this.#routine.some((poll) => writes(poll, table));
      }),
    );
  }

  /** Requests only add to a queue, and its entries have no foreign keys. */
  #isShared(table: InTable): boolean {
    const uses = (one: Attributed): boolean =>
      reads(one, table) || (writes(one, table) && /^(?:update|delete) /.test(one.template));
    const isData = (change: Change): boolean =>
      !isRedisKey(change) &&
      (change.before !== null || Object.values(change.roles ?? {}).includes('reference'));
    return [...this.#usual.values()].some(
      ({ sent, changed }) =>
        sent.some((one) => !one.isLate && uses(one)) ||
        changed.some((change) => isSameTable(change, table) && isData(change)),
    );
  }
}

function listTransient({ sent, changed }: Usual): InTable[] {
  const services = sent.flatMap(({ role, wire, service }) =>
    role === 'claim' && wire === 'redis' ? service : [],
  );
  const late = sent.filter(({ isLate, service }) => isLate && services.includes(service));
  const written = listTables(late.flatMap(({ service, footprint }) => place(service, footprint.writes)));
  return written.filter((key) => !changed.some((one) => isSameTable(one, key)));
}
