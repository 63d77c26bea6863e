/**
 * Invariants on an application's own data, and one look at one of them. All queries of a look share a read-only
 * snapshot in PostgreSQL, so an invariant over several tables never sees half of a transaction.
 *
 * An invariant proves nothing about data that never changes. So a look can also take a digest of what the invariant
 * reads: the tables in the plans of its queries, and the replies to its commands.
 */
import { hash } from 'node:crypto';
import { inspect } from 'node:util';
import type { Redis } from 'ioredis';
import type pg from 'pg';
import { UsageError, messageOf } from '../../base/errors.ts';
import type { Json } from '../../base/json.ts';
import { describeThrown, describeValue, isProgrammingError } from '../../base/mistake.ts';
import { within } from '../../base/settle.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import type { Operation } from '../../history/operation.ts';
import { type UsedService, describeService } from './app.ts';
import { type PostgresSessions, withRedis } from './queries.ts';

/** A database, as an invariant gets it. Its addresses lead past the faults between instances and databases. */
export interface Database extends UsedService {
  /** PostgreSQL: runs a read-only query and returns its rows. All queries of one check see the same snapshot. */
  readonly query: <Row = Record<string, Json>>(sql: string, values?: readonly unknown[]) => Promise<Row[]>;
  /** Redis: sends a command and returns its reply. */
  readonly command: <Reply = Json>(name: string, ...words: readonly (string | number)[]) => Promise<Reply>;
}

type Check =
  | string
  | ((databases: Readonly<Record<string, Database>>, succeeded: readonly Operation[]) => unknown);

/**
 * A condition on the data. An SQL query must return no rows. A function gets the databases by name, and the operations
 * that had succeeded before it was called. It returns a boolean, or a list of violations, or uses `node:assert`.
 * Inside `{ eventually }`, the condition only has to become true at the end of the run.
 */
export type DataInvariant = Check | { readonly eventually: Check };

export interface Look {
  /** Empty if the invariant holds. */
  readonly violations: readonly Json[];
  /** Empty unless it was asked for. */
  readonly digest: string;
}

export interface LookOptions {
  readonly databases: readonly DatabaseAddress[];
  readonly succeeded: readonly Operation[];
  readonly sessions: PostgresSessions;
  readonly wantsDigest: boolean;
  readonly timeoutMs: number;
}

const USER_TABLES = 'SELECT schemaname, relname FROM pg_stat_user_tables ORDER BY 1, 2';
/** The classes of PostgreSQL's errors that no fault causes: wrong data, a write, wrong syntax or names. */
const WRONG_QUERY = /^(?:0A|21|22|25006|42)/;

/** Rejects with a UsageError if the invariant is wrong, and with another error if the database is unavailable. */
export async function lookAt(check: Check, options: LookOptions): Promise<Look> {
  const { databases, succeeded, wantsDigest, timeoutMs } = options;
  const first = databases.find(({ wire }) => wire === 'postgres')?.name;
  if (typeof check === 'string' && first === undefined)
    throw new UsageError('an SQL query needs a postgres() in the system; write a function instead');
  const done = Promise.withResolvers<undefined>();
  const readers = databases.map((database) => new Reader(database, options, done.promise));
  const byName = Object.fromEntries(readers.map(({ name, database }) => [name, database]));
  const look = async (): Promise<Look> => {
    const violations = await findViolations(() =>
      typeof check === 'string' ? byName[first ?? ''].query(check) : check(byName, succeeded),
    );
    // A function with a driver of its own may have read anything.
    const isUnseen = readers.every(({ digests }) => digests.length === 0);
    if (wantsDigest && isUnseen) for (const reader of readers) await reader.digestAll(succeeded.length);
    const digests = readers.flatMap((reader) => reader.digests.toSorted());
    return { violations, digest: wantsDigest ? hash('sha1', digests.join()) : '' };
  };
  return within(timeoutMs, look()).finally(() => done.resolve(undefined));
}

async function findViolations(run: () => unknown): Promise<readonly Json[]> {
  let result: unknown;
  try {
    result = await run();
  } catch (error) {
    if (error instanceof Error && error.name === 'AssertionError') return [error.message];
    throw isProgrammingError(error) ? new UsageError(describeThrown(error), { cause: error }) : error;
  }
  if (result === undefined || result === true) return [];
  if (result === false) return [false];
  if (!Array.isArray(result))
    throw new UsageError(`expected a boolean or a list, got ${describeValue(result)}`);
  return JSON.parse(
    JSON.stringify(result, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value)),
  ) as Json[];
}

/** Reads one database during one look. It connects on first use, and lets go when the look is `done`. */
class Reader {
  readonly name: string;
  readonly database: Database;
  readonly digests: string[] = [];
  readonly #address: DatabaseAddress;
  readonly #options: LookOptions;
  readonly #done: Promise<unknown>;
  #client: Promise<unknown> | undefined;

  constructor(address: DatabaseAddress, options: LookOptions, done: Promise<unknown>) {
    this.name = address.name;
    this.#address = address;
    this.#options = options;
    this.#done = done;
    this.database = {
      ...describeService([address.address], address.wire),
      query: (sql, values) => this.#query(sql, [...(values ?? [])]) as never,
      command: (name, ...words) => this.#command(name, words) as never,
    };
  }

  /** @param successes stands in for the data of a service that the harness cannot read */
  async digestAll(successes: number): Promise<void> {
    const { wire } = this.#address;
    if (wire === 'postgres') {
      const client = await this.#connectToPostgres();
      const { rows } = await client.query<[string, string]>({ text: USER_TABLES, rowMode: 'array' });
      for (const [schema, table] of rows) await this.#digestTable(client, schema, table);
    } else if (wire === 'bytes') this.digests.push(String(successes));
    else {
      const info = String(await (await this.#connectToRedis()).call('INFO', 'keyspace', 'persistence'));
      this.digests.push(...(info.match(/^(?:db\d+:keys=\d+|rdb_changes_since_last_save:[1-9]\d*)/gm) ?? []));
    }
  }

  async #query(text: string, values: unknown[]): Promise<unknown[]> {
    const client = await this.#connectToPostgres();
    // The extended protocol refuses a text with several statements, of which all but one would go unchecked.
    const query = { text, values, queryMode: 'extended' };
    const { rows } = await client.query(query).catch((error: unknown) => {
      const isWrong = WRONG_QUERY.test(String((error as { code?: string }).code));
      throw isWrong ? new UsageError(messageOf(error), { cause: error }) : error;
    });
    if (this.#options.wantsDigest) {
      const { rows: plan } = await client.query(`EXPLAIN (FORMAT JSON, VERBOSE) ${text}`, values);
      const tables = new Map(listTables(plan).map((table) => [table.join(), table]));
      for (const [schema, table] of tables.values()) await this.#digestTable(client, schema, table);
    }
    return rows as unknown[];
  }

  async #digestTable(client: pg.Client, schema: string, table: string): Promise<void> {
    const name = [schema, table].map((part) => client.escapeIdentifier(part)).join('.');
    const { rows } = await client.query(
      `SELECT count(*), sum(hashtext(each_row::text)) FROM ${name} each_row`,
    );
    this.digests.push(`${name} ${JSON.stringify(rows)}`);
  }

  async #command(name: string, words: readonly (string | number)[]): Promise<unknown> {
    const client = await this.#connectToRedis();
    const reply = await client.call(name, ...words).catch((error: unknown) => {
      throw /^(?:ERR|WRONGTYPE) /.test(messageOf(error))
        ? new UsageError(messageOf(error), { cause: error })
        : error;
    });
    this.digests.push(inspect(reply, { depth: null, maxArrayLength: null, maxStringLength: null }));
    return reply;
  }

  #connectToRedis(): Promise<Redis> {
    return this.#connect<Redis>('redis', 'command', withRedis);
  }

  #connectToPostgres(): Promise<pg.Client> {
    return this.#connect<pg.Client>('postgres', 'query', (address, timeoutMs, work) =>
      this.#options.sessions.use(address, timeoutMs, async (client) => {
        await client.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
        await work(client);
        await client.query('ROLLBACK');
      }),
    );
  }

  #connect<Client>(
    wire: DatabaseAddress['wire'],
    method: string,
    open: (
      address: string,
      timeoutMs: number,
      work: (client: Client) => Promise<unknown>,
    ) => Promise<unknown>,
  ): Promise<Client> {
    if (this.#address.wire !== wire)
      throw new UsageError(
        `${this.name}.${method}() works only with ${wire}(); use ${this.name}.url with a driver`,
      );
    this.#client ??= new Promise((resolve, reject) => {
      open(this.#address.address, this.#options.timeoutMs, (client) => {
        resolve(client);
        return this.#done;
      }).catch(reject);
    });
    return this.#client as Promise<Client>;
  }
}

/** The tables anywhere in a query plan. Views are resolved there. */
function listTables(plan: unknown): [schema: string, table: string][] {
  if (typeof plan !== 'object' || plan === null) return [];
  const { Schema: schema, 'Relation Name': table } = plan as Partial<Record<string, string>>;
  const inner = Object.values(plan).flatMap(listTables);
  return schema === undefined || table === undefined ? inner : [[schema, table], ...inner];
}
