/**
 * Lets a client log in to splitbrain's servers as any user, with any password, and to any database. The proxy holds the
 * login until its role and its database exist (stand-ins.ts). PostgreSQL trusts every client. For MySQL and Redis, the
 * login is rewritten.
 */
import { CAPABILITY, Fields } from '../databases/mysql/packets.ts';
import type { LoginFilter } from '../statements/connection.ts';
import type { Role } from '../system.ts';
import type { Database, SqlDatabase } from './databases.ts';
import { type Account, StandIns } from './stand-ins.ts';

/** Changes the bytes of one connection. */
type Rewrite = LoginFilter['rewrite'];
type OnLogin = (account: Account) => void;

const NOTHING = Buffer.alloc(0);
const POSTGRES_VERSION = 3;
/** Where the user's name begins in MySQL's login. A request for TLS ends here. */
const USER_OFFSET = 32;
const HEADER_BYTES = 4;
const HEAD = { ok: 0x00, changePlugin: 0xfe };
const CACHING_PLUGIN = 'caching_sha2_password';
const PASSWORD_IS_CACHED = Buffer.of(1, 3);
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
    rewrite: kind === 'mysql' ? rewriteMysql(onLogin) : readPostgres(onLogin),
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

/**
 * Empties the password, also in the response to a change of the plugin. Every plugin then accepts the login at once.
 * A request for TLS (pretend-tls.ts) is dropped, so the client's numbers of packets are ahead of the server's.
 */
function rewriteMysql(onLogin: OnLogin): Rewrite {
  let unread: Buffer = NOTHING;
  let stage: 'greeted' | 'named' | 'done' = 'greeted';
  let dropped = 0;
  let hasPassword = false;
  let isCaching = false;
  function rewritePacket(body: Buffer, sequence: number): Buffer {
    hasPassword = body.length > 1;
    if (stage === 'named') return toPacket(NOTHING, sequence - dropped);
    if (body.length <= USER_OFFSET) {
      dropped++;
      return NOTHING;
    }
    stage = 'named';
    const capabilities = body.readUInt32LE();
    const fields = new Fields(body, USER_OFFSET);
    const user = fields.name() ?? '';
    hasPassword = fields.string().length > 1;
    const rest = fields.bytes();
    isCaching = rest.includes(CACHING_PLUGIN);
    onLogin({ user, name: capabilities & CAPABILITY.database ? new Fields(rest, 0).name() : undefined });
    const login = Buffer.concat([body.subarray(0, USER_OFFSET), Buffer.from(`${user}\0\0`), rest]);
    login.writeUInt16LE(body.readUInt16LE() & ~CAPABILITY.tls);
    return toPacket(login, sequence - dropped);
  }
  function rewriteResponse(packet: Buffer): Buffer {
    const sequence = packet[3] + dropped;
    const body = packet.subarray(HEADER_BYTES);
    if (body[0] === HEAD.changePlugin) isCaching = body.includes(CACHING_PLUGIN);
    if (body[0] === HEAD.ok) stage = 'done';
    // A client of this plugin expects a verdict on its password before the OK.
    const awaitsVerdict = stage === 'done' && isCaching && hasPassword;
    if (!awaitsVerdict) return toPacket(body, sequence);
    return Buffer.concat([toPacket(PASSWORD_IS_CACHED, sequence), toPacket(body, sequence + 1)]);
  }
  return (way, bytes) => {
    if (stage === 'done') return bytes;
    if (way === 'back') return stage === 'greeted' ? bytes : rewriteResponse(bytes);
    unread = Buffer.concat([unread, bytes]);
    const packets: Buffer[] = [];
    while (unread.length >= HEADER_BYTES && unread.length >= HEADER_BYTES + unread.readUIntLE(0, 3)) {
      const end = HEADER_BYTES + unread.readUIntLE(0, 3);
      packets.push(rewritePacket(unread.subarray(HEADER_BYTES, end), unread[3]));
      unread = unread.subarray(end);
    }
    return Buffer.concat(packets);
  };
}

function toPacket(body: Buffer, sequence: number): Buffer {
  const header = Buffer.from([0, 0, 0, sequence]);
  header.writeUIntLE(body.length, 0, 3);
  return Buffer.concat([header, body]);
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
