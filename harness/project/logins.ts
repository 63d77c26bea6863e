/**
 * Lets a client log in to splitbrain's servers as any user, with any password, and to any database. The proxy holds the
 * login until its role and its database exist (stand-ins.ts). PostgreSQL trusts every client. For MySQL and Redis, the
 * login is rewritten.
 */
import { MysqlLogins } from '../databases/mysql/logins.ts';
import type { LoginFilter } from '../databases/statements/connection.ts';
import type { Role } from '../external/system.ts';
import type { Database, SqlDatabase } from './databases.ts';
import { type Account, StandIns } from './stand-ins.ts';

/** Changes the bytes of one connection. */
type Rewrite = LoginFilter['rewrite'];
type OnLogin = (account: Account) => void;

const NOTHING = Buffer.alloc(0);
const POSTGRES_VERSION = 3;
/** AUTH, or the option of HELLO, with a password and perhaps a user. */
const REDIS_LOGIN = /(?:\*[23]|(HELLO\r\n\$1\r\n\d))\r\n\$4\r\nAUTH\r\n(?:\$\d+\r\n.*\r\n){1,2}/i;

/** @param main exists from the first login on, as the user and the database of a Compose file do */
export function acceptAnyLogin(kind: Database, main?: Account): NonNullable<Role['filterLogins']> {
  if (kind === 'redis') return () => () => ({ rewrite: rewriteRedis(), prepare: () => undefined });
  // The migration runs on the first server, and the later servers begin with its data.
  let first: StandIns | undefined;
  return ({ host, port }) => {
    const standIns = new StandIns(kind, `${host}:${port}`, first);
    first ??= standIns;
    return () => createSqlFilter(kind, standIns, main);
  };
}

function createSqlFilter(kind: SqlDatabase, standIns: StandIns, main: Account | undefined): LoginFilter {
  let account: Account | undefined;
  let isNew = false;
  const onLogin: OnLogin = (found) => {
    account = found;
    isNew = true;
  };
  return {
    rewrite: kind === 'mysql' ? new MysqlLogins(onLogin).rewrite : readPostgres(onLogin),
    prepare(bytes, statements) {
      if (account === undefined) return undefined;
      if (!isNew) return standIns.prepareFor(bytes.toString(), statements, account);
      isNew = false;
      return standIns.provide([main ?? account, account]);
    },
  };
}

/** A request for encryption may come before the startup message, which has names and values in turn. */
function readPostgres(onLogin: OnLogin): Rewrite {
  let unread: Buffer | undefined = NOTHING;
  return (way, bytes) => {
    if (way === 'back' || unread === undefined) return bytes;
    const message = Buffer.concat([unread, bytes]);
    const isWhole = message.length >= 8 && message.length >= message.readInt32BE(0);
    unread = isWhole ? NOTHING : message;
    if (!isWhole || message.readInt16BE(4) !== POSTGRES_VERSION) return bytes;
    unread = undefined;
    const strings = message.toString('utf8', 8).split('\0');
    const find = (name: string): string | undefined =>
      strings.find((_, at) => at % 2 === 1 && strings[at - 1] === name);
    const user = find('user') ?? '';
    onLogin({ user, name: find('database') || user });
    return bytes;
  };
}

/** The user `default` has no password, and so accepts any. Drivers log in with their first bytes. */
function rewriteRedis(): Rewrite {
  let isFirst = true;
  return (way, bytes) => {
    if (way === 'back' || !isFirst) return bytes;
    isFirst = false;
    const toDefault = (_: string, head = '*3'): string =>
      `${head}\r\n$4\r\nAUTH\r\n$7\r\ndefault\r\n$3\r\nany\r\n`;
    const text = bytes.toString('latin1').replace(REDIS_LOGIN, toDefault);
    return Buffer.from(text, 'latin1');
  };
}
