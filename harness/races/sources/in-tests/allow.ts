/**
 * The option `--allow`, which lets copies of the tests' requests reach a test service on loopback, such as a mail sink,
 * or change a file or folder. Copies would change a database for good, so the usual addresses of databases are refused.
 * PostgreSQL, MySQL and Redis need no exception: their connections are redirected before they reach the guard.
 */
import { resolve } from 'node:path';
import { UsageError } from '../../../base/errors.ts';
import { type Destination, formatDestination, isLocal } from '../../../project/destination.ts';
import { REDIRECTIONS } from '../../../project/kinds.ts';
import { OTHER_DATABASES } from '../../../project/recognize.ts';

const PORT_MAX = 65_535;
const DATABASES_BY_PORT: Partial<Record<string, string>> = {
  ...OTHER_DATABASES,
  ...Object.fromEntries(Object.values(REDIRECTIONS).map(({ port, title }) => [port, title])),
};
/** Such as `/tmp/.s.PGSQL.5432` or `/run/mysqld/mysqld.sock`. */
const DATABASE_SOCKET = /(?:^|\/)(?:\.s\.PGSQL\.\d+|(?:mysql|mariadb|redis|valkey|mongodb)[\w-]*\.sock)$/;
/** Such as `postgresql://…` or `mongodb+srv://…`. */
const DATABASE_URL = /^(?:postgres|mysql|mariadb|redis|valkey|mongodb|mssql|sqlserver|clickhouse)[\w+]*:\/\//;
/** Each port in a URL, such as both numbers in `mongodb://a:27018,b:27019/shop`. */
const PORT_IN_URL = /(?<=:)\d+(?![^\s/?,;])/g;
/** Captures the host and the port of `localhost:1025` or `[::1]:1025`. */
const HOST_AND_PORT = /^\[?([\w.:-]*?)]?:(\d+)$/;
/** A path that begins with `/`, `./` or `../`, other than the root. */
const EXPLICIT_PATH = /^(?:\.{1,2}\/|\/.)/;
const PATH_PREFIX = /^\.{0,2}\//;

const isUnixSocket = ({ host }: Destination): boolean => host === '';

/** Parses one value of `--allow`. Throws a UsageError unless it is a loopback port or a socket, and not a database. */
export function parseAllowed(address: string): Destination {
  const destination = tryParseAddress(address);
  if (destination === undefined)
    throw new UsageError(
      '--allow: expected a port on loopback, such as localhost:1025, or the path of a socket, file or folder, ' +
        `such as ./uploads, got "${address}"; repeat the option for more services`,
    );
  if (!isLocal(destination))
    throw new UsageError(
      `--allow: ${address} is not on loopback, so it may be a real service; run a test service on localhost, ` +
        'or mock the call',
    );
  // The tests' environment is not known yet. `isAllowed` checks its URLs when a copy connects.
  if (isDatabase(destination, {})) {
    const database = DATABASES_BY_PORT[destination.endpoint] ?? 'a database';
    throw new UsageError(
      `--allow: ${address} is the usual address of ${database}, and copies may ` +
        'reach only the databases that splitbrain starts; remove it',
    );
  }
  return destination;
}

function tryParseAddress(address: string): Destination | undefined {
  if (EXPLICIT_PATH.test(address)) return { host: '', endpoint: address };
  const match = HOST_AND_PORT.exec(address);
  if (match === null) return undefined;
  const [, host, digits] = match;
  const port = Number(digits);
  const isValidPort = port >= 1 && port <= PORT_MAX;
  return host !== '' && isValidPort ? { host, endpoint: String(port) } : undefined;
}

/** Returns the value of `--allow` that lets copies reach this destination, or undefined if none does. */
export function suggestAllowed(destination: Destination, env: NodeJS.ProcessEnv): string | undefined {
  if (!canBeAllowed(destination, env)) return undefined;
  const { host, endpoint } = destination;
  if (isUnixSocket(destination)) return PATH_PREFIX.test(endpoint) ? endpoint : `./${endpoint}`;
  const isIpv6 = host.includes(':');
  return isIpv6 ? `[${host}]:${endpoint}` : formatDestination(destination);
}

/** Hosts are not compared, because `localhost` may resolve to any loopback address. */
export function isAllowed(
  destination: Destination,
  allowed: readonly Destination[],
  env: NodeJS.ProcessEnv,
): boolean {
  const isListed = allowed.some((entry) => toPortOrAbsolutePath(entry) === toPortOrAbsolutePath(destination));
  return isListed && canBeAllowed(destination, env);
}

function toPortOrAbsolutePath(destination: Destination): string {
  return isUnixSocket(destination) ? resolve(destination.endpoint) : destination.endpoint;
}

function canBeAllowed(destination: Destination, env: NodeJS.ProcessEnv): boolean {
  // The name of an abstract socket begins with a NUL character, which no command line can contain.
  const isAbstractSocket = destination.endpoint.startsWith('\0');
  if (!isLocal(destination) || isAbstractSocket) return false;
  return !isDatabase(destination, env);
}

/** Whether the address is usual for a database, or has the port of a database URL in the tests' environment `env`. */
function isDatabase(destination: Destination, env: NodeJS.ProcessEnv): boolean {
  const { endpoint } = destination;
  if (isUnixSocket(destination)) return DATABASE_SOCKET.test(endpoint);
  const urls = Object.values(env).filter((value = '') => DATABASE_URL.test(value));
  const ports = urls.join(' ').match(PORT_IN_URL);
  return endpoint in DATABASES_BY_PORT || ports?.includes(endpoint) === true;
}
