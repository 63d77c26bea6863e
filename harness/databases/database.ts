/**
 * The contract of a kind of database, as the harness sees it. Each folder here has a `database.ts` that implements it,
 * a `protocol.ts` for the statement proxy, and a `service.ts` with the function that users call to start it. Drivers
 * and logs are loaded on first use, because every process that loads a target also loads this.
 */
import type { Catalog, DatabaseAddress } from '../cluster/application.ts';
import type { DataDirectory, Snapshot } from '../platform/process/data-directory.ts';
import type { ServerProgram } from '../external/system.ts';
import type { LogOptions, ServiceLog, SqlLog } from './change.ts';
import type { Credentials } from './credentials.ts';
import type { ProjectSupport } from './project-support.ts';
import type { Readers } from './reader.ts';

export interface DatabaseKind {
  /** @param address `host:port` */
  toUrl(address: string, login?: Credentials): string;
  /** Only if some drivers demand another form. */
  toStandardUrl?(address: string, login?: Credentials): string;
  /** A simulation loads the driver before it begins, because its time would pass during an import. */
  loadDriver?(): Promise<unknown>;
  /** Asks which commands or functions write. The statement proxy cannot see that in their replies. */
  readCatalog?(address: string, timeoutMs: number): Promise<Catalog>;
  /** If a server that the user has set up loses writes in a kill, returns the end of a sentence that says so. */
  explainVolatility?(address: string, timeoutMs: number): Promise<string | undefined>;
  createReaders?(): Readers;
  /** For `races`, and for the restores between the runs of a shrinking. */
  openLog?(service: DatabaseAddress, options?: LogOptions): Promise<ServiceLog | SqlLog>;
  /** For `races -- <tests>` and `init`, together with `redirection` of the protocol. */
  readonly project?: ProjectSupport;
  readonly simulation?: ServerKind;
}

/** What differs between the servers that the simulator runs (simulated/servers). */
export interface ServerKind {
  readonly stopSignal: 'SIGINT' | 'SIGTERM';
  install(program: ServerProgram, site: ServerSite): Installation;
  /** Replaces the parts of the server's output that differ between runs. It gets one connection's bytes of one turn. */
  readonly rewriteOutput?: (bytes: Buffer) => Buffer;
}

export interface ServerSite {
  /** Where the data directory is to be. */
  readonly directory: string;
  /** The path under which the programs see the data directory. It is the same in every run. */
  readonly dataPath: string;
  /** Returns a cache key, which changes whenever `run` may give other results. */
  describe(): unknown;
  /** Runs a program with a fixed clock, process id and randomness. Returns its error, if it fails. */
  run(executable: string, args: readonly string[], data: DataDirectory): string | undefined;
}

export interface Installation {
  readonly args: readonly string[];
  readonly data: DataDirectory;
  /** The data with which each run begins. */
  readonly template: Snapshot;
}
