/**
 * `--allow`: the test services on loopback that copies may reach, such as a mail sink. It only opens the guard against
 * copies. Connections to PostgreSQL, MySQL and Redis are redirected before that guard, whatever their address. Other
 * databases are known only by their addresses, so those cannot be allowed.
 */
import { resolve } from 'node:path';
import { UsageError } from '../../../base/errors.ts';
import { type Destination, formatDestination, isLocal } from '../../../project/destination.ts';

const PORT_MAX = 65_535;
const DATABASE_PORTS: Partial<Record<string, string>> = {
  1433: 'SQL Server',
  1521: 'Oracle',
  2379: 'etcd',
  3306: 'MySQL',
  5432: 'PostgreSQL',
  5984: 'CouchDB',
  6379: 'Redis',
  6432: 'PgBouncer',
  7687: 'Neo4j',
  8123: 'ClickHouse',
  9042: 'Cassandra',
  9200: 'Elasticsearch',
  26257: 'CockroachDB',
  27017: 'MongoDB',
  33060: 'MySQL',
};
const DATABASE_SOCKET = /(?:^|\/)(?:\.s\.PGSQL\.\d+|(?:mysql|mariadb|redis|valkey|mongodb)[\w-]*\.sock)$/;
const DATABASE_URL = /^(?:postgres|mysql|mariadb|redis|valkey|mongodb|mssql|sqlserver|clickhouse)[\w+]*:\/\//;

/** Throws a UsageError unless the address is a port on loopback or the path of a socket, and not that of a database. */
export function parseAllowed(address: string): Destination {
  const [, host = '', port = ''] = /^\[?([\w.:-]*?)]?:(\d+)$/.exec(address) ?? [];
  const isPath = /^\.{0,2}\/./.test(address);
  if (!isPath && (host === '' || Number(port) < 1 || Number(port) > PORT_MAX))
    throw new UsageError(
      '--allow: expected a port on loopback, such as localhost:1025, or the path of a socket, such as ./mail.sock, ' +
        `got "${address}"; repeat the option for more services`,
    );
  const to = isPath ? { host: '', endpoint: address } : { host, endpoint: String(Number(port)) };
  if (!isLocal(to))
    throw new UsageError(
      `--allow: ${address} is not on loopback, so it may be a real service; run a test service on localhost, ` +
        'or mock the call',
    );
  if (isDatabase(to, {}))
    throw new UsageError(
      `--allow: ${address} is the usual address of ${DATABASE_PORTS[to.endpoint] ?? 'a database'}, and copies may ` +
        'reach only the databases that splitbrain starts; remove it',
    );
  return to;
}

/** The value of `--allow` that lets copies reach this destination, or undefined if none does. */
export function suggestAllowed(to: Destination, env: NodeJS.ProcessEnv): string | undefined {
  const isAbstractSocket = to.endpoint.startsWith('\0');
  if (!isLocal(to) || isAbstractSocket || isDatabase(to, env)) return undefined;
  if (to.host === '') return /^\.{0,2}\//.test(to.endpoint) ? to.endpoint : `./${to.endpoint}`;
  return to.host.includes(':') ? `[${to.host}]:${to.endpoint}` : formatDestination(to);
}

/** A port is allowed under each name of loopback, because `localhost` may resolve to any of them. */
export function isAllowed(to: Destination, allowed: readonly Destination[], env: NodeJS.ProcessEnv): boolean {
  const locate = ({ host, endpoint }: Destination): string => (host === '' ? resolve(endpoint) : endpoint);
  return allowed.some((other) => locate(other) === locate(to)) && suggestAllowed(to, env) !== undefined;
}

function isDatabase({ host, endpoint }: Destination, env: NodeJS.ProcessEnv): boolean {
  if (host === '') return DATABASE_SOCKET.test(endpoint);
  const urls = Object.values(env).filter((value = '') => DATABASE_URL.test(value));
  const ports = urls.join(' ').match(/(?<=:)\d+(?![^\s/?,;])/g);
  return endpoint in DATABASE_PORTS || ports?.includes(endpoint) === true;
}
