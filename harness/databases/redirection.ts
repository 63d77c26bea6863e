/**
 * The contract by which `splitbrain races -- <tests>` recognizes connections to a database, and leads them to its own
 * server (harness/project). It is a part of the protocol and not of database.ts, because it is bundled into a script
 * that each process of the user's tests loads. So it must not import a driver, and must run on Node 18.
 */
import type { Socket } from 'node:net';

export interface Redirection {
  /** The name for people, such as `PostgreSQL`. */
  readonly title: string;
  /** The port that drivers use by default. */
  readonly port: number;
  /** The schemes of its URLs. A URL that splitbrain has to make up gets the first scheme. */
  readonly schemes: readonly string[];
  /** The schemes that ask for TLS, each with the scheme of a plain connection. */
  readonly tlsSchemes?: Readonly<Record<string, string>>;
  /** Matches the files of its Node drivers. A connection that such a file opens is redirected, whatever its address. */
  readonly driverFiles: RegExp;
  /** The first bytes of its connections. They give away a connection whose driver and address are unknown. */
  readonly handshakes: readonly HandshakePattern[];
  /**
   * True for a cache or a queue, which a project uses beside its main database. `DATABASE_URL` and `DB_HOST` never
   * mean such a server.
   */
  readonly isSecondary?: boolean;
  /** True if the server greets first. A silent client at its port is then taken for one of its clients. */
  readonly greetsFirst?: boolean;
  /** True if its driver looks up the host before it connects, which fails for the name of a container. */
  readonly looksUpHost?: boolean;
  /** The variable from which its native clients read the port, such as `PGPORT`. */
  readonly portVariable?: string;
  /** Matches the paths of its Unix sockets. */
  readonly socketPaths?: RegExp;
  readonly serverPrograms?: RegExp;
  /** True if a connection with TLS has no plain bytes at all, so that only the server's process can identify it. */
  readonly hidesBehindTls?: boolean;
  /** Makes the server seem to offer TLS on this new connection. Only for protocols that negotiate TLS. */
  offerTls?(this: void, socket: Socket): void;
  /** Its command-line clients, which get wrappers on PATH. */
  readonly clients?: ClientPrograms;
}

export interface HandshakePattern {
  readonly sender: 'client' | 'server';
  /** Matches the bytes as Latin-1 text. */
  readonly pattern: RegExp;
  /** True for a variant of the protocol that splitbrain's server does not speak, such as TLS from the first byte. */
  readonly isUnsupported?: boolean;
}

export interface ClientPrograms {
  readonly names: readonly string[];
  /** Points a call of the program in `file` at splitbrain's server. Throws if that is impossible. */
  redirect(this: void, file: string, call: Call, choosePort: ChoosePort): Call;
}

/** A call of a wrapped program. A variable that is undefined is not set. */
export interface Call {
  readonly args: readonly string[];
  readonly env: Readonly<NodeJS.ProcessEnv>;
}

/** Gets the port that a client was given, and returns the port on loopback that it must use. */
export type ChoosePort = (given: string | undefined) => number;
