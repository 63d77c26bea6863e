/**
 * The harness's own connections to MySQL and MariaDB. Few projects need the driver, so it is not a dependency: it
 * comes from the user's project, and only `setup`, invariants, the catalog and the log of changes use it.
 */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { type Socket, connect } from 'node:net';
import { UsageError } from '../../base/errors.ts';
import { within } from '../../base/settle.ts';
import { hostAndPort } from '../../cluster/access.ts';
import { CREDENTIALS } from '../credentials.ts';
import { resolveDriver } from '../driver-roots.ts';
import { PROTOCOL_VERSION } from './packets.ts';

const DRIVER = 'mysql2/promise';
/** The database that `mysql()` creates, and that its `url` names. */
export const MYSQL_DATABASE = 'app';
/** The database of the log of changes, and the beginning of the names of its triggers. */
export const LOG_NAME = '_splitbrain';
export const SYSTEM_SCHEMAS = `('mysql', 'sys', 'information_schema', 'performance_schema', '${LOG_NAME}')`;
/** MySQL would otherwise report the state of a table as it was up to a day ago. MariaDB skips this comment. */
export const FRESH_STATISTICS = 'SET autocommit = 1 /*!80003 , information_schema_stats_expiry = 0 */';

/** The part of the driver that splitbrain uses. Importing its types would make every user's compiler require it. */
export interface MysqlClient {
  query(sql: string, values?: unknown[]): Promise<[result: unknown, columns: unknown]>;
  end(): Promise<void>;
  on(event: 'error', listener: () => void): unknown;
}

interface Driver {
  createConnection(options: object): Promise<MysqlClient>;
}

let driver: Driver | undefined;

/** Throws a UsageError that says how to install the driver. */
export function loadMysqlDriver(): Driver {
  if (driver !== undefined) return driver;
  const file = resolveDriver(DRIVER);
  if (file === undefined)
    throw new UsageError(
      'splitbrain needs the package mysql2 to query MySQL; run `npm install --save-dev mysql2`',
    );
  return (driver = createRequire(import.meta.url)(file) as Driver);
}

/** Runs the work on a new connection as root, without a current database, and closes that whatever happens. */
export function withMysql<T>(
  address: string,
  timeoutMs: number,
  work: (client: MysqlClient) => Promise<T>,
): Promise<T> {
  loadMysqlDriver();
  return withSocket(address, timeoutMs, async (stream) => {
    const client = await logIn(stream, address);
    // The server logs a warning for each connection that ends without this.
    return work(client).finally(() => void client.end().catch(() => undefined));
  });
}

/** The database that the application's `url` names. */
export function findMainDatabase(address: string): string {
  return CREDENTIALS.get(address)?.database ?? MYSQL_DATABASE;
}

export function dial(address: string): Socket {
  return connect({ ...hostAndPort(address), noDelay: true }).on('error', () => undefined);
}

/** @param options further options for the driver */
export async function logIn(stream: Socket, address: string, options?: object): Promise<MysqlClient> {
  const { user = 'root', password, rootPassword } = CREDENTIALS.get(address) ?? {};
  const login = rootPassword === undefined ? { user, password } : { user: 'root', password: rootPassword };
  const defaults = { stream, ...login, supportBigNumbers: true, connectTimeout: 0 };
  const client = await loadMysqlDriver().createConnection({ ...defaults, ...options });
  client.on('error', () => undefined);
  return client;
}

/** A name, or a name inside others: `quoteName('app', 'order')`. */
export function quoteName(...parts: string[]): string {
  return parts.map((part) => `\`${part.replaceAll('`', '``')}\``).join('.');
}

/** The server greets a client only when it has recovered its data. */
export function isGreeting(address: string, timeoutMs: number): Promise<boolean> {
  return withSocket(address, timeoutMs, async (socket) => {
    const [bytes] = (await Promise.race([once(socket, 'data'), once(socket, 'end')])) as [Buffer?];
    return bytes?.[4] === PROTOCOL_VERSION;
  });
}

async function withSocket<T>(
  address: string,
  timeoutMs: number,
  work: (socket: Socket) => Promise<T>,
): Promise<T> {
  const socket = dial(address);
  try {
    return await within(timeoutMs, work(socket));
  } finally {
    socket.destroy();
  }
}
