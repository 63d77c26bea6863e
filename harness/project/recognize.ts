/** Tells a connection to a database by its address, or by its first bytes, which come before any command. */
import type { Destination } from './destination.ts';
import { type Database, KINDS, REDIRECTIONS } from './kinds.ts';
import type { Routes } from './routes.ts';

export interface Handshake {
  readonly kind: Database;
  /** False for a variant of the protocol that splitbrain's server does not speak, such as TLS from the first byte. */
  readonly isSupported: boolean;
}

/** The databases that splitbrain cannot redirect, by their usual ports. */
export const OTHER_DATABASES: Readonly<Partial<Record<string, string>>> = {
  1433: 'SQL Server',
  1521: 'Oracle',
  2379: 'etcd',
  5984: 'CouchDB',
  6432: 'PgBouncer',
  7687: 'Neo4j',
  8123: 'ClickHouse',
  9042: 'Cassandra',
  9200: 'Elasticsearch',
  26257: 'CockroachDB',
  27017: 'MongoDB',
  33060: 'MySQL',
};

/** A greeting of TLS names its protocol within this many bytes. */
export const HANDSHAKE_BYTES_MAX = 4096;

/* oxlint-disable no-control-regex -- the patterns match bytes */
const TLS = /^\x16\x03/;
/** A request, or a greeting of TLS that offers HTTP. */
const HTTP = /^(?:[A-Z]+ \S+ HTTP\/\d|\x16\x03.*\0\x10\0.\0.(?:\x08http\/1\.1|\x02h2))/s;
/* oxlint-enable no-control-regex */

export function findServer({ endpoint }: Destination, { servers }: Routes): Database | undefined {
  return KINDS.find((kind) => String(servers[kind]) === endpoint);
}

/** Knows splitbrain's servers, the ports in the project's variables, and the usual ports and sockets. */
export function recognizeAddress(to: Destination, routes: Routes): Database | undefined {
  const { endpoint } = to;
  return (
    findServer(to, routes) ??
    routes.kinds[endpoint] ??
    KINDS.find((kind) => {
      const { port, socketPaths } = REDIRECTIONS[kind];
      return String(port) === endpoint || socketPaths?.test(endpoint);
    })
  );
}

const toText = (bytes: Buffer): string => bytes.toString('latin1', 0, HANDSHAKE_BYTES_MAX);

export function recognizeHandshake(sender: 'client' | 'server', bytes: Buffer): Handshake | undefined {
  const text = toText(bytes);
  for (const kind of KINDS) {
    const found = REDIRECTIONS[kind].handshakes.find(
      (known) => known.sender === sender && known.pattern.test(text),
    );
    if (found !== undefined) return { kind, isSupported: found.isUnsupported !== true };
  }
  return undefined;
}

export const isHttp = (bytes: Buffer): boolean => HTTP.test(toText(bytes));
export const isTls = (bytes: Buffer): boolean => TLS.test(toText(bytes));
