/**
 * Registers behind a cache. Reads may be stale, but only for a limited time. The final reads wait for that time, and
 * must then return the latest value or miss. A cache that reads through to a store has no visible misses, so there a
 * null is a lost write.
 *
 * A client reports the node that had the value as the node of its read. So checkers see which reads reached the store.
 */
import type { Cache } from '../../checkers/caching/cache.ts';
import { caching, herd } from '../../checkers/caching/misses.ts';
import { timeToLive } from '../../checkers/caching/time-to-live.ts';
import { durability } from '../../checkers/durability/checker.ts';
import { boundedStaleness } from '../../checkers/replication/bounded-staleness.ts';
import { isJsonObject, asList, type Json } from '../../harness/base/json.ts';
import {
  delay,
  eachThread,
  fromFunction,
  onKey,
  op,
  phases,
  repeat,
  reserve,
  sequence,
  sleep,
  type Generator,
} from '../../harness/generator/index.ts';
import type { Workload, WorkloadOptions } from '../../harness/run/target/workload.ts';
import { large } from '../lib/large-values.ts';
import { VALUE_BYTES_MAX } from '../lib/sizes.ts';
import { onManyKeys, readEveryKey, type KeyedOperations } from './keys.ts';
import { requireOptions } from './messages/common.ts';
import { readsAndWrites } from './read-write.ts';

export const MAX_STALENESS_MS = 1000;
/** How long the cache promises to send no second client to the store for a key. */
export const LEASE_MS = 300;
/**
 * If its limits are at least these, the cache must serve repeated reads without the store. With smaller ones, the
 * largest value evicts the others, or a server that is cut off for some seconds misses too many changes.
 */
export const ROOM = { keysMax: 1000, bytesMax: 3_000_000, changesMax: 16 };

/** Caches are for values that are read more often than written. Rare writes also leave time to see a stale value. */
const WRITE_SHARE = 0.15;

/** Keys are short-lived, so many writes are the last on their key. The final reads show if such a write is lost. */
const OPERATIONS_PER_KEY = 30;

const updates = fromFunction((index, { random }) =>
  index === 0 || random.chance(WRITE_SHARE) ? { f: 'write', value: index } : { f: 'read', value: null },
);

const staleness = boundedStaleness({ maxStalenessMs: MAX_STALENESS_MS });

const finalReads = (keys: readonly Json[]): Generator =>
  sequence(sleep(MAX_STALENESS_MS), readEveryKey(keys));

/** The options of `cached.with()`. */
export interface CachedOptions {
  /**
   * Whether a read may return null although the key has a value. Set to false if a cache miss reads from a database
   * instead. That database must then lose no write. Default: true.
   */
  readonly mayMiss?: boolean;
}

function createCached(options: CachedOptions): Workload {
  requireOptions('cached', options, { mayMiss: [true, false] });
  const { mayMiss = true } = options;
  const rule = mayMiss ? 'or be cache misses' : 'and no write may be lost';
  return {
    name: 'cached',
    summary: `read and write keys through a cache; reads may be up to a second stale, ${rule}`,
    ...readsAndWrites,
    generator: (given) => onManyKeys(given, () => ({ updates }), { operations: OPERATIONS_PER_KEY }),
    finalGenerator: ({ keys }) => finalReads(keys),
    checkers: [boundedStaleness({ maxStalenessMs: MAX_STALENESS_MS, mayMiss }), durability({ mayMiss })],
  };
}

export const cached: Workload & { readonly with: typeof createCached } = {
  ...createCached({}),
  with: createCached,
};

export const readThrough = createCached({ mayMiss: false });

/** The time to live of a key such as `[{ ttlMs: 200 }, 7]`. It is part of the key, so that the history shows it. */
export function ttlOf(key: Json): number | undefined {
  const [first = null] = asList(key);
  return isJsonObject(first) ? Number(first.ttlMs) : undefined;
}

const TTLS_MS = [200, 700, 30_000];
const CHANGE_SHARE = 0.2;
/** How often, after the faults, all clients ask for one missing key at once. */
const HERDS = 6;
const GET = { f: 'get', value: null };

const writtenOnce = fromFunction((index) => (index === 0 ? { f: 'write', value: index } : GET));
const changedOften = fromFunction((index, { random }) => {
  if (index > 0 && !random.chance(CHANGE_SHARE)) return GET;
  return random.chance(1 / 2) ? { f: 'write', value: index } : { f: 'delete', value: null };
});

/** Keys that many clients use for a short time. Every second one is written only once. */
function shortLivedKeys(options: WorkloadOptions): Generator {
  const keyOf = (index: number): Json => [{ ttlMs: TTLS_MS[index % TTLS_MS.length] }, index];
  const operations = (index: number): KeyedOperations => ({
    updates: index % 2 === 0 ? writtenOnce : changedOften,
    reads: repeat(op('get')),
  });
  return onManyKeys(options, operations, { keyOf, operations: OPERATIONS_PER_KEY });
}

/** One client uses a few keys for so long that they move to another server and back. */
const LONG_LIVED = { keys: 12, operations: 1000, gapMs: 20 };
const longLivedKeys = fromFunction((index, { random }) => {
  // With the prefix 'long', five of the first keys hash to n6, and so move when that node joins.
  const key = ['long', Math.floor(index / LONG_LIVED.operations), random.int(LONG_LIVED.keys)];
  return random.chance(CHANGE_SHARE) ? { f: 'write', key, value: index } : { ...GET, key };
});

const cache: Cache = {
  store: 'n1',
  ttlOf,
  leaseMs: LEASE_MS,
  maxStalenessMs: MAX_STALENESS_MS,
  // The store logs the limits of the run, which a search may have lowered.
  hasRoom({ n1: log = [] }) {
    const limits = log.filter(({ event }) => event === 'limits');
    return Object.entries(ROOM).every(([name, min]) => !limits.some((entry) => Number(entry[name]) < min));
  },
};

export const expiring: Workload = {
  name: 'expiring',
  summary: 'get, write and delete keys with a time to live; cache hits must not reach the backing store',
  ...readsAndWrites,
  operations: {
    ...readsAndWrites.operations,
    get: '{ key } reads the key; fails unless the cache returns the value or a lease token for fetching it',
    delete: '{ key } removes the value',
  },
  generator(options) {
    const otherClients = shortLivedKeys({ ...options, concurrency: options.concurrency - 1 });
    return reserve([[1, delay(LONG_LIVED.gapMs, longLivedKeys)]], otherClients);
  },
  finalGenerator({ keys }) {
    const herds = Array.from({ length: HERDS }, () => eachThread(op('get')));
    return phases(finalReads(keys), onKey('herd', phases(...herds)));
  },
  checkers: [staleness, durability().ignoring('get'), timeToLive(cache), caching(cache), herd(cache)],
};

/** Large values cost much time, so only two keys have them. In a cluster of five, the two share a cache server. */
const LARGE_KEYS = [1, 12];
/** The limit applies to the JSON text, which includes two quotes. */
const LARGEST = VALUE_BYTES_MAX - 2;

const burst = {
  updates: sequence(
    op('write', large(1, LARGEST)),
    op('write', large(2, LARGEST / 2)),
    op('read'),
    op('read'),
  ),
  reads: op('read'),
};
const operationsOn = (index: number): KeyedOperations => (LARGE_KEYS.includes(index) ? burst : { updates });

export const cachedLarge: Workload = {
  ...readThrough,
  name: 'cached-large',
  summary: 'read and write keys through a cache, with bursts of large values',
  generator: (options) => onManyKeys(options, operationsOn, { operations: OPERATIONS_PER_KEY }),
};
