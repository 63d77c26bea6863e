/**
 * The log of a PostgreSQL server: one for each of its databases (database.ts), with common positions. A table
 * or database that appears later is logged from the next position on, and no read or undo may reach back beyond that.
 */
import type { JsonObject } from '../../../base/json.ts';
import { asPromise, oneAtATime, settleAll, within } from '../../../base/settle.ts';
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
import { parseExactly } from '../../exact-json.ts';
import { toKeyPattern } from '../../route.ts';
import { Barrier, LOCK_TIMEOUT_MS, explainFailure, hasSucceeded, startLog } from '../../sql/log.ts';
import { createClient, disconnect, findMainDatabase } from '../client.ts';
import { isTable } from './catalog.ts';
import { DatabaseLog, LOCK_TIMEOUT, findCode } from './database.ts';
import { HOLD_LOCK } from './sql.ts';

/** Tests end all connections to a database before they drop it, and some drop all its schemas, including the log's. */
const DATABASE_GONE_CODES: readonly unknown[] = ['57P01', '3F000'];
const DATABASE_REMEDY = 'create it in a migration, or leave out the request that does it';
const IS_BLOCKED = `
  SELECT FROM unnest($1::int[]) pid WHERE pg_blocking_pids(pid) || pg_safe_snapshot_blocking_pids(pid) <> '{}'`;

export function openPostgresLog(service: DatabaseAddress, options: LogOptions = {}): Promise<SqlLog> {
  return startLog(new ServerLog(service, options));
}

class ServerLog implements SqlLog {
  schema: Schema = describeSchema(new Map(), toShortName);
  readonly #service: DatabaseAddress;
  readonly #lockTimeoutMs: number;
  readonly #main: string;
  readonly #qualify: typeof toShortName;
  readonly #databases = new Map<string, DatabaseLog>();
  readonly #inTurn = oneAtATime();
  readonly #barrier = new Barrier();
  /** The lists of relations from which the schema was made. */
  #describedRelations = new Set<unknown>();
  #position = 0;

  constructor(service: DatabaseAddress, { lockTimeoutMs = LOCK_TIMEOUT_MS, hasShortNames }: LogOptions) {
    this.#service = service;
    this.#lockTimeoutMs = lockTimeoutMs;
    this.#main = findMainDatabase(service.address);
    this.#qualify = hasShortNames === true ? toShortName : this.#toFullName;
  }

  mark(): Promise<number> {
    return this.#update('log changes', async () => {
      const position = ++this.#position;
      await this.#forEach((log) => log.mark(position));
      return position;
    });
  }

  read(since: number): Promise<Change[]> {
    return this.#update('read changes', async () =>
      (await this.#forEach((log, name) => log.read(since, (table) => this.#qualify(name, table)))).flat(),
    );
  }

  async undo(to: number): Promise<void> {
    await this.#update('undo changes', () => this.#forEach((log) => log.undo(to)));
  }

  async prepareRedo(since: number): Promise<() => Promise<void>> {
    const present = await this.mark();
    const redos = await this.#update('read changes', () =>
      this.#forEach((log) => log.prepareRedo(since, present)),
    );
    return () =>
      this.#update('redo changes', async () => {
        this.#barrier.assertReachable(this.#service.name, since);
        await settleAll(redos.map((redo) => redo()));
      });
  }

  findBarrier(position: number): string | undefined {
    return this.#barrier.find(position);
  }

  release(statement: string): Promise<void> {
    const words = statement.toLowerCase().split(/[\s";=]+/);
    return this.#inTurn(() =>
      asPromise(() => {
        for (const [name, log] of this.#databases)
          if (words.includes(name.toLowerCase())) this.#disconnect(name, log);
      }),
    );
  }

  listIds(since: number): IdRange[] {
    return [...this.#databases].flatMap(([name, database]) =>
      database.listIds(since).map((range) => ({
        service: this.#service.name,
        ...range,
        sequence: this.#toFullName(name, range.sequence),
      })),
    );
  }

  async skipIds(ranges: readonly IdRange[]): Promise<void> {
    const findRanges = (sequence: string): IdRange[] =>
      ranges.filter((range) => range.service === this.#service.name && range.sequence === sequence);
    await this.#update('skip ids', () =>
      this.#forEach((log, name) => log.skipIds((sequence) => findRanges(this.#toFullName(name, sequence)))),
    );
  }

  async listRows(table: string, database = this.#main): Promise<StoredRow[]> {
    const log = this.#databases.get(database);
    const tables =
      log?.relations.filter(isTable).filter(({ name }) => this.#qualify(database, name) === table) ?? [];
    // Partitions share the name of their root. So may tables in generated schemas, of which the newest is meant.
    const roots = tables.filter(({ bareName, rootName }) => bareName === rootName);
    const sqlName = roots.sort((a, b) => b.oid - a.oid).at(0)?.sqlName;
    if (log === undefined || sqlName === undefined) return [];
    const rows = await log.query<{ json: string; tableoid: number; ctid: string }>(
      `SELECT to_json(r.*)::text AS json, tableoid, ctid FROM ${sqlName} r ORDER BY ctid DESC LIMIT ${LISTED_ROWS_MAX}`,
    );
    return rows.map(({ json, tableoid, ctid }) => ({
      values: parseExactly(json) as JsonObject,
      remove: async () => {
        // The log's own connection fires no triggers.
        const client = await createClient(this.#service.address, database);
        const text = `DELETE FROM ${sqlName} WHERE tableoid = $1 AND ctid = $2`;
        const deleted = client.connect().then(() => client.query(text, [tableoid, ctid]));
        return hasSucceeded(within(this.#lockTimeoutMs, deleted)).finally(() => disconnect(client));
      },
    }));
  }

  async isBlocked(backends: readonly number[]): Promise<boolean> {
    const [main] = this.#databases.values();
    return (await main.query(IS_BLOCKED, [backends])).length > 0;
  }

  async holdCommit(backend: number): Promise<() => Promise<void>> {
    // An advisory lock belongs to one database.
    const call = async (name: string): Promise<void> => {
      await this.#forEach((log) => log.query(`SELECT ${name}(${HOLD_LOCK}, $1)`, [backend]));
    };
    await call('pg_advisory_lock');
    let released: Promise<void> | undefined;
    return () => (released ??= call('pg_advisory_unlock'));
  }

  close(): Promise<void> {
    return asPromise(() => this.#databases.forEach(({ client }) => disconnect(client)));
  }

  readonly #toFullName = (database: string, name: string): string =>
    database === this.#main ? name : `${database}.${name}`;

  /** Waits for all databases even if the work fails in one, so that no query is still running afterwards. */
  async #forEach<T>(work: (log: DatabaseLog, name: string) => Promise<T>): Promise<T[]> {
    const results = [...this.#databases].map(([name, log]) => work(log, name));
    await Promise.allSettled(results);
    return Promise.all(results);
  }

  #update<T>(purpose: string, work: () => Promise<T>): Promise<T> {
    return this.#inTurn(() => this.#catchUp().then(work)).catch((error: unknown) => {
      const waitedMs = findCode(error) === LOCK_TIMEOUT ? this.#lockTimeoutMs : undefined;
      throw explainFailure(`${this.#service.name}: could not ${purpose}`, error, waitedMs);
    });
  }

  async #catchUp(): Promise<void> {
    await this.#forEach((log, name) =>
      log.drain(this.#position).catch((error: unknown) => {
        const isClosed = !log.client.connection.stream.writable;
        if (!isClosed && !DATABASE_GONE_CODES.includes(findCode(error))) throw error;
        this.#disconnect(name, log);
      }),
    );
    const main = this.#databases.get(this.#main) ?? (await this.#connect(this.#main));
    for (const name of main.databaseNames) {
      if (this.#databases.has(name)) continue;
      await this.#connect(name);
      this.#barrier.raise(this.#position, `created the database ${name}`, DATABASE_REMEDY);
    }
    const lists = [...this.#databases.values()].map(({ relations }) => relations);
    if (lists.every((list) => this.#describedRelations.has(list))) return;
    this.#describedRelations = new Set(lists);
    this.schema = describeSchema(this.#databases, this.#qualify);
  }

  #disconnect(name: string, { client }: DatabaseLog): void {
    disconnect(client);
    this.#databases.delete(name);
    this.#barrier.raise(this.#position, `dropped, emptied or closed the database ${name}`, DATABASE_REMEDY);
  }

  async #connect(name: string): Promise<DatabaseLog> {
    const client = await createClient(this.#service.address, name);
    const log = new DatabaseLog(this.#service.name, client, this.#barrier);
    this.#databases.set(name, log);
    await log.open(this.#lockTimeoutMs);
    await log.drain(this.#position);
    return log;
  }
}

/** Removes a schema whose name looks generated, because tests may name it anew in each run. */
const toShortName = (_database: string, name: string): string =>
  name.replace(/^[^.]+\./, (schema) => (toKeyPattern(schema) === schema ? schema : ''));

function describeSchema(logs: ReadonlyMap<string, DatabaseLog>, toTable: typeof toShortName): Schema {
  const relations = [...logs.values()].flatMap((log) => log.relations);
  const related = [...Map.groupBy(relations.filter(isTable), ({ bareName }) => bareName)].map(
    ([name, namesakes]) => [name, [...new Set(namesakes.flatMap((table) => table.related))]] as const,
  );
  const triggered = relations.filter(({ hooks }) => hooks.length > 0);
  return {
    tables: Object.fromEntries(related),
    views: relations.filter((relation) => !isTable(relation)).map(({ bareName }) => bareName),
    functions: [...logs.values()].flatMap(({ functions }) => functions),
    triggered: [...new Set(triggered.flatMap(({ bareName, rootName }) => [bareName, rootName]))],
    names: [...logs].flatMap(([database, log]) =>
      log.relations.filter(isTable).map(({ schema, bareName, name }) => ({
        database,
        schema,
        name: bareName,
        table: toTable(database, name),
      })),
    ),
  };
}
