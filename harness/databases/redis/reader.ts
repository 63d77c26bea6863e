/**
 * How an invariant reads Redis during one look.
 *
 * Redis has no snapshots. So the reader sends all commands of the previous look in one `MULTI`, and serves the
 * invariant from those replies. Only a command that is new in this look is sent alone, and shows another moment.
 */
import { inspect } from 'node:util';
import type { Redis } from 'ioredis';
import { UsageError, messageOf } from '../../base/errors.ts';
import { type Reader, type ReaderOptions, type Readers, Unreachable, connect } from '../reader.ts';
import { withRedis } from './client.ts';
import { frameCommand } from './commands.ts';

const REDIS_UNAVAILABLE = /^(?:LOADING|BUSY|MASTERDOWN|TRYAGAIN|CLUSTERDOWN|MISCONF|OOM) /;

type RedisCommand = readonly [name: string, ...words: (string | number)[]];
type Prefetched = Map<string, [error: Error | null, reply: unknown][]>;

interface NextLook {
  /** The commands that the invariant is likely to send again. */
  commands?: readonly RedisCommand[];
}

type Options = ReaderOptions & { readonly nextLook: NextLook };

export function createRedisReaders(): Readers {
  let nextLook: NextLook = {};
  return { create: (options) => new RedisReader({ ...options, nextLook }), forget: () => (nextLook = {}) };
}

class RedisReader implements Reader {
  /** The full text of each reply. */
  readonly digests: string[] = [];
  readonly #options: Options;
  readonly #commands: RedisCommand[] = [];
  #client: Promise<Redis> | undefined;
  #prefetched: Promise<Prefetched> | undefined;
  #hasUsedPrefetched = false;
  #sentAlone = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  get moments(): number {
    // An invariant that sends `MULTI` itself is trusted to read atomically.
    return this.#hasSent('MULTI') ? 1 : this.#sentAlone + Number(this.#hasUsedPrefetched);
  }

  /** Its keys, as saved statements have them. Undefined if a script or a pattern may stand for any. */
  get tables(): string[] | undefined {
    if (['EVAL', 'KEYS', 'SCAN'].some((name) => this.#hasSent(name))) return undefined;
    return this.#commands.flatMap(([name, ...words]) =>
      frameCommand({ name: name.toUpperCase(), words: words.map(String), count: words.length })
        .text.split(' ')
        .slice(1),
    );
  }

  async command(command: RedisCommand): Promise<unknown> {
    this.#commands.push(command);
    this.#prefetched ??= this.#prefetch();
    const prefetched = (await this.#prefetched).get(JSON.stringify(command))?.shift();
    if (prefetched === undefined) this.#sentAlone++;
    else this.#hasUsedPrefetched = true;
    if (prefetched?.[0]) throw classifyRedisError(prefetched[0]);
    const reply =
      prefetched === undefined ? await this.#use((client) => client.call(...command)) : prefetched[1];
    this.digests.push(inspect(reply, { depth: null, maxArrayLength: null, maxStringLength: null }));
    return reply;
  }

  async digestAll(): Promise<void> {
    const info = String(await this.#use((client) => client.call('INFO', 'keyspace', 'persistence')));
    this.digests.push(...(info.match(/^(?:db\d+:keys=\d+|rdb_changes_since_last_save:[1-9]\d*)/gm) ?? []));
  }

  async ping(): Promise<void> {
    await this.#use((client) => client.ping());
  }

  remember(): void {
    const dependsOnConnection = ['MULTI', 'WATCH', 'SELECT'].some((name) => this.#hasSent(name));
    this.#options.nextLook.commands = dependsOnConnection ? [] : this.#commands;
  }

  #hasSent(wanted: string): boolean {
    return this.#commands.some(([name]) => name.toUpperCase() === wanted);
  }

  async #prefetch(): Promise<Prefetched> {
    const { commands = [] } = this.#options.nextLook;
    const prefetched: Prefetched = new Map();
    if (commands.length < 2) return prefetched;
    const calls = commands.map((command) => ['call', ...command]);
    // Redis refuses the whole transaction for one command that it does not know. They are then sent alone.
    const replies = await this.#use((client) => client.multi(calls).exec()).catch(() => null);
    for (const [at, reply] of (replies ?? []).entries())
      prefetched.getOrInsert(JSON.stringify(commands[at]), []).push(reply);
    return prefetched;
  }

  async #use<T>(work: (client: Redis) => Promise<T>): Promise<T> {
    this.#client ??= connect<Redis>(withRedis, this.#options);
    return work(await this.#client).catch((error: unknown) => {
      throw classifyRedisError(error);
    });
  }
}

function classifyRedisError(error: unknown): Error {
  const message = messageOf(error);
  const isInvalidCommand = (error as Error).name === 'ReplyError' && !REDIS_UNAVAILABLE.test(message);
  return new (isInvalidCommand ? UsageError : Unreachable)(message, { cause: error });
}
