/**
 * How an invariant reads PostgreSQL during one look.
 *
 * All queries share a read-only snapshot. But `TRUNCATE`, and a table that is rewritten or renamed, ignore snapshots:
 * an older one sees such a table as empty. The next look then locks the tables first, which takes no snapshot.
 */
import type pg from 'pg';
import { UsageError, messageOf } from '../../base/errors.ts';
import { oneAtATime } from '../../base/settle.ts';
import { tokenizeSql } from '../../base/sql.ts';
import { type Open, type Reader, type ReaderOptions, type Readers, Unreachable, connect } from '../reader.ts';
import { PostgresSessions } from './client.ts';

const USER_TABLES = 'SELECT schemaname, relname FROM pg_stat_user_tables ORDER BY 1, 2';
/** The tables that this transaction has read, and whether they still have the file and name of its snapshot. */
const LOCKED_TABLES = `
  SELECT relation::regclass::text AS name, relkind IN ('r', 'p') AS "isLockable",
    relfilenode IS DISTINCT FROM coalesce(pg_relation_filenode(relation), 0)
      OR to_regclass(relnamespace::regnamespace || '.' || quote_ident(relname)) IS DISTINCT FROM relation
      AS "isReplaced"
  FROM pg_locks LEFT JOIN pg_class ON pg_class.oid = relation
  WHERE pid = pg_backend_pid() AND relation >= 16384 AND coalesce(relkind, 'r') IN ('r', 'p', 'm')`;
/** A table that has ever had a row has a page. The counter covers one that VACUUM or TRUNCATE has cut back. */
const EMPTY_TABLES = `
  SELECT coalesce(pg_partition_root(relid), relid::regclass)::text AS name FROM pg_stat_user_tables
  WHERE relid IN (SELECT relation FROM pg_locks WHERE pid = pg_backend_pid())
  GROUP BY 1 HAVING sum(pg_relation_size(relid) + n_tup_ins) = 0 ORDER BY 1`;
/** The classes of PostgreSQL's errors for lost connections, conflicts, a lack of resources, and shutdowns. */
const POSTGRES_UNAVAILABLE = /^(?:08|40|53|55P03|57|58|XX)/;
/** `RAISE EXCEPTION` and `ASSERT` in a function of the database. */
const POSTGRES_RAISED = /^P000[14]$/;
const ABORTED_TRANSACTION = '25P02';

interface NextLook {
  /** The tables to lock before the snapshot is taken. */
  tables?: readonly string[];
}

type Options = ReaderOptions & { readonly nextLook: NextLook; readonly sessions: PostgresSessions };

export function createPostgresReaders(): Readers {
  const sessions = new PostgresSessions();
  let nextLook: NextLook = {};
  return {
    create: (options) => new PostgresReader({ ...options, nextLook, sessions }),
    forget: () => (nextLook = {}),
    close: () => sessions.close(),
  };
}

class PostgresReader implements Reader {
  /** The checksums of the tables in the plans of the queries. */
  readonly digests: string[] = [];
  /** What the queries have read, also through views and functions. `hasReplacedTable` finds them. */
  tables: readonly string[] | undefined;
  readonly #options: Options;
  /** The driver warns if it gets a query while another one runs. */
  readonly #inTurn = oneAtATime();
  #client: Promise<pg.Client> | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  get moments(): number {
    return this.#client === undefined ? 0 : 1;
  }

  async query(text: string, values: unknown[]): Promise<unknown[]> {
    // The extended protocol refuses a text with several statements, of which all but one would go unchecked.
    const query = { text, values, queryMode: 'extended' };
    const { rows, command } = await this.#send<unknown[]>(query);
    if (this.#options.wantsDigest && command === 'SELECT') {
      const { rows: plan } = await this.#send({ text: `EXPLAIN (FORMAT JSON, VERBOSE) ${text}`, values });
      const tables = new Map(listTables(plan).map((table) => [table.join(), table]));
      for (const [schema, table] of tables.values()) await this.#digestTable(schema, table);
    }
    return rows;
  }

  async digestAll(): Promise<void> {
    const rows = await this.#inspect<Record<'schemaname' | 'relname', string>>({ text: USER_TABLES });
    for (const { schemaname, relname } of rows) await this.#digestTable(schemaname, relname);
  }

  async ping(): Promise<void> {
    await this.#inspect({ text: 'SELECT 1' });
  }

  async hasReplacedTable(): Promise<boolean> {
    if (this.#client === undefined) return false;
    // The name makes it a prepared statement. Planning it would cost more than most invariants do.
    const query = { name: 'locked_tables', text: LOCKED_TABLES };
    const tables = await this.#inspect<{ name: string; isLockable: boolean; isReplaced: boolean }>(query);
    if (tables.length > 0) this.tables = tables.flatMap(({ name }) => tokenizeSql(name).at(-1)?.word ?? []);
    if (!tables.some(({ isReplaced }) => isReplaced)) return false;
    this.#options.nextLook.tables = tables.flatMap(({ name, isLockable }) => (isLockable ? name : []));
    return true;
  }

  async listEmptyTables(): Promise<string[]> {
    if (this.#client === undefined) return [];
    return (await this.#inspect<{ name: string }>({ text: EMPTY_TABLES })).map(({ name }) => name);
  }

  /** Runs a query of the reader itself. Returns no rows if an error of the invariant has aborted the transaction. */
  async #inspect<Row extends pg.QueryResultRow>(query: pg.QueryConfig): Promise<Row[]> {
    try {
      return (await this.#send<Row>(query)).rows;
    } catch (error) {
      if (Reflect.get(Object((error as Error).cause), 'code') === ABORTED_TRANSACTION) return [];
      throw error;
    }
  }

  async #digestTable(schema: string, table: string): Promise<void> {
    const name = [schema, table].map((part) => `"${part.replaceAll('"', '""')}"`).join('.');
    const { rows } = await this.#send({
      text: `SELECT count(*), sum(hashtext(each_row::text)) FROM ${name} each_row`,
    });
    this.digests.push(`${name} ${JSON.stringify(rows)}`);
  }

  async #send<Row extends pg.QueryResultRow>(query: pg.QueryConfig): Promise<pg.QueryResult<Row>> {
    this.#client ??= this.#connect();
    const client = await this.#client;
    return this.#inTurn(() => client.query<Row>(query)).catch((error: unknown) => {
      const { severity, code = '' } = error as Partial<pg.DatabaseError>;
      if (error instanceof TypeError || POSTGRES_RAISED.test(code)) throw error;
      const isInvalidQuery = severity !== undefined && !POSTGRES_UNAVAILABLE.test(code);
      if (isInvalidQuery) throw new UsageError(messageOf(error), { cause: error });
      throw new Unreachable(messageOf(error), { cause: error });
    });
  }

  #connect(): Promise<pg.Client> {
    const { sessions, nextLook } = this.#options;
    const { tables = [] } = nextLook;
    // A later look must not lock them, because a table may be dropped.
    nextLook.tables = [];
    const lock = tables.length === 0 ? '' : `; LOCK TABLE ${tables.join(', ')} IN ACCESS SHARE MODE`;
    const open: Open<pg.Client> = (address, timeoutMs, work) =>
      sessions.use(address, timeoutMs, async (client) => {
        await client.query(`BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY${lock}`);
        await work(client);
        await client.query('ROLLBACK');
      });
    return connect(open, this.#options);
  }
}

/** The tables anywhere in a query plan. Views are resolved there. */
function listTables(plan: unknown): [schema: string, table: string][] {
  if (typeof plan !== 'object' || plan === null) return [];
  const { Schema: schema, 'Relation Name': table } = plan as Partial<Record<string, string>>;
  const inner = Object.values(plan).flatMap(listTables);
  return schema === undefined || table === undefined ? inner : [[schema, table], ...inner];
}
