/** Tells a connection to a database by its address, or by its first bytes, which come before any command. */
import type { Database } from './databases.ts';
import type { Destination } from './destination.ts';
import { DEFAULT_PORTS, KINDS, type Routes } from './routes.ts';

export interface Handshake {
  readonly kind: Database;
  /** False for TLS from the first byte on, and for MySQL's X protocol. splitbrain's servers speak neither. */
  readonly isSupported: boolean;
}

/** A greeting of TLS names its protocol within this many bytes. */
export const HANDSHAKE_BYTES_MAX = 4096;

const SOCKET_PATHS = { postgres: /\.s\.PGSQL\.\d+$/, mysql: /mysqld?\.sock$/, redis: /redis[\w-]*\.sock$/ };

type Signature = readonly [kind: Database, pattern: RegExp, isSupported: boolean];

/* oxlint-disable no-control-regex -- the patterns match bytes */
const FROM_CLIENT: readonly Signature[] = [
  // A startup message with the name of its first parameter, or a request to encrypt or to cancel.
  ['postgres', /^\0\0..(?:\0\x03..[A-Za-z_]|\x04\xd2\x16[./0])/s, true],
  ['postgres', /^\x16\x03.*\x0apostgresql/s, false],
  ['mysql', /^..\0\x01.{9}\0{19}/s, true],
  ['redis', /^\*\d+\r\n\$/, true],
  // Commands that a script types into `nc`. Memcached's `set` has more words.
  ['redis', /^(?:PING\s+)*(?:FLUSH(?:ALL|DB)|SELECT \d|(?:DEL|UNLINK|EVAL) |SET \S+ \S+\r?\n)/i, true],
];
const FROM_SERVER: readonly Signature[] = [
  ['mysql', /^..\0\0\x0a\d+\.\d/s, true],
  ['mysql', /^\x05\0\0\0\x0b\x08\x05\x1a\0/, false],
];
const TLS = /^\x16\x03/;
/** A request, or a greeting of TLS that offers HTTP. */
const HTTP = /^(?:[A-Z]+ \S+ HTTP\/\d|\x16\x03.*\0\x10\0.\0.(?:\x08http\/1\.1|\x02h2))/s;
/* oxlint-enable no-control-regex */

/** The kind of splitbrain's server at this port. */
export function findServer({ endpoint }: Destination, { servers }: Routes): Database | undefined {
  return KINDS.find((kind) => String(servers[kind]) === endpoint);
}

/** Knows splitbrain's servers, the ports in the project's variables, and the usual ports and sockets. */
export function recognizeAddress(to: Destination, routes: Routes): Database | undefined {
  const { endpoint } = to;
  return (
    findServer(to, routes) ??
    routes.kinds[endpoint] ??
    KINDS.find((kind) => DEFAULT_PORTS[kind] === endpoint || SOCKET_PATHS[kind].test(endpoint))
  );
}

const toText = (bytes: Buffer): string => bytes.toString('latin1', 0, HANDSHAKE_BYTES_MAX);

export function recognizeHandshake(sender: 'client' | 'server', bytes: Buffer): Handshake | undefined {
  const text = toText(bytes);
  const found = (sender === 'client' ? FROM_CLIENT : FROM_SERVER).find(([, pattern]) => pattern.test(text));
  return found && { kind: found[0], isSupported: found[2] };
}

export const isHttp = (bytes: Buffer): boolean => HTTP.test(toText(bytes));
export const isTls = (bytes: Buffer): boolean => TLS.test(toText(bytes));
