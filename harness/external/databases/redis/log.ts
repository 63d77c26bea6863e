/**
 * The log of a Redis server. It copies all keys once, and then reads only those that `CLIENT TRACKING` reports. Unlike
 * keyspace events, that needs no setting which the application could see or overwrite.
 */
import type { Redis } from 'ioredis';
import { getOrInsert } from '../../../base/collections.ts';
import { HarnessError, messageOf } from '../../../base/errors.ts';
import { equal } from '../../../base/json.ts';
import { oneAtATime } from '../../../base/settle.ts';
import { hostAndPort } from '../../../cluster/access.ts';
import type { DatabaseAddress } from '../../../cluster/application.ts';
import type { Change, ServiceLog } from '../change.ts';
import { type StoredKey, readKeys, toBytes, toRow, toText } from './keys.ts';
import { toKeyPattern } from '../route.ts';

const TIMEOUT_MS = 60_000;
/** An undo also renews the untouched keys that expire this soon, so that none does in the middle of a trial. */
const RENEW_WITHIN_MS = 10_000;
/** Tracking names no keys for these commands, so their counters are watched. The first may change any key. */
const FLUSHES = /^cmdstat_(?:flushdb|flushall|swapdb):calls=\d+/gm;
const GROUP_COMMANDS = /^cmdstat_x(?:readgroup|ack|claim|autoclaim|setid|group[^:]*):calls=\d+/gm;

type Place = Pick<StoredKey, 'database' | 'name'>;

interface Entry extends Place {
  readonly before: StoredKey | undefined;
  readonly after: StoredKey | undefined;
}

const identify = ({ database, name }: Place): string => `${database} ${name}`;

/** Redis reports that a key has expired only some time later. */
const isAlive = (key: StoredKey | undefined, time: number): key is StoredKey =>
  key !== undefined && key.expiresAt > time;

/** The key with as much time to live as it had then. */
const renew = (key: StoredKey | undefined, then: number, now: number): StoredKey | undefined =>
  isAlive(key, then) ? { ...key, expiresAt: key.expiresAt + now - then } : undefined;

export async function openRedisLog({ name, address }: DatabaseAddress): Promise<ServiceLog> {
  const { Redis: Client } = await import('ioredis');
  const settings = {
    lazyConnect: true,
    retryStrategy: null,
    disconnectTimeout: 0,
    commandTimeout: TIMEOUT_MS,
  };
  // In version 3 of the protocol, the driver drops the reports of tracking.
  const create = (): Redis =>
    new Client({ ...hostAndPort(address), ...settings, protocol: 2 }).on('error', () => undefined);
  const log = new RedisLog(name, create(), create());
  try {
    await log.open();
  } catch (error) {
    await log.close();
    throw error;
  }
  return log;
}

class RedisLog implements ServiceLog {
  readonly #service: string;
  readonly #client: Redis;
  readonly #listener: Redis;
  readonly #inTurn = oneAtATime();
  /** The copy, by `identify`, and two parts of it. */
  readonly #keys = new Map<string, StoredKey>();
  readonly #expiring = new Set<StoredKey>();
  readonly #streams = new Set<StoredKey>();
  readonly #databases = new Set<number>();
  /** The names of the keys that may differ from the copy. */
  readonly #reported = new Set<string>();
  readonly #entries: Entry[] = [];
  readonly #positions: { readonly entries: number; readonly time: number }[] = [];
  #counters: { readonly flushes?: string; readonly groups?: string } = {};

  constructor(service: string, client: Redis, listener: Redis) {
    this.#service = service;
    this.#client = client;
    this.#listener = listener;
  }

  open(): Promise<void> {
    return this.#attempt('log changes', async () => {
      await Promise.all([this.#client.connect(), this.#listener.connect()]);
      const id = await this.#listener.client('ID');
      this.#listener.on('messageBuffer', (_channel, names: unknown) => {
        for (const name of (names ?? []) as Buffer[]) this.#reported.add(name.toString('latin1'));
      });
      await this.#listener.subscribe('__redis__:invalidate');
      await this.#client.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id, 'BCAST', 'NOLOOP');
      await this.#catchUp();
      this.#entries.length = 0;
    });
  }

  mark(): Promise<number> {
    return this.#attempt('log changes', async () => {
      const time = performance.now();
      await this.#catchUp();
      return this.#positions.push({ entries: this.#entries.length, time }) - 1;
    });
  }

  read(since: number): Promise<Change[]> {
    return this.#attempt('read changes', async () => {
      await this.#catchUp();
      const { time } = this.#positions[since];
      return [...this.#sumEntries(since).values()].flatMap(({ database, name, ...entry }) => {
        const [before, after] = [entry.before, entry.after].map((key) =>
          isAlive(key, time) ? toRow(key) : null,
        );
        const table = `${database === 0 ? '' : `db${database}.`}${toKeyPattern(toText(toBytes(name)))}`;
        return equal(before, after) ? [] : { service: this.#service, table, key: ['key'], before, after };
      });
    });
  }

  undo(to: number): Promise<void> {
    return this.#attempt('undo changes', async () => {
      await this.#catchUp();
      const { entries, time } = this.#positions[to];
      const now = performance.now();
      const targets = this.#sumEntries(to);
      for (const key of this.#expiring)
        if (key.expiresAt < now + RENEW_WITHIN_MS)
          getOrInsert(targets, identify(key), () => ({ ...key, before: key, after: key }));
      const renewed = [...targets.values()].map(({ database, name, before }): Entry => ({
        database,
        name,
        before,
        after: renew(before, time, now),
      }));
      await this.#write(renewed, now);
      this.#positions.length = to + 1;
      this.#entries.length = entries;
      for (const entry of renewed) {
        this.#store(entry, entry.after);
        // The next undo must count from the time at which the key was to expire at first.
        if (entry.before !== undefined && entry.before.expiresAt < Infinity)
          this.#entries.push({ ...entry, after: entry.before });
      }
    });
  }

  prepareRedo(since: number): Promise<() => Promise<void>> {
    return this.#attempt('read changes', async () => {
      await this.#catchUp();
      const time = performance.now();
      const entries = [...this.#sumEntries(since).values()];
      return () =>
        this.#attempt('redo changes', async () => {
          const now = performance.now();
          const renewed = entries.map((entry) => ({ ...entry, after: renew(entry.after, time, now) }));
          await this.#write(renewed, now);
          for (const entry of renewed) {
            this.#store(entry, entry.after);
            this.#entries.push(entry);
          }
        });
    });
  }

  close(): Promise<void> {
    this.#client.disconnect();
    this.#listener.disconnect();
    return Promise.resolve();
  }

  #attempt<T>(purpose: string, work: () => Promise<T>): Promise<T> {
    return this.#inTurn(work).catch((error: unknown) => {
      throw new HarnessError(`${this.#service}: could not ${purpose}: ${messageOf(error)}`, { cause: error });
    });
  }

  async #catchUp(): Promise<void> {
    // Redis queues the report of a write before it sends the writer its reply. So the report precedes this pong.
    const [stats] = await Promise.all([this.#client.info('commandstats'), this.#listener.ping()]);
    const [flushes, groups] = [FLUSHES, GROUP_COMMANDS].map((pattern) => String(stats.match(pattern)));
    if (flushes !== this.#counters.flushes) await this.#reportAll();
    if (groups !== this.#counters.groups) for (const { name } of this.#streams) this.#reported.add(name);
    this.#counters = { flushes, groups };
    const names = [...this.#reported];
    this.#reported.clear();
    const found = new Map((await readKeys(this.#client, names)).map((key) => [identify(key), key]));
    for (const { database } of found.values()) this.#databases.add(database);
    for (const database of this.#databases)
      for (const name of names) {
        const [before, after] = [this.#keys, found].map((keys) => keys.get(identify({ database, name })));
        if (before === undefined && after === undefined) continue;
        // An expiry is not the change of a request. The entry only makes an undo bring the key back.
        const hasExpired = after === undefined && !isAlive(before, performance.now());
        this.#entries.push({ database, name, before, after: hasExpired ? before : after });
        this.#store({ database, name }, after);
      }
  }

  async #reportAll(): Promise<void> {
    for (const { name } of this.#keys.values()) this.#reported.add(name);
    for (const [database] of (await this.#client.info('keyspace')).matchAll(/(?<=^db)\d+/gm)) {
      await this.#client.select(database);
      for (const name of await this.#client.keysBuffer('*')) this.#reported.add(name.toString('latin1'));
    }
  }

  /** For each key that was touched, its first and its last state. */
  #sumEntries(since: number): Map<string, Entry> {
    const sums = new Map<string, Entry>();
    for (const entry of this.#entries.slice(this.#positions[since].entries))
      sums.set(identify(entry), { ...(sums.get(identify(entry)) ?? entry), after: entry.after });
    return sums;
  }

  async #write(entries: readonly Entry[], now: number): Promise<void> {
    if (entries.length === 0) return;
    const transaction = this.#client.multi();
    for (const { database, name, after } of entries) {
      transaction.select(database);
      if (after === undefined) transaction.del(toBytes(name));
      else {
        const ttlMs = after.expiresAt < Infinity ? Math.ceil(after.expiresAt - now) + 1 : 0;
        transaction.restore(toBytes(name), ttlMs, after.dump, 'REPLACE');
      }
    }
    for (const [error] of (await transaction.exec()) ?? []) if (error !== null) throw error;
  }

  #store(place: Place, key: StoredKey | undefined): void {
    const old = this.#keys.get(identify(place));
    if (old !== undefined) for (const part of [this.#expiring, this.#streams]) part.delete(old);
    if (key === undefined) {
      this.#keys.delete(identify(place));
      return;
    }
    this.#keys.set(identify(place), key);
    if (key.expiresAt < Infinity) this.#expiring.add(key);
    if (key.type === 'stream') this.#streams.add(key);
  }
}
