/**
 * The roles and databases that splitbrain creates because a login asks for them. Such a stand-in is what a Compose file
 * would have provided, so a role has all rights. What the project has created itself stays as it is.
 *
 * A script may test a login, and then create the same role or database. So a stand-in that holds nothing is dropped
 * before such a statement. What the project has dropped is not created again, because a pool that reconnects would
 * take the name before the project does.
 */
import { oneAtATime } from '../../base/settle.ts';
import type { Address } from '../../node/config.ts';
import type { Account } from '../project-support.ts';
import type { LoginFilter } from '../login-filter.ts';

/** What differs between SQL servers in their logins, roles and databases. */
export interface AccountDialect extends Readonly<Record<ObjectKind, Actions>> {
  /** Returns a function that gets the bytes of one connection, reports each login, and may rewrite the login. */
  readLogins(onLogin: (account: Account) => void): LoginFilter['rewrite'];
  /** Whether a name without quotes means its lower case. */
  readonly foldsNames: boolean;
  /** The keywords after CREATE and DROP that mean a database, in lower case. */
  readonly databaseKeywords: readonly string[];
  /** Matches a statement after which a role may demand a password, so that its next login must prepare it again. */
  readonly setsPassword?: RegExp;
}

type ObjectKind = 'role' | 'database';

/** Each function returns whether it has changed the server. */
interface Actions {
  /** @param owner a role of the project, for a database */
  create(address: string, name: string, owner?: string): Promise<boolean>;
  dropIfUnused(address: string, name: string): Promise<boolean>;
}

export const ACCOUNT_TIMEOUT_MS = 30_000;
const NAME = String.raw`(?:"([^"]+)"|\x60([^\x60]+)\x60|'([^']+)'|([\w$]+))`;
/** A role is often created inside a block that catches the error of a duplicate. */
const CREATE = new RegExp(
  String.raw`CREATE\s+(ROLE|USER|DATABASE|SCHEMA)\s+(?:IF\s+NOT\s+EXISTS\s+)?${NAME}`,
  'gi',
);
const DROP = new RegExp(String.raw`^\s*DROP\s+(ROLE|USER|DATABASE|SCHEMA)\s+(IF\s+EXISTS\s+)?${NAME}`, 'i');

/** Implements `acceptAnyLogin` (../project-support.ts). The proxy holds a login until its role and database exist. */
export function acceptWithStandIns(
  dialect: AccountDialect,
  main?: Account,
): (server: Address) => () => LoginFilter {
  // The migration runs on the first server, and the later servers begin with its data.
  let first: StandIns | undefined;
  return ({ host, port }) => {
    const standIns = new StandIns(dialect, `${host}:${port}`, first);
    first ??= standIns;
    return () => createFilter(dialect, standIns, main);
  };
}

function createFilter(dialect: AccountDialect, standIns: StandIns, main: Account | undefined): LoginFilter {
  let account: Account | undefined;
  let isNew = false;
  const onLogin = (found: Account): void => {
    account = found;
    isNew = true;
  };
  return {
    rewrite: dialect.readLogins(onLogin),
    prepare(bytes, statements) {
      if (account === undefined) return undefined;
      if (!isNew) return standIns.prepareFor(bytes.toString(), statements, account);
      isNew = false;
      return standIns.provide([main ?? account, account]);
    },
  };
}

class StandIns {
  readonly #dialect: AccountDialect;
  readonly #address: string;
  readonly #inTurn = oneAtATime();
  /** The names that exist, or that the project has dropped. A login with these needs no query. */
  readonly #checked = { role: new Set<string>(), database: new Set<string>() };
  /** The names of the stand-ins. */
  readonly #created = { role: new Set<string>(), database: new Set<string>() };

  /** @param earlier the stand-ins of the server whose data this server may start with */
  constructor(dialect: AccountDialect, address: string, earlier?: StandIns) {
    this.#dialect = dialect;
    this.#address = address;
    if (earlier !== undefined) this.#created = structuredClone(earlier.#created);
  }

  /** Undefined if there is nothing to wait for. */
  provide(accounts: readonly Account[]): Promise<void> | undefined {
    const { role, database } = this.#checked;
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
   * @param sent the full text. The texts in `statements` are shortened, and have their secrets hidden.
   */
  prepareFor(sent: string, statements: readonly string[], sender: Account): Promise<void> | undefined {
    const steps: (() => Promise<unknown>)[] = [];
    if (this.#dialect.setsPassword?.test(sent)) this.#checked.role.clear();
    for (const [, word, ...spellings] of sent.matchAll(CREATE)) {
      const [kind, name] = this.#read(word, spellings);
      const isInUse = name === (kind === 'role' ? sender.user : sender.name);
      if (kind && this.#created[kind].has(name) && !isInUse) steps.push(() => this.#drop(kind, name));
    }
    for (const text of statements) {
      const [, word = '', ifExists, ...spellings] = DROP.exec(text) ?? [];
      const [kind, name] = this.#read(word, spellings);
      if (kind === undefined) continue;
      steps.push(async () => {
        // The project expects the object to exist, so its DROP must not fail.
        if (!ifExists) await this.#create(kind, name);
        this.#checked[kind].add(name);
        this.#created[kind].delete(name);
      });
    }
    if (steps.length === 0) return undefined;
    return this.#inTurn(async () => {
      for (const step of steps) await step();
    });
  }

  /** Reads what `CREATE` or `DROP` has matched. The last of the spellings is a name without quotes. */
  #read(word: string, spellings: readonly (string | undefined)[]): [ObjectKind | undefined, string] {
    const { foldsNames, databaseKeywords } = this.#dialect;
    const bare = spellings.at(-1);
    const name = (bare !== undefined && foldsNames ? bare.toLowerCase() : spellings.find(Boolean)) ?? '';
    const keyword = word.toLowerCase();
    if (keyword === 'role' || keyword === 'user') return ['role', name];
    return [databaseKeywords.includes(keyword) ? 'database' : undefined, name];
  }

  /** If this fails, the server itself tells the client what is missing. */
  async #create(kind: ObjectKind, name: string, owner?: string): Promise<void> {
    if (this.#checked[kind].has(name)) return;
    const creating = this.#dialect[kind].create(this.#address, name, owner);
    if (await creating.catch(() => false)) this.#created[kind].add(name);
    this.#checked[kind].add(name);
  }

  async #drop(kind: ObjectKind, name: string): Promise<void> {
    if (!this.#created[kind].delete(name)) return;
    const dropping = this.#dialect[kind].dropIfUnused(this.#address, name);
    if (await dropping.catch(() => false)) this.#checked[kind].delete(name);
  }
}
