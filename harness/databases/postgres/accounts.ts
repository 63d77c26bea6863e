/** PostgreSQL's roles and databases, for logins that a project's tests make up. The server trusts every client. */
import type { Account } from '../project-support.ts';
import { ACCOUNT_TIMEOUT_MS, type AccountDialect } from '../sql/stand-ins.ts';
import type { LoginFilter } from '../login-filter.ts';
import { withPostgres } from './client.ts';
import { IS_APPLICATION_SCHEMA } from './log/sql.ts';
import { findStartupParameter } from './messages.ts';

const NOTHING = Buffer.alloc(0);
const PROTOCOL_VERSION = 3;
/** A startup message begins with its length and the protocol's version, which have four bytes each. */
const STARTUP = { versionOffset: 4, headerBytes: 8 };
const HAS_TABLES = `SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE ${IS_APPLICATION_SCHEMA} LIMIT 1`;

const quote = (name: string): string => `"${name.replaceAll('"', '""')}"`;

export const POSTGRES_ACCOUNTS: AccountDialect = {
  readLogins,
  foldsNames: true,
  databaseKeywords: ['database'],
  role: {
    create: (address, name) =>
      runUnlessFound(
        address,
        'SELECT FROM pg_roles WHERE rolname = $1',
        name,
        `CREATE USER ${quote(name)} SUPERUSER`,
      ),
    // The server refuses if the role owns anything.
    dropIfUnused: (address, name) =>
      runUnlessFound(
        address,
        'SELECT FROM pg_stat_activity WHERE usename = $1',
        name,
        `DROP ROLE ${quote(name)}`,
      ),
  },
  database: {
    create: (address, name, owner = 'postgres') =>
      runUnlessFound(
        address,
        'SELECT FROM pg_database WHERE datname = $1',
        name,
        `CREATE DATABASE ${quote(name)} OWNER ${quote(owner)}`,
      ),
    async dropIfUnused(address, name) {
      const { rows } = await withPostgres(
        address,
        ACCOUNT_TIMEOUT_MS,
        (client) => client.query(HAS_TABLES),
        name,
      );
      if (rows.length > 0) return false;
      await withPostgres(address, ACCOUNT_TIMEOUT_MS, (client) =>
        client.query(`DROP DATABASE ${quote(name)}`),
      );
      return true;
    },
  },
};

function runUnlessFound(address: string, query: string, name: string, statement: string): Promise<boolean> {
  return withPostgres(address, ACCOUNT_TIMEOUT_MS, async (client) => {
    if ((await client.query(query, [name])).rows.length > 0) return false;
    await client.query(statement);
    return true;
  });
}

/** A request for encryption may come before the startup message. */
function readLogins(onLogin: (account: Account) => void): LoginFilter['rewrite'] {
  let hasLoggedIn = false;
  let unread: Buffer = NOTHING;
  return (way, bytes) => {
    if (way === 'back' || hasLoggedIn) return bytes;
    const message = Buffer.concat([unread, bytes]);
    const isWhole = message.length >= STARTUP.headerBytes && message.length >= message.readInt32BE(0);
    unread = isWhole ? NOTHING : message;
    if (!isWhole || message.readInt16BE(STARTUP.versionOffset) !== PROTOCOL_VERSION) return bytes;
    hasLoggedIn = true;
    const body = message.subarray(STARTUP.versionOffset);
    const user = findStartupParameter(body, 'user') ?? '';
    onLogin({ user, name: findStartupParameter(body, 'database') || user });
    return bytes;
  };
}
