/** Where the connections of the user's commands are led. The harness writes this, and the preloaded scripts read it. */
import { type Destination, isAmong } from './destination.ts';
import { type Database, KINDS, MAIN_KINDS, REDIRECTIONS } from './kinds.ts';

/** Carries the routes from the description of the system to the command of the tests, as JSON. */
export const ROUTES_VARIABLE = 'SPLITBRAIN_ROUTES';

export interface Routes {
  /** The port on loopback of each server that splitbrain has started. */
  readonly servers: Readonly<Partial<Record<Database, number>>>;
  /** These and the other ports of the system, such as those of a target's mocks. */
  readonly ownPorts: readonly number[];
  /** The kind of database at each port that the project's variables name. */
  readonly kinds: Readonly<Partial<Record<string, Database>>>;
}

/** Whether splitbrain or the tests have started the server at this address. */
export type IsOwn = (to: Destination) => boolean;

/** The schemes of these databases, as alternatives of a regular expression. */
function listSchemes(kinds: readonly Database[]): string {
  return kinds
    .map((kind) => REDIRECTIONS[kind])
    .flatMap(({ schemes, tlsSchemes = {} }) => [...schemes, ...Object.keys(tlsSchemes)])
    .join('|');
}

/** Each option that names a place or asks for TLS, which the servers do not speak. */
const PLACE_OPTION = /^(?:ssl|tls|channel_binding|requiressl|host|port|socket|unix_socket)/i;

interface DatabaseUrl {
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
  const kind = KINDS.find((candidate) => new RegExp(`^(?:${listSchemes([candidate])})\\b`).test(scheme));
  if (kind === undefined) return undefined;
  const to = { host: host.replace(/^\[(.*)]$/, '$1'), endpoint: port || String(REDIRECTIONS[kind].port) };
  return { kind, scheme, login, to, name, options };
}

/** The same user, database and options, at a port on loopback. */
export function formatUrl(
  { kind, scheme, login, name, options }: Omit<DatabaseUrl, 'to'>,
  port: number,
): string {
  // Go's driver, as in dbmate, requires TLS by default.
  const keep = (option: string): string[] => {
    if (option.startsWith('sslmode=')) return ['sslmode=disable'];
    return PLACE_OPTION.test(option) ? [] : [option];
  };
  const query = options.split('&').flatMap(keep).join('&');
  const plainScheme = REDIRECTIONS[kind].tlsSchemes?.[scheme] ?? scheme;
  return `${plainScheme}://${login && `${login}@`}127.0.0.1:${port}${name && `/${name}`}${query && `?${query}`}`;
}

const MAIN_URL = new RegExp(
  String.raw`\b(?:${listSchemes(MAIN_KINDS)})://(?:[^\s"'\x60/]*@)?[^\s"'\x60\\;|()<>&]+(?:&\w+=[\w%.+-]*)*`,
  'g',
);

/** Leads the URLs of main databases in a text to splitbrain's, unless a shell must expand them first. */
export function redirectUrls(
  text: string,
  { servers, ownPorts }: Routes,
  isOwn: IsOwn = (to) => isAmong(to, ownPorts),
): string {
  return text.replace(MAIN_URL, (found) => {
    const url = parseUrl(found);
    const port = url && servers[url.kind];
    if (url === undefined || port === undefined) return found;
    const isLiteral = /^[\w.:,%-]*$/.test(url.to.host) && /^\d+$/.test(url.to.endpoint);
    return isLiteral && !isOwn(url.to) ? formatUrl(url, port) : found;
  });
}
