/**
 * The databases as an invariant's function gets them, and a record of what it does with them. The function's result
 * alone cannot tell whether it has waited for its reads, or has swallowed their errors.
 */
import { hash } from 'node:crypto';
import { inspect } from 'node:util';
import { UsageError } from '../../base/errors.ts';
import type { Json } from '../../base/json.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import type { InvariantReads } from '../../history/external/background.ts';
import { type UsedService, describeService } from '../../external/app/place.ts';
import type { ReceivedRequest } from '../../databases/http/received.ts';
import { type Reader, Unreachable } from '../../databases/reader.ts';

/** Lets an invariant's function read one database. Faults between instances and databases do not affect it. */
export interface Database extends UsedService {
  /** PostgreSQL and MySQL: runs a read-only query and returns its rows. All queries of one check see one snapshot. */
  readonly query: <Row = Record<string, Json>>(sql: string, values?: readonly unknown[]) => Promise<Row[]>;
  /**
   * Redis: sends a command and returns its reply. Redis has no snapshots, so splitbrain ignores a violation if the data
   * changed between the commands of one check.
   */
  readonly command: <Reply = Json>(name: string, ...words: readonly (string | number)[]) => Promise<Reply>;
  /** `httpMock`: returns the requests that the mock has received so far, the oldest first. */
  readonly received: <Body = Record<string, Json>>() => Promise<ReceivedRequest<Body>[]>;
}

/** These reads only change a setting of the connection, so the invariant need not wait for their results. */
const CHANGES_SETTING = { query: /^\s*SET\s/i, command: /^SELECT$/i };

/** The promise of a read. `await` calls `then` on a subclass of Promise, which shows whether anything has waited. */
class TrackedPromise<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  isAwaited = false;

  override then<A = T, B = never>(
    onResult?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isAwaited = true;
    return super.then(onResult, onError);
  }
}

export class Reads {
  readonly databases: Record<string, Database> = {};
  readonly readers: Reader[] = [];
  /** The error of the first read that a database did not serve. */
  #failure: Unreachable | undefined;
  #hasEnded = false;
  readonly #reads: { readonly result: TrackedPromise<unknown>; isPending: boolean; reply?: unknown }[] = [];
  readonly #services: (Pick<DatabaseAddress, 'name' | 'wire'> & { reader: Reader | undefined })[] = [];

  /** @param onAddressRead called when the function reads a field such as `url`, with which it can use its own driver */
  add({ name, wire, address }: DatabaseAddress, reader: Reader | undefined, onAddressRead: () => void): void {
    this.#services.push({ name, wire, reader });
    if (reader !== undefined) this.readers.push(reader);
    const refuse = (method: string, needed: string): never => {
      throw new UsageError(`${name}.${method}() works only with ${needed}(); use ${name}.url with a driver`);
    };
    const database: Database = {
      ...describeService([address], wire),
      query: (sql, values) =>
        this.#track(
          reader?.query?.(sql, [...(values ?? [])]) ?? refuse('query', 'postgres() or mysql'),
          CHANGES_SETTING.query.test(sql),
        ),
      command: (command, ...words) =>
        this.#track(
          reader?.command?.([command, ...words]) ?? refuse('command', 'redis'),
          CHANGES_SETTING.command.test(command),
        ),
      received: () => this.#track(reader?.list?.() ?? refuse('received', 'httpMock')),
    };
    this.databases[name] = new Proxy(database, {
      get(_, field: keyof Database) {
        if (typeof database[field] !== 'function') onAddressRead();
        return database[field];
      },
    });
  }

  /** Call when the function has ended. Throws the error of an unserved read, which the function may have caught. */
  end(): void {
    this.#hasEnded = true;
    if (this.#failure !== undefined) throw this.#failure;
  }

  get hasUnawaitedRead(): boolean {
    return this.#reads.some(({ result, isPending }) => isPending || !result.isAwaited);
  }

  /** Whether the function has got all its replies, and has still not ended. */
  get isStuck(): boolean {
    const isServed = this.#reads.length > 0 && this.#failure === undefined;
    return !this.#hasEnded && isServed && !this.#reads.some(({ isPending }) => isPending);
  }

  hashReplies(): string {
    const replies = this.#reads.map(({ reply }) => reply);
    return hash('sha1', inspect(replies, { depth: null, maxArrayLength: null, maxStringLength: null }));
  }

  /** Hashes the data that was read. The number of `successes` replaces the data of a service that cannot be read. */
  async digest(successes: number): Promise<string> {
    // A function without a recorded read has used a driver of its own, and may have read anything.
    const hasSeenNoRead = this.readers.every(({ digests }) => digests.length === 0);
    if (hasSeenNoRead) for (const reader of this.readers) await reader.digestAll();
    const digests = this.readers.flatMap((reader) => reader.digests.toSorted());
    const mayMissData = hasSeenNoRead && this.#services.some(({ reader }) => reader === undefined);
    return hash('sha1', [...digests, mayMissData ? successes : ''].join());
  }

  /** A function with a driver of its own may have read any table of any service. */
  listTables(hasDriver: boolean): InvariantReads {
    const used = this.#services.filter(({ reader }) => hasDriver || (reader?.moments ?? 0) > 0);
    return Object.fromEntries(
      used.map(({ name, wire, reader }) => [name, { wire, tables: hasDriver ? undefined : reader?.tables }]),
    );
  }

  saveForNextLook(): void {
    for (const reader of this.readers) reader.remember?.();
  }

  async hasReplacedTable(): Promise<boolean> {
    const replaced = await Promise.all(this.readers.flatMap((reader) => reader.hasReplacedTable?.() ?? []));
    return replaced.includes(true);
  }

  async listEmptyTables(): Promise<string[]> {
    return (await Promise.all(this.readers.flatMap((reader) => reader.listEmptyTables?.() ?? []))).flat();
  }

  #track<T>(reading: Promise<unknown>, changesSetting = false): Promise<T> {
    const result = new TrackedPromise<T>((resolve, reject) => {
      reading.then(
        (reply) => {
          Object.assign(read, { isPending: false, reply });
          resolve(reply as T);
        },
        (error: unknown) => {
          read.isPending = false;
          if (error instanceof Unreachable) this.#failure ??= error;
          reject(error);
        },
      );
    });
    const read = { result, isPending: true };
    // Without a handler, a failed read that nothing waits for would be an unhandled rejection.
    void Promise.prototype.then.call(result, undefined, () => undefined);
    if (!changesSetting) this.#reads.push(read);
    return result;
  }
}
