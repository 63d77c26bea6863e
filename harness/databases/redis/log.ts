/**
 * The log of a Redis server. It copies all keys once, and then reads only those that `CLIENT TRACKING` reports. Unlike
 * keyspace events, that needs no setting which the application could see or overwrite.
 */
import type { Redis } from 'ioredis';
import { equal } from '../../base/json.ts';
import { asPromise, oneAtATime } from '../../base/settle.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import type { Change, ServiceLog } from '../change.ts';
import { locateRedis } from './client.ts';
import * as keys from './keys.ts';
import { toKeyPattern } from '../route.ts';
import { explainFailure, startLog } from '../sql/log.ts';

const TIMEOUT_MS = 60_000;
/** An undo also renews the untouched keys that expire this soon, so that none does in the middle of a trial. */
const RENEW_WITHIN_MS = 10_000;
/** Tracking names no keys for these commands, so their counters are watched. The first may change any key. */
const FLUSHES = /^cmdstat_(?:flushdb|flushall|swapdb):calls=\d+/gm;
const GROUP_COMMANDS = /^cmdstat_x(?:readgroup|ack|claim|autoclaim|setid|group[^:]*):calls=\d+/gm;

type StoredKey = keys.StoredKey;
type Place = Pick<StoredKey, 'database' | 'name'>;

/** A state of one key. Without `key`, it does not exist. */
type Entry = Place & { readonly key: StoredKey | undefined };

const identify = ({ database, name }: Place): string => `${database} ${name}`;

export async function openRedisLog({ name, address }: DatabaseAddress): Promise<ServiceLog> {
  const { Redis: Client } = await import('ioredis');
  const settings = { lazyConnect: true, retryStrategy: null, disconnectTimeout: 0 };
  // In version 3 of the protocol, the driver drops the reports of tracking.
  const options = { ...locateRedis(address), ...settings, commandTimeout: TIMEOUT_MS, protocol: 2 as const };
  const create = (): Redis => new Client(options).on('error', () => undefined);
  return startLog(new RedisLog(name, create(), create()));
}

class RedisLog implements ServiceLog {
  readonly #service: string;
  readonly #client: Redis;
  readonly #listener: Redis;
  readonly #inTurn = oneAtATime();
  /** The copy, by `identify`. An expired key stays in it, so that an expiry does not look like a write. */
  readonly #copy = new Map<string, StoredKey>();
  /** The times at which keys of the copy, or their fields, expire. */
  readonly #expiries = new Map<StoredKey, number[]>();
  readonly #databases = new Set<number>();
  /** The names of the keys that may differ from the copy. */
  readonly #reported = new Set<string>();
  /** The state of a key before each of its changes. */
  readonly #entries: Entry[] = [];
  readonly #positions: { readonly entryCount: number; readonly time: number }[] = [];
  #counters: { readonly flushes?: string; readonly groups?: string } = {};

  constructor(service: string, client: Redis, listener: Redis) {
    this.#service = service;
    this.#client = client;
    this.#listener = listener;
  }

  mark(): Promise<number> {
    return this.#update('log changes', (time) => {
      this.#positions.push({ entryCount: this.#entries.length, time });
      return this.#positions.length - 1;
    });
  }

  read(since: number): Promise<Change[]> {
    return this.#update('read changes', () => {
      const { time } = this.#positions[since];
      return [...this.#sumEntries(since)].flatMap(([id, { database, name, key }]): Change | [] => {
        const before = keys.toRow(keys.findAlive(key, time));
        const after = keys.toRow(keys.findAlive(this.#copy.get(id), time));
        const prefix = database === 0 ? '' : `db${database}.`;
        const table = prefix + toKeyPattern(keys.toText(keys.toBytes(name)));
        if (equal(before, after)) return [];
        return { kind: 'key', service: this.#service, table, key: ['key'], before, after };
      });
    });
  }

  undo(to: number): Promise<void> {
    return this.#update('undo changes', async (now) => {
      const { entryCount, time } = this.#positions[to];
      const isRenewed = (expiresAt: number): boolean => expiresAt > time && expiresAt < now + RENEW_WITHIN_MS;
      const earlier = this.#sumEntries(to);
      for (const [key, times] of this.#expiries)
        if (times.some(isRenewed)) earlier.getOrInsert(identify(key), { ...key, key });
      await this.#write([...earlier.values()], time);
      this.#positions.length = to + 1;
      this.#entries.length = entryCount;
      // Keeps the original expiry times, so that a second undo to this position gives the same times to live.
      for (const entry of earlier.values())
        if (keys.listExpiries(entry.key).some((expiresAt) => expiresAt > time)) this.#entries.push(entry);
    });
  }

  prepareRedo(since: number): Promise<() => Promise<void>> {
    return this.#update('read changes', (time) => {
      const present = [...this.#sumEntries(since)].map(([id, entry]) => ({
        ...entry,
        key: this.#copy.get(id),
      }));
      const base = this.#positions[since].entryCount;
      const positions = this.#positions.slice(since + 1);
      const entries = this.#entries.slice(base);
      return () =>
        this.#update('redo changes', async () => {
          await this.#write(present, time);
          this.#positions.length = since + 1;
          this.#entries.length = base;
          for (const position of positions) this.#positions.push(position);
          for (const entry of entries) this.#entries.push(entry);
        });
    });
  }

  close(): Promise<void> {
    return asPromise(() => [this.#client, this.#listener].forEach((client) => client.disconnect()));
  }

  /** Catches up with the server, and then does the work, which gets the time from before that. */
  #update<T>(purpose: string, work: (time: number) => T | Promise<T>): Promise<T> {
    return this.#inTurn(async () => {
      if (this.#positions.length === 0) await this.#connect();
      const time = performance.now();
      await this.#catchUp();
      return work(time);
    }).catch((error: unknown) => {
      throw explainFailure(`${this.#service}: could not ${purpose}`, error);
    });
  }

  async #connect(): Promise<void> {
    await Promise.all([this.#client.connect(), this.#listener.connect()]);
    const id = await this.#listener.client('ID');
    this.#listener.on('messageBuffer', (_channel, names: unknown) => {
      for (const name of (names ?? []) as Buffer[]) this.#reported.add(keys.toName(name));
    });
    await this.#listener.subscribe('__redis__:invalidate');
    await this.#client.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id, 'BCAST', 'NOLOOP');
  }

  async #catchUp(): Promise<void> {
    // Redis queues the report of a write before it sends the writer its reply. So the report precedes this pong.
    const [stats] = await Promise.all([this.#client.info('commandstats'), this.#listener.ping()]);
    const [flushes, groups] = [FLUSHES, GROUP_COMMANDS].map((pattern) => String(stats.match(pattern)));
    if (flushes !== this.#counters.flushes) await this.#reportAll();
    if (groups !== this.#counters.groups)
      for (const { name, type } of this.#copy.values()) if (type === 'stream') this.#reported.add(name);
    this.#counters = { flushes, groups };
    const names = [...this.#reported];
    this.#reported.clear();
    const found = new Map((await keys.readKeys(this.#client, names)).map((key) => [identify(key), key]));
    for (const { database } of found.values()) this.#databases.add(database);
    for (const database of this.#databases)
      for (const name of names) {
        const id = identify({ database, name });
        const before = this.#copy.get(id);
        const key = before === undefined ? found.get(id) : keys.keepExpired(before, found.get(id));
        if (key !== before) this.#store({ database, name, key });
      }
  }

  async #reportAll(): Promise<void> {
    for (const { name } of this.#copy.values()) this.#reported.add(name);
    for (const [database] of (await this.#client.info('keyspace')).matchAll(/(?<=^db)\d+/gm)) {
      await this.#client.select(database);
      for (const name of await this.#client.keysBuffer('*')) this.#reported.add(keys.toName(name));
    }
  }

  /** The keys that have been touched since the position, as they were then. */
  #sumEntries(since: number): Map<string, Entry> {
    const earliest = new Map<string, Entry>();
    for (const entry of this.#entries.slice(this.#positions[since].entryCount))
      earliest.getOrInsert(identify(entry), entry);
    return earliest;
  }

  /** Gives the keys these states, with as long to live as they had at the time. */
  async #write(entries: readonly Entry[], time: number): Promise<void> {
    if (entries.length === 0) return;
    const now = performance.now();
    const renewed = entries.map((entry) => ({
      ...entry,
      key: entry.key && keys.renew(entry.key, time, now),
    }));
    const transaction = this.#client.multi();
    for (const { database, name, key } of renewed) {
      const alive = keys.findAlive(key, time);
      transaction.select(database);
      if (alive === undefined) transaction.del(keys.toBytes(name));
      else for (const [command, ...args] of keys.writeKey(alive, now)) transaction.call(command, args);
    }
    for (const [error] of (await transaction.exec()) ?? []) if (error !== null) throw error;
    for (const entry of renewed) this.#store(entry);
  }

  #store({ database, name, key }: Entry): void {
    const id = identify({ database, name });
    const before = this.#copy.get(id);
    this.#entries.push({ database, name, key: before });
    if (before !== undefined) this.#expiries.delete(before);
    if (key === undefined) this.#copy.delete(id);
    else this.#copy.set(id, key);
    const times = keys.listExpiries(key);
    if (key !== undefined && times.length > 0) this.#expiries.set(key, times);
  }
}
