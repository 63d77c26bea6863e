/**
 * The roles and databases that splitbrain creates because a login asks for them. Such a stand-in is what a Compose file
 * would have provided, so a role has all rights. What the project has created itself stays as it is.
 *
 * A script may test a login, and then create the same role or database. So a stand-in that holds nothing is dropped
 * before such a statement. What the project has dropped is not created again, because a pool that reconnects would
 * take the name before the project does.
 */
import { oneAtATime } from '../base/settle.ts';
import { type MysqlClient, quoteName, withMysql } from '../databases/mysql/client.ts';
import { withPostgres } from '../databases/postgres/client.ts';
import { IS_USERS } from '../databases/postgres/log/sql.ts';
import type { SqlDatabase } from './databases.ts';

export interface Account {
  readonly user: string;
  /** Of the database. A login to MySQL needs none. */
  readonly name: string | undefined;
}

type Sort = 'role' | 'database';

/** Each function returns whether it has changed the server. */
interface Actions {
  /** @param owner a role of the project, for a database */
  create(address: string, name: string, owner?: string): Promise<boolean>;
  dropIfUnused(address: string, name: string): Promise<boolean>;
}

const TIMEOUT_MS = 30_000;
const NAME = String.raw`(?:"([^"]+)"|\x60([^\x60]+)\x60|'([^']+)'|([\w$]+))`;
/** A role is often created inside a block that catches the error of a duplicate. */
const CREATE = new RegExp(
  String.raw`CREATE\s+(ROLE|USER|DATABASE|SCHEMA)\s+(?:IF\s+NOT\s+EXISTS\s+)?${NAME}`,
  'gi',
);
const DROP = new RegExp(String.raw`^\s*DROP\s+(ROLE|USER|DATABASE|SCHEMA)\s+(IF\s+EXISTS\s+)?${NAME}`, 'i');
const SETS_PASSWORD = /\b(?:IDENTIFIED\s+(?:BY|WITH|VIA)|SET\s+PASSWORD\s+FOR)\b/i;

export class StandIns {
  readonly #kind: SqlDatabase;
  readonly #address: string;
  readonly #inTurn = oneAtATime();
  /** The names that need no further look at a login, and the names of the stand-ins among them. */
  readonly #settled = { role: new Set<string>(), database: new Set<string>() };
  readonly #created = { role: new Set<string>(), database: new Set<string>() };

  /** @param earlier of the server from whose data this server may start */
  constructor(kind: SqlDatabase, address: string, earlier?: StandIns) {
    this.#kind = kind;
    this.#address = address;
    if (earlier !== undefined) this.#created = structuredClone(earlier.#created);
  }

  /** Undefined if there is nothing to wait for. */
  provide(accounts: readonly Account[]): Promise<void> | undefined {
    const { role, database } = this.#settled;
    if (accounts.every(({ user, name }) => role.has(user) && (name === undefined || database.has(name))))
      return undefined;
    return this.#inTurn(async () => {
      for (const { user, name } of accounts) {
        await this.#create('role', user);
        // A role that owns a database cannot be dropped.
        if (name !== undefined)
          await this.#create('database', name, this.#created.role.has(user) ? undefined : user);
      }
    });
  }

  /**
   * Call before the server gets the statements. Undefined if there is nothing to wait for.
   *
   * @param sent all of their text, of which `statements` hide the secrets and cut off the end
   */
  prepareFor(sent: string, statements: readonly string[], sender: Account): Promise<void> | undefined {
    const steps: (() => Promise<unknown>)[] = [];
    if (this.#kind === 'mysql' && SETS_PASSWORD.test(sent)) this.#settled.role.clear();
    for (const [, word, ...spellings] of sent.matchAll(CREATE)) {
      const [sort, name] = this.#read(word, spellings);
      const isInUse = name === (sort === 'role' ? sender.user : sender.name);
      if (sort && this.#created[sort].has(name) && !isInUse) steps.push(() => this.#drop(sort, name));
    }
    for (const text of statements) {
      const [, word = '', ifExists, ...spellings] = DROP.exec(text) ?? [];
      const [sort, name] = this.#read(word, spellings);
      if (sort === undefined) continue;
      steps.push(async () => {
        if (!ifExists) await this.#create(sort, name);
        this.#settled[sort].add(name);
        this.#created[sort].delete(name);
      });
    }
    if (steps.length === 0) return undefined;
    return this.#inTurn(async () => {
      for (const step of steps) await step();
    });
  }

  /** PostgreSQL folds a name without quotes, and only MySQL calls a database a schema. */
  #read(word: string, spellings: readonly (string | undefined)[]): [Sort | undefined, string] {
    const isMysql = this.#kind === 'mysql';
    const sorts: Partial<Record<string, Sort>> = { role: 'role', user: 'role', database: 'database' };
    if (isMysql) sorts['schema'] = 'database';
    const bare = spellings.at(-1);
    const name = bare !== undefined && !isMysql ? bare.toLowerCase() : spellings.find(Boolean);
    return [sorts[word.toLowerCase()], name ?? ''];
  }

  /** If this fails, the server itself tells the client what is missing. */
  async #create(sort: Sort, name: string, owner?: string): Promise<void> {
    if (this.#settled[sort].has(name)) return;
    const creating = ACTIONS[this.#kind][sort].create(this.#address, name, owner);
    if (await creating.catch(() => false)) this.#created[sort].add(name);
    this.#settled[sort].add(name);
  }

  async #drop(sort: Sort, name: string): Promise<void> {
    if (!this.#created[sort].delete(name)) return;
    const dropping = ACTIONS[this.#kind][sort].dropIfUnused(this.#address, name);
    if (await dropping.catch(() => false)) this.#settled[sort].delete(name);
  }
}

const quote = (name: string): string => `"${name.replaceAll('"', '""')}"`;

/** Runs the statement unless the query has rows. */
function inPostgres(address: string, query: string, name: string, statement: string): Promise<boolean> {
  return withPostgres(address, TIMEOUT_MS, async (client) => {
    if ((await client.query(query, [name])).rows.length > 0) return false;
    await client.query(statement);
    return true;
  });
}

function inMysql(
  address: string,
  query: string,
  name: string,
  work: (client: MysqlClient) => Promise<unknown>,
): Promise<boolean> {
  return withMysql(address, TIMEOUT_MS, async (client) => {
    const [rows] = await client.query(query, [name]);
    if ((rows as unknown[]).length > 0) return false;
    await work(client);
    return true;
  });
}

const HAS_TABLES = `SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE ${IS_USERS} LIMIT 1`;

const ACTIONS: Record<SqlDatabase, Record<Sort, Actions>> = {
  postgres: {
    role: {
      create: (address, name) =>
        inPostgres(
          address,
          'SELECT FROM pg_roles WHERE rolname = $1',
          name,
          `CREATE USER ${quote(name)} SUPERUSER`,
        ),
      // The server refuses if the role owns anything.
      dropIfUnused: (address, name) =>
        inPostgres(
          address,
          'SELECT FROM pg_stat_activity WHERE usename = $1',
          name,
          `DROP ROLE ${quote(name)}`,
        ),
    },
    database: {
      create: (address, name, owner = 'postgres') =>
        inPostgres(
          address,
          'SELECT FROM pg_database WHERE datname = $1',
          name,
          `CREATE DATABASE ${quote(name)} OWNER ${quote(owner)}`,
        ),
      async dropIfUnused(address, name) {
        const { rows } = await withPostgres(address, TIMEOUT_MS, (client) => client.query(HAS_TABLES), name);
        if (rows.length > 0) return false;
        await withPostgres(address, TIMEOUT_MS, (client) => client.query(`DROP DATABASE ${quote(name)}`));
        return true;
      },
    },
  },
  mysql: {
    role: {
      // The login arrives without its password, so an account of the project loses that.
      create: (address, name) =>
        withMysql(address, TIMEOUT_MS, async (client) => {
          const query = "SELECT host AS host FROM mysql.user WHERE user = ? AND '127.0.0.1' LIKE host";
          const [accounts] = (await client.query(query, [name])) as [{ host: string }[], unknown];
          const isNew = accounts.length === 0;
          if (isNew) {
            await client.query('CREATE USER ?', [name]);
            await client.query('GRANT ALL ON *.* TO ? WITH GRANT OPTION', [name]);
          }
          for (const { host } of accounts)
            await client.query("ALTER USER ?@? IDENTIFIED BY ''", [name, host]);
          return isNew;
        }),
      dropIfUnused: (address, name) =>
        inMysql(address, 'SELECT 1 FROM information_schema.processlist WHERE user = ?', name, (client) =>
          client.query('DROP USER ?', [name]),
        ),
    },
    database: {
      create: (address, name) =>
        inMysql(address, 'SELECT 1 FROM information_schema.schemata WHERE schema_name = ?', name, (client) =>
          client.query(`CREATE DATABASE ${quoteName(name)}`),
        ),
      dropIfUnused: (address, name) =>
        inMysql(address, 'SELECT 1 FROM information_schema.tables WHERE table_schema = ?', name, (client) =>
          client.query(`DROP DATABASE ${quoteName(name)}`),
        ),
    },
  },
};
