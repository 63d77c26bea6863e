/** Where the connections of the user's commands are led. The harness writes this, and the preloaded scripts read it. */
import type { Database } from './databases.ts';
import { type Destination, isAmong } from './destination.ts';

/** Carries the routes from the description of the system to the command of the tests, as JSON. */
export const ROUTES_VARIABLE = 'SPLITBRAIN_ROUTES';

export interface Routes {
  /** The port on loopback of each server that splitbrain has started. */
  readonly servers: Readonly<Partial<Record<Database, number>>>;
  /** The kind of database at each port that the project's variables name. */
  readonly kinds: Readonly<Partial<Record<string, Database>>>;
}

/** Whether splitbrain or the tests have started the server at this address. */
export type IsOwn = (to: Destination) => boolean;

export const TITLES = { postgres: 'PostgreSQL', mysql: 'MySQL', redis: 'Redis' };
export const DEFAULT_PORTS = { postgres: '5432', mysql: '3306', redis: '6379' };
export const SCHEMES = { postgres: 'postgres(?:ql)?', mysql: 'mysql2?|mariadb', redis: 'rediss?|valkeys?' };
export const KINDS = Object.keys(TITLES) as Database[];

/** Each option that names a place or asks for TLS, which the servers do not speak. */
const PLACE_OPTION = /^(?:ssl|tls|channel_binding|requiressl|host|port|socket|unix_socket)/i;

export interface DatabaseUrl {
  readonly kind: Database;
  readonly scheme: string;
  /** The user and the password, as the URL has them. */
  readonly login: string;
  readonly to: Destination;
  readonly name: string;
  readonly options: string;
}

/** `URL` would refuse a placeholder as the port, several hosts, and many passwords. */
export function parseUrl(text: string): DatabaseUrl | undefined {
  const match = /^([\w+]+):\/\/(?:([^?]*)@)?([^/?]*?)(?::([^/?:\]]*))?(?:\/([^?]*))?(?:\?(.*))?$/.exec(text);
  if (match === null) return undefined;
  const [, scheme, login = '', host, port, name = '', options = ''] = match;
  const kind = KINDS.find((candidate) => new RegExp(`^(?:${SCHEMES[candidate]})\\b`).test(scheme));
  if (kind === undefined) return undefined;
  const to = { host: host.replace(/^\[(.*)]$/, '$1'), endpoint: port || DEFAULT_PORTS[kind] };
  return { kind, scheme, login, to, name, options };
}

/** The same user, database and options, at a port on loopback. */
export function formatUrl({ scheme, login, name, options }: Omit<DatabaseUrl, 'to'>, port: number): string {
  const kept = options.split('&').filter((option) => !PLACE_OPTION.test(option));
  const query = kept.join('&');
  const plainScheme = scheme.replace(/^(redis|valkey)s$/, '$1');
  return `${plainScheme}://${login && `${login}@`}127.0.0.1:${port}${name && `/${name}`}${query && `?${query}`}`;
}

const SQL_URL = new RegExp(
  String.raw`\b(?:${SCHEMES.postgres}|${SCHEMES.mysql})://[^\s"'\x60\\;|()<>&]*(?:&\w+=[\w%.+-]*)*`,
  'g',
);

/** Leads the URLs of SQL servers in a command or a variable to splitbrain's. A shell may still have to expand a host. */
export function redirectUrls(
  text: string,
  { servers }: Routes,
  isOwn: IsOwn = (to) => isAmong(to, Object.values(servers)),
): string {
  return text.replace(SQL_URL, (found) => {
    const url = parseUrl(found);
    const port = url && servers[url.kind];
    if (url === undefined || port === undefined) return found;
    const staysAsItIs = isOwn(url.to) || /[${}]/.test(url.to.host + url.to.endpoint);
    return staysAsItIs ? found : formatUrl(url, port);
  });
}
