/**
 * The log of a PostgreSQL server: one for each of its databases (database.ts), with common positions. A table
 * or database that appears later is logged from the next position on, and no read or undo may reach back beyond that.
 */
import type pg from 'pg';
import { UsageError } from '../../../../base/errors.ts';
import { asPromise, oneAtATime, settleAll } from '../../../../base/settle.ts';
import type { DatabaseAddress } from '../../../../cluster/application.ts';
import type { Change, IdRange, LogOptions, Schema, SqlLog } from '../../change.ts';
import { toKeyPattern } from '../../route.ts';
import { LOCK_TIMEOUT_MS, explainFailure, startLog } from '../../sql-log.ts';
import { createClient, disconnect } from '../client.ts';
import { DatabaseLog } from './database.ts';
import { INSTALL_ORDER } from './order.ts';
import { INSTALL_SEQUENCES } from './sequences.ts';
import { HOLD_LOCK, INSTALL, SESSION } from './sql.ts';

const MAIN_DATABASE = 'postgres';
/** Tests end all connections to a database before they drop it, and some drop all its schemas, with ours. */
const GONE: readonly unknown[] = ['57P01', '3F000'];
const IS_BLOCKED = `
  SELECT FROM unnest($1::int[]) pid WHERE pg_blocking_pids(pid) || pg_safe_snapshot_blocking_pids(pid) <> '{}'`;

export function openPostgresLog(
  service: DatabaseAddress,
  { lockTimeoutMs = LOCK_TIMEOUT_MS, hasShortNames = false }: LogOptions = {},
): Promise<SqlLog> {
  return startLog(new ServerLog(service, lockTimeoutMs, hasShortNames ? shorten : qualify));
}

class ServerLog implements SqlLog {
  schema: Schema = describeSchema(new Map(), qualify);
  readonly #service: DatabaseAddress;
  readonly #lockTimeoutMs: number;
  readonly #qualify: typeof qualify;
  readonly #clients = new Map<string, pg.Client>();
  readonly #databases = new Map<string, DatabaseLog>();
  readonly #inTurn = oneAtATime();
  /** The last change to the list of databases, and the first position after it. */
  #barrier = { deed: '', position: 0 };
  #position = 0;

  constructor(service: DatabaseAddress, lockTimeoutMs: number, name: typeof qualify) {
    this.#qualify = name;
    this.#service = service;
    this.#lockTimeoutMs = lockTimeoutMs;
  }

  mark(): Promise<number> {
    return this.#update('log changes', Infinity, async () => {
      const position = ++this.#position;
      await settleAll([...this.#databases.values()].map((database) => database.mark(position)));
      return position;
    });
  }

  read(since: number): Promise<Change[]> {
    return this.#update('read changes', since, async () => {
      const reads = [...this.#databases].map(([name, database]) =>
        database.read(since, (table) => this.#qualify(name, table)),
      );
      return (await Promise.all(reads)).flat();
    });
  }

  undo(to: number): Promise<void> {
    return this.#update('undo changes', to, async () => {
      await settleAll([...this.#databases.values()].map((log) => log.undo(to)));
    });
  }

  async prepareRedo(since: number): Promise<() => Promise<void>> {
    const present = await this.mark();
    const redos = await this.#update('read changes', since, () =>
      Promise.all([...this.#databases.values()].map((log) => log.prepareRedo(since, present))),
    );
    return () => this.#update('redo changes', since, () => settleAll(redos.map((redo) => redo())));
  }

  findBarrier(position: number): string | undefined {
    if (position < this.#barrier.position) return this.#barrier.deed;
    return [...this.#databases.values()].map((log) => log.findBarrier(position)).find(Boolean);
  }

  release(statement: string): Promise<void> {
    const words = statement.toLowerCase().split(/[\s";=]+/);
    return this.#inTurn(() =>
      asPromise(() => {
        for (const name of this.#databases.keys()) if (words.includes(name.toLowerCase())) this.#leave(name);
      }),
    );
  }

  listIds(since: number): IdRange[] {
    return [...this.#databases].flatMap(([name, database]) =>
      database
        .listIds(since)
        .map((range) => ({ service: this.#service.name, ...range, sequence: qualify(name, range.sequence) })),
    );
  }

  skipIds(ranges: readonly IdRange[]): Promise<void> {
    const own = ranges.filter(({ service }) => service === this.#service.name);
    return this.#update('skip ids', Infinity, async () => {
      for (const [name, database] of this.#databases)
        await database.skipIds((sequence) =>
          own.filter((range) => range.sequence === qualify(name, sequence)),
        );
    });
  }

  async isBlocked(backends: readonly number[]): Promise<boolean> {
    const [main] = this.#databases.values();
    return (await main.query(IS_BLOCKED, [backends])).length > 0;
  }

  async holdCommit(backend: number): Promise<() => Promise<void>> {
    // An advisory lock belongs to one database.
    const databases = [...this.#databases.values()];
    const call = async (name: string): Promise<void> => {
      await Promise.all(
        databases.map((database) => database.query(`SELECT ${name}(${HOLD_LOCK}, $1)`, [backend])),
      );
    };
    await call('pg_advisory_lock');
    let released: Promise<void> | undefined;
    return () => (released ??= call('pg_advisory_unlock'));
  }

  close(): Promise<void> {
    for (const client of this.#clients.values()) disconnect(client);
    this.#clients.clear();
    return Promise.resolve();
  }

  /** Catches up with the server, and then does the work, which reaches back to the position. */
  #update<T>(purpose: string, position: number, work: () => T | Promise<T>): Promise<T> {
    const { name } = this.#service;
    return this.#inTurn(async () => {
      await this.#catchUp();
      if (position >= this.#barrier.position) return work();
      throw new UsageError(
        `${name}: the application ${this.#barrier.deed}, which cannot be undone; ` +
          'create it in a migration, or leave out the request that does it',
      );
    }).catch((error: unknown) => {
      const isLocked = (error as Partial<pg.DatabaseError>).code === '55P03';
      throw explainFailure(
        `${name}: could not ${purpose}`,
        error,
        isLocked ? this.#lockTimeoutMs : undefined,
      );
    });
  }

  async #catchUp(): Promise<void> {
    const position = this.#position;
    const drain = ([name, database]: [string, DatabaseLog]): Promise<unknown> =>
      database.drain(position).catch((error: unknown) => {
        const isClosed = this.#clients.get(name)?.connection.stream.writable === false;
        if (!isClosed && !GONE.includes((error as Partial<pg.DatabaseError>).code)) throw error;
        this.#leave(name);
      });
    await Promise.all([...this.#databases].map(drain));
    let main = this.#databases.get(MAIN_DATABASE);
    if (main === undefined) await (main = await this.#connect(MAIN_DATABASE)).drain(position);
    for (const name of main.databaseNames) {
      if (this.#databases.has(name)) continue;
      await this.#connect(name);
      this.#barrier = { deed: `created the database ${name}`, position: position + 1 };
    }
    const databases = [...this.#databases.values()];
    for (const database of databases.filter(({ isStale }) => isStale)) {
      await database.attach();
      this.schema = describeSchema(this.#databases, this.#qualify);
    }
  }

  #leave(name: string): void {
    disconnect(this.#clients.get(name) as pg.Client);
    this.#clients.delete(name);
    this.#databases.delete(name);
    this.#barrier = { deed: `dropped, emptied or closed the database ${name}`, position: this.#position + 1 };
  }

  async #connect(name: string): Promise<DatabaseLog> {
    const client = await createClient(this.#service.address, name);
    this.#clients.set(name, client);
    await client.connect();
    await client.query(`${SESSION} SET lock_timeout = ${this.#lockTimeoutMs}`);
    await client.query([INSTALL, INSTALL_SEQUENCES, INSTALL_ORDER].join(';'));
    const database = new DatabaseLog(this.#service.name, client);
    this.#databases.set(name, database);
    return database;
  }
}

const qualify = (database: string, name: string): string =>
  database === MAIN_DATABASE ? name : `${database}.${name}`;

const shorten = (_database: string, name: string): string =>
  name.replace(/^[^.]+\./, (schema) => (toKeyPattern(schema) === schema ? schema : ''));

function describeSchema(byName: ReadonlyMap<string, DatabaseLog>, toTable: typeof qualify): Schema {
  const databases = [...byName.values()];
  const relations = databases.flatMap((database) => [...database.relations.values()]);
  const tables = new Map<string, string[]>();
  for (const { kind, bareName, related } of relations)
    if (kind === 'r' || kind === 'p')
      tables.set(bareName, [...new Set([...(tables.get(bareName) ?? []), ...related])]);
  const triggered = relations.filter(({ hooks }) => hooks.length > 0);
  return {
    tables: Object.fromEntries(tables),
    views: relations.filter(({ kind }) => kind !== 'r' && kind !== 'p').map(({ bareName }) => bareName),
    functions: databases.flatMap(({ functions }) => functions),
    triggered: [...new Set(triggered.flatMap(({ bareName, rootName }) => [bareName, rootName]))],
    names: [...byName].flatMap(([database, log]) =>
      [...log.relations.values()]
        .filter(({ kind }) => kind === 'r' || kind === 'p')
        .map(({ schema, bareName, name }) => ({
          database,
          schema,
          name: bareName,
          table: toTable(database, name),
        })),
    ),
  };
}
