/**
 * How an invariant reads MySQL or MariaDB during one look.
 *
 * All queries share a read-only snapshot, but only of InnoDB's tables. The server refuses to read a table that was
 * truncated or created after the snapshot. A renamed table gives no error, so the reader detects a rename by the
 * server's status counters.
 *
 * Query plans name aliases, and leave out tables with one row. So the tables of a query are found by their names in its
 * text, and in the views and functions that it names.
 */
import { UsageError, messageOf } from '../../base/errors.ts';
import {
  FRESH_STATISTICS,
  findMainDatabase,
  type MysqlClient,
  SYSTEM_SCHEMAS,
  loadMysqlDriver,
  quoteName,
  withMysql,
} from './client.ts';
import { tokenizeMysql } from './sql.ts';
import { type Reader, type ReaderOptions, Unreachable, connect } from '../reader.ts';

/** A server that `mysql()` has not started may have its data under another name. */
const CURRENT_DATABASE = `
  SELECT schema_name AS name FROM information_schema.schemata WHERE schema_name NOT IN ${SYSTEM_SCHEMAS}
  ORDER BY schema_name <> ?, 1 LIMIT 1`;
const OBJECTS = `
  SELECT table_schema AS db, table_name AS name, engine AS engine, NULL AS code,
    update_time IS NULL AND coalesce(auto_increment, 1) <= 1 AS isUntouched
  FROM information_schema.tables WHERE table_schema NOT IN ${SYSTEM_SCHEMAS} AND table_type <> 'VIEW'`;
const VIEWS = `
  SELECT table_schema AS db, table_name AS name, view_definition AS code
  FROM information_schema.views WHERE table_schema NOT IN ${SYSTEM_SCHEMAS}`;
const ROUTINES = `
  SELECT routine_schema AS db, routine_name AS name, routine_definition AS code
  FROM information_schema.routines WHERE routine_schema NOT IN ${SYSTEM_SCHEMAS}`;
const RENAMES = "SHOW GLOBAL STATUS WHERE variable_name IN ('Com_rename_table', 'Com_alter_table')";
/** A lack of disk, memory or connections, a shutdown, conflicts, interruptions and timeouts. */
const UNAVAILABLE = [1021, 1030, 1037, 1040, 1041, 1053, 1114, 1205, 1213, 1317, 1927, 1969, 3024];
/** `SIGNAL` in a function of the database. */
const SIGNALLED = 1644;
const TABLE_REPLACED = 1412;
/** What stands before the name of a table or a routine. A column may have the same name. */
const BEFORE_TABLE = /^(?:from|(?:straight_)?join|table|call|[,.(])$/i;

/** A table has an engine, and a view or a routine has code. */
interface SchemaObject {
  readonly db: string;
  readonly name: string;
  readonly engine?: string | null;
  readonly code: string | null;
  readonly isUntouched?: number;
}

export class MysqlReader implements Reader {
  /** The checksums of the tables that the queries name. */
  readonly digests: string[] = [];
  /** The names in the queries. Views and functions are not resolved. */
  readonly tables: string[] = [];
  readonly #options: ReaderOptions;
  readonly #queries: string[] = [];
  #client: Promise<MysqlClient> | undefined;
  #objects: Promise<SchemaObject[]> | undefined;
  #renameCountsAtStart = '';
  #wasReplaced = false;
  #hasSnapshot = true;

  constructor(options: ReaderOptions) {
    this.#options = options;
  }

  get moments(): number {
    return this.#hasSnapshot ? Math.min(1, this.#queries.length) : this.#queries.length;
  }

  async query(text: string, values: unknown[]): Promise<unknown[]> {
    this.#queries.push(text);
    this.tables.push(...listNames(text));
    const rows = await this.#send(text, values);
    if (this.#options.wantsDigest) await this.#digest(await this.#findTables([text]));
    if (this.#queries.length > 1)
      this.#hasSnapshot = (await this.#findTables(this.#queries)).every(({ engine }) => engine === 'InnoDB');
    return rows;
  }

  async digestAll(): Promise<void> {
    await this.#digest((await this.#listObjects()).filter(isTable));
  }

  async ping(): Promise<void> {
    await this.#send('SELECT 1');
  }

  async hasReplacedTable(): Promise<boolean> {
    if (this.#client === undefined) return false;
    return this.#wasReplaced || JSON.stringify(await this.#send(RENAMES)) !== this.#renameCountsAtStart;
  }

  /** The tables that the queries have read, and that show no sign of ever having had a row. */
  async listEmptyTables(): Promise<string[]> {
    const names: string[] = [];
    for (const table of await this.#findTables(this.#queries))
      if (table.isUntouched === 1 && (await this.#send(`SELECT 1 FROM ${quote(table)} LIMIT 1`)).length === 0)
        names.push(table.name);
    return names.sort();
  }

  async #digest(tables: readonly SchemaObject[]): Promise<void> {
    if (tables.length === 0) return;
    const sums = await this.#send(`CHECKSUM TABLE ${tables.map(quote).join(', ')}`);
    this.digests.push(...sums.map((sum) => JSON.stringify(sum)));
  }

  async #findTables(queries: readonly string[]): Promise<SchemaObject[]> {
    const found = new Set<SchemaObject>();
    const texts = [...queries];
    // The loop also visits the code of the views and routines that it appends.
    for (const text of texts) {
      const names = listNames(text);
      for (const object of await this.#listObjects()) {
        if (found.has(object) || !names.includes(object.name.toLowerCase())) continue;
        found.add(object);
        if (object.code !== null) texts.push(object.code);
      }
    }
    return [...found].filter(isTable);
  }

  #listObjects(): Promise<SchemaObject[]> {
    const list = async (): Promise<SchemaObject[]> =>
      (await Promise.all([OBJECTS, VIEWS, ROUTINES].map((sql) => this.#send<SchemaObject>(sql)))).flat();
    return (this.#objects ??= list());
  }

  async #send<Row>(sql: string, values?: unknown[]): Promise<Row[]> {
    this.#client ??= this.#connect();
    const client = await this.#client;
    try {
      const [result, columns] = await client.query(sql, values);
      if (!Array.isArray(result)) return [];
      // A procedure returns a list of result sets, and then a status.
      const isCall = Array.isArray((columns as unknown[])[0]);
      return (isCall ? result.slice(0, -1).flat() : result) as Row[];
    } catch (error) {
      const { errno = 0, sqlState } = error as { errno?: number; sqlState?: string };
      this.#wasReplaced ||= errno === TABLE_REPLACED;
      if (error instanceof TypeError || errno === SIGNALLED || errno === TABLE_REPLACED) throw error;
      const isInvalidQuery = sqlState !== undefined && !UNAVAILABLE.includes(errno);
      if (isInvalidQuery) throw new UsageError(messageOf(error), { cause: error });
      throw new Unreachable(messageOf(error), { cause: error });
    }
  }

  #connect(): Promise<MysqlClient> {
    // A missing driver is the user's mistake, and does not make the database unreachable.
    loadMysqlDriver();
    return connect<MysqlClient>(
      (address, timeoutMs, work) =>
        withMysql(address, timeoutMs, async (client) => {
          const [databases] = await client.query(CURRENT_DATABASE, [findMainDatabase(address)]);
          for (const { name } of databases as { name: string }[]) await client.query('USE ??', [name]);
          await client.query(FRESH_STATISTICS);
          await client.query('SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY');
          this.#renameCountsAtStart = JSON.stringify((await client.query(RENAMES))[0]);
          await client.query('START TRANSACTION WITH CONSISTENT SNAPSHOT');
          await work(client);
        }),
      this.#options,
    );
  }
}

function listNames(sql: string): string[] {
  const tokens = tokenizeMysql(sql);
  const isName = (at: number): boolean =>
    BEFORE_TABLE.test(tokens[at - 1]?.text) || tokens.at(at + 1)?.text === '(';
  return tokens.flatMap(({ word }, at) => (word !== undefined && isName(at) ? word : []));
}

const isTable = ({ engine }: SchemaObject): boolean => Boolean(engine);
const quote = ({ db, name }: SchemaObject): string => quoteName(db, name);
