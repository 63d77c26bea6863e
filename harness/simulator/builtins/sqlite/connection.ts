/**
 * What the simulator adds to a connection of either driver: its files, its functions, and its end with the process.
 *
 * The real busy timeout is always 0. Only another connection of the same thread can hold a lock, and it cannot release
 * that during the wait. So the statement fails as it really would, but at once.
 */
import { unescape } from 'node:querystring';
import { attempt } from '../../../base/attempt.ts';
import { type Host, perHost, runOnHost } from '../../guard/host.ts';
import { refuse } from '../replace.ts';
import { type Evaluate, listFunctions, type SqlFunction, toText } from './functions.ts';
import { rewriteSql, type StatementEffects } from './statements.ts';
import { type DatabaseUse, type WorkingCopies, workingCopies } from './working-copies.ts';

const URI = /^file:(?:\/\/(?:localhost)?(?=\/))?([^?#]*)\??([^#]*)/;

let hostCount = 0;
/** The connections of a real process share named in-memory databases, so each host needs its own names. */
const getMemorySuffix = perHost(() => `-of-host-${hostCount++}`);

interface ConnectionOptions {
  readonly hasUris: boolean;
  readonly isReadOnly: boolean;
  readonly busyTimeoutMs: number;
}

interface Location {
  /** The name that SQLite gets. */
  readonly real: string;
  /** Absent for a database without a file. */
  readonly use?: DatabaseUse;
}

interface OpenDatabase {
  readonly evaluate: Evaluate;
  readonly define: (sqlFunction: SqlFunction) => void;
  readonly close: () => void;
}

export class Connection implements StatementEffects {
  readonly #host: Host;
  readonly #options: ConnectionOptions;
  readonly #releases: (() => void)[] = [];
  #busyTimeoutMs: number;

  constructor(host: Host, options: ConnectionOptions) {
    this.#host = host;
    this.#options = options;
    this.#busyTimeoutMs = options.busyTimeoutMs;
  }

  /** Translates the name or URI that the program has given into the one that the real SQLite gets. */
  locate(name: string, { isReadOnly }: { readonly isReadOnly: boolean } = this.#options): Location {
    const uri = URI.exec(name);
    if (uri !== null && !this.#options.hasUris)
      this.refuse(`SQLite for ${name}`, 'URIs are simulated only for node:sqlite');
    const file = uri === null ? name : unescape(uri[1]);
    const query = new URLSearchParams(uri?.[2]);
    if (file === '' || name === ':memory:') return { real: name };
    if (file === ':memory:') query.set('mode', 'memory');
    const toUri = (path: string): string => `file:${encodeURIComponent(path)}?${query.toString()}`;
    if (query.get('mode') === 'memory' || query.get('vfs') === 'memdb')
      return { real: toUri(file + getMemorySuffix(this.#host)) };
    const copies = this.#requireCopies(file);
    const path = copies.resolve(file);
    const real = copies.toReal(path);
    const use = { path, isReadOnly: isReadOnly || query.get('mode') === 'ro' };
    return { real: uri === null ? real : toUri(real), use };
  }

  /** Keeps the file open until `release`, or until the returned function is called. */
  hold({ use }: Location): () => void {
    const release = use === undefined ? () => undefined : this.#requireCopies(use.path).hold(use);
    this.#releases.push(release);
    return release;
  }

  open<Opened extends OpenDatabase>(location: Location, openReal: () => Opened): Opened {
    this.hold(location);
    try {
      const opened = openReal();
      const { evaluate, define, close } = opened;
      // A process can end inside a function that a statement has called, where the connection must not be closed.
      const cleanup = (): void => runOnHost(undefined, () => queueMicrotask(() => attempt(close)));
      if (this.#host.hasEnded) cleanup();
      this.#host.cleanups.add(cleanup);
      this.#releases.push(() => this.#host.cleanups.delete(cleanup));
      for (const sqlFunction of [...listFunctions(this.#host, evaluate), ...this.#listHelpers()])
        define(sqlFunction);
      return opened;
    } catch (error) {
      this.release();
      throw error;
    }
  }

  release(): void {
    for (const release of this.#releases.splice(0)) release();
  }

  rewrite(sql: unknown): unknown {
    return typeof sql === 'string' ? rewriteSql(sql, this) : sql;
  }

  toSimulated(real: unknown): unknown {
    return workingCopies.get(this.#host)?.toSimulated(real) ?? real;
  }

  setBusyTimeout(ms: number): void {
    this.#busyTimeoutMs = ms;
  }

  refuse(call: string, why: string): never {
    refuse(this.#host, call, why);
  }

  refuseExtension(): never {
    this.refuse('loadExtension()', "SQLite's extensions are not simulated");
  }

  #requireCopies(file: string): WorkingCopies {
    const why = "only a node can open a database file, and the target's own code cannot see a node's files";
    return workingCopies.get(this.#host) ?? this.refuse(`SQLite for ${file}`, why);
  }

  /** The functions that rewritten statements call. */
  #listHelpers(): SqlFunction[] {
    const attach = (name: unknown): string => {
      const location = this.locate(name === null ? '' : toText(name));
      this.hold(location);
      return location.real;
    };
    const output = (name: unknown): unknown => {
      if (typeof name !== 'string') return name;
      const { real, use } = this.locate(name, { isReadOnly: false });
      if (use !== undefined) this.#requireCopies(name).provide(use);
      return real;
    };
    return [
      { name: 'splitbrain_attach', run: attach },
      { name: 'splitbrain_output', run: output },
      { name: 'splitbrain_path', run: (real) => this.toSimulated(real) },
      { name: 'splitbrain_timeout', run: () => BigInt(this.#busyTimeoutMs) },
    ];
  }
}
