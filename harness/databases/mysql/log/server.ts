/**
 * The log of a MySQL or MariaDB server. Whenever it refreshes its copy of the data (mirror.ts), it keeps the patch that
 * undoes the changes. A table that was created, altered or dropped raises a barrier, which no read or undo can cross.
 */
import { asPromise, oneAtATime } from '../../../base/settle.ts';
import type { DatabaseAddress } from '../../../cluster/application.ts';
import {
  type Change,
  type IdRange,
  LISTED_ROWS_MAX,
  type LogOptions,
  type Schema,
  type SqlLog,
  type StoredRow,
} from '../../change.ts';
import { listChanges, sumEffect } from '../../sql/rows.ts';
import {
  Barrier,
  LOCK_TIMEOUT_MS,
  UNDO_ATTEMPTS,
  explainFailure,
  hasSucceeded,
  startLog,
} from '../../sql/log.ts';
import { findMainDatabase, withMysql } from '../client.ts';
import { type Table, describeSchema, readCatalog } from './catalog.ts';
import { type Counters, readCounters, setCounters } from './counters.ts';
import { Mirror, type Patch, parseRow, splitRows, writeDelete } from './mirror.ts';
import { LOCK_TIMEOUT, Session, findErrno } from './session.ts';
import { HOLD_LOCK, installTriggers } from './triggers.ts';

/** Errors from the application's concurrent work, which are worth a retry: a duplicate key, a deadlock, or DDL. */
const RETRYABLE_ERRORS = [1062, 1213, 1049, 1054, 1146, 1412];

export function openMysqlLog(service: DatabaseAddress, options: LogOptions = {}): Promise<SqlLog> {
  return startLog(new ServerLog(service, options));
}

/** An altered table has a new id, so it counts as missing too. */
const findMissing = (tables: readonly Table[], from: readonly Table[]): Table | undefined =>
  tables.find(({ id }) => !from.some((other) => other.id === id));

class ServerLog implements SqlLog {
  schema: Schema = { tables: {}, views: [], functions: [], triggered: [] };
  readonly #service: string;
  readonly #address: string;
  readonly #lockTimeoutMs: number;
  readonly #nameTable: (table: Table) => string;
  readonly #session: Session;
  readonly #mirror: Mirror;
  readonly #inTurn = oneAtATime();
  readonly #barrier = new Barrier();
  /** The counters at each position. */
  readonly #marks: Counters[] = [];
  /** Each patch undoes changes that were made after its position. */
  #journal: { readonly position: number; readonly patch: Patch }[] = [];
  #tables: readonly Table[] = [];
  #counters: Counters = new Map();
  /** The result of `countDdl` for which the tables are known. */
  #ddlCount: number | undefined;
  #position = 0;

  constructor({ name, address }: DatabaseAddress, options: LogOptions) {
    const { lockTimeoutMs = LOCK_TIMEOUT_MS, hasShortNames = false } = options;
    this.#service = name;
    this.#address = address;
    this.#lockTimeoutMs = lockTimeoutMs;
    this.#nameTable = (table) =>
      hasShortNames || table.db === findMainDatabase(address) ? table.name : `${table.db}.${table.name}`;
    this.#session = new Session(address, lockTimeoutMs);
    this.#mirror = new Mirror(name, this.#session);
  }

  mark(): Promise<number> {
    return this.#update('log changes', () => {
      this.#marks[++this.#position] = this.#counters;
      return this.#position;
    });
  }

  read(since: number): Promise<Change[]> {
    return this.#update('read changes', async () => {
      const patch = this.#sumPatches(since);
      const changes: Change[][] = [];
      for (const table of this.#tables) changes.push(await this.#listChanges(table, patch));
      return changes.flat();
    });
  }

  undo(to: number): Promise<void> {
    return this.#update('undo changes', async () => {
      await this.#restore(this.#sumPatches(to), this.#marks[to]);
      this.#journal = this.#journal.filter(({ position }) => position < to);
    });
  }

  prepareRedo(since: number): Promise<() => Promise<void>> {
    return this.#update('read changes', () => {
      const journal = this.#journal.filter(({ position }) => position >= since);
      const counters = this.#counters;
      const present = this.#sumPatches(since);
      for (const [id, rows] of present)
        for (const key of rows.keys()) rows.set(key, this.#mirror.get(id, key));
      return () =>
        this.#update('redo changes', async () => {
          await this.#restore(present, counters);
          this.#journal = [...this.#journal, ...journal];
        });
    });
  }

  findBarrier(position: number): string | undefined {
    return this.#barrier.find(position);
  }

  listIds(since: number): IdRange[] {
    return [...this.#marks[since]].flatMap(([sequence, marked]) => {
      const next = this.#counters.get(sequence) ?? marked;
      // After TRUNCATE, the counter has begun again.
      const first = next < marked ? 1n : marked;
      return next === first
        ? []
        : { service: this.#service, sequence, first: Number(first), last: Number(next - 1n) };
    });
  }

  async skipIds(ranges: readonly IdRange[]): Promise<void> {
    const serviceRanges = ranges.filter(({ service }) => service === this.#service);
    if (serviceRanges.length === 0) return;
    await this.#update('skip ids', () => {
      const goals = new Map(this.#counters);
      // Counters only move forward, and a counter that no longer exists is left out.
      for (const { sequence, last } of serviceRanges)
        if (last >= (goals.get(sequence) ?? Infinity)) goals.set(sequence, BigInt(last) + 1n);
      return setCounters(this.#session, this.#counters, goals);
    });
  }

  listRows(name: string, database: string | undefined): Promise<StoredRow[]> {
    return this.#update('read rows', () => {
      const namesakes = this.#tables.filter((table) => this.#nameTable(table) === name);
      const table = namesakes.find(({ db }) => db === database) ?? namesakes.at(-1);
      if (table === undefined) return [];
      return this.#mirror.listLatest(table.id, LISTED_ROWS_MAX).map((text) => ({
        values: parseRow(table, text),
        // The log's own connection fires no triggers.
        remove: () =>
          hasSucceeded(
            withMysql(this.#address, this.#lockTimeoutMs, (client) => client.query(writeDelete(table, text))),
          ),
      }));
    });
  }

  async isBlocked(backends: readonly number[]): Promise<boolean> {
    return (await this.#session.listBlocked()).some((backend) => backends.includes(backend));
  }

  async holdCommit(backend: number): Promise<() => Promise<void>> {
    const lock = `${HOLD_LOCK}${backend}`;
    await this.#session.query('DO GET_LOCK(?, ?)', [lock, this.#lockTimeoutMs / 1000]);
    return async () => {
      await this.#session.query('DO RELEASE_LOCK(?)', [lock]);
    };
  }

  close(): Promise<void> {
    return asPromise(() => this.#session.close());
  }

  #update<T>(purpose: string, work: () => T | Promise<T>): Promise<T> {
    return this.#inTurn(async () => {
      for (let attempt = 1; ; attempt++)
        try {
          await this.#catchUp();
          return await work();
        } catch (error) {
          if (attempt < UNDO_ATTEMPTS && RETRYABLE_ERRORS.includes(findErrno(error))) continue;
          const waitedMs = findErrno(error) === LOCK_TIMEOUT ? this.#lockTimeoutMs : undefined;
          throw explainFailure(`${this.#service}: could not ${purpose}`, error, waitedMs);
        }
    });
  }

  async #catchUp(): Promise<void> {
    const position = this.#position;
    const ddlCount = await this.#session.countDdl();
    const hasNewDdl = ddlCount !== this.#ddlCount;
    // The server counts DDL when it begins. While it still runs, the next call must read the tables again.
    const isDdlRunning = hasNewDdl && (await this.#session.isDdlRunning());
    if (hasNewDdl) await this.#reloadTables();
    const patch = await this.#mirror.refresh(this.#tables, { readsAll: hasNewDdl });
    if (!isDdlRunning) this.#ddlCount = ddlCount;
    for (const table of this.#tables)
      if (table.obstacle !== undefined && patch.has(table.id))
        this.#barrier.raise(
          position,
          `wrote to ${this.#nameTable(table)}, a table with ${table.obstacle}`,
          'make it a plain table of InnoDB, or leave out the request that does it',
        );
    if (this.#barrier.find(position) !== undefined) this.#journal = [];
    else if (patch.size > 0) this.#journal.push({ position, patch });
    this.#counters = await readCounters(this.#session);
  }

  async #reloadTables(): Promise<void> {
    const catalog = await readCatalog(this.#session);
    const added = findMissing(catalog.tables, this.#tables);
    const removed = findMissing(this.#tables, catalog.tables);
    if (added !== undefined) {
      const verb = this.#tables.some(({ sqlName }) => sqlName === added.sqlName) ? 'altered' : 'created';
      this.#barrier.raise(this.#position, `${verb} the table ${this.#nameTable(added)}`);
    } else if (removed !== undefined)
      this.#barrier.raise(this.#position, `dropped the table ${this.#nameTable(removed)}`);
    this.#tables = catalog.tables;
    this.schema = describeSchema(catalog, this.#nameTable);
    await installTriggers(this.#session, catalog.tables);
  }

  /** The rows that have changed since the position, as they were then. */
  #sumPatches(since: number): Patch {
    this.#barrier.assertReachable(this.#service, since);
    const total: Patch = new Map();
    for (const { patch } of this.#journal.filter(({ position }) => position >= since))
      for (const [id, rows] of patch) {
        const earliest = total.getOrInsertComputed(id, () => new Map());
        for (const [key, lines] of rows) earliest.getOrInsert(key, lines);
      }
    return total;
  }

  async #listChanges(table: Table, patch: Patch): Promise<Change[]> {
    const { id, key, roles, constraints } = table;
    const entries = [...(patch.get(id) ?? [])].flatMap(([rowKey, lines]) => [
      ...splitRows(lines).map((text) => ({ kind: 'removed', text })),
      ...splitRows(this.#mirror.get(id, rowKey)).map((text) => ({ kind: 'added', text })),
    ]);
    if (entries.length === 0) return [];
    const common = { service: this.#service, table: this.#nameTable(table), key, roles, constraints };
    return listChanges([{ ...common, ...(await sumEffect(entries)) }], ({ text }) => parseRow(table, text));
  }

  async #restore(patch: Patch, counters: Counters): Promise<void> {
    await this.#mirror.write(this.#tables, patch);
    await setCounters(this.#session, this.#counters, counters);
  }
}
