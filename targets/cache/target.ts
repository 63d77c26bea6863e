/** A distributed cache in front of a store as a target, with broken variants of both. */
import { progress } from '../../checkers/replication/progress.ts';
import { canonical } from '../../harness/base/json.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import type { Need } from '../../harness/run/target/claim.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { cachedLarge, expiring, LEASE_MS, MAX_STALENESS_MS, readThrough, ROOM } from '../workloads/cached.ts';
import { client } from './client.ts';
import { membership } from './membership.ts';
import { STORE } from './placement.ts';

/** A read was a cache hit if its node is not the store. */
const cachedValueReplaced: Need = {
  unmet: 'the run never wrote a key after a cache hit',
  remedy: 'run longer',
  isMet({ history }) {
    const served = new Set<string>();
    for (const { type, f, key = null, node } of history) {
      if (type === 'ok' && (f === 'read' || f === 'get') && node !== STORE) served.add(canonical(key));
      if (type === 'ok' && f === 'write' && served.has(canonical(key))) return true;
    }
    return false;
  },
};

const keyChangedOwner: Need = {
  unmet: 'the run never moved a key between cache servers',
  remedy: 'use --workload expiring --nemesis membership',
  isMet({ history }) {
    const served = history.filter(({ type, node }) => type === 'ok' && node !== STORE);
    const byKey = Map.groupBy(served, ({ key = null }) => canonical(key));
    return [...byKey.values()].some((calls) => calls.some(({ node }) => node !== calls[0].node));
  },
};

export default defineTarget({
  name: 'cache',
  summary: 'A distributed cache in front of a store, with leases and bounded staleness.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  hasNoElections: true,
  nodesMin: 2,
  // The store is needed for every write.
  mayMiss: () => 0,
  options: {
    // The margin allows for clocks of clients and nodes whose rates differ by one percent.
    maxStalenessMs: 0.99 * MAX_STALENESS_MS,
    leaseMs: LEASE_MS,
    ttlMs: 60_000,
    ...ROOM,
  },
  // A run with one of these tests neither `caching` nor `herd`.
  searchOptions: {
    keysMax: { least: 1, most: 16 },
    bytesMax: { least: 8, most: 200 },
    changesMax: { least: 1, most: 16 },
  },
  unrecorded: ['heard'],
  invariants: {
    'the store has every version that a server has heard of': (statuses) =>
      !(STORE in statuses) ||
      Object.values(statuses).every(({ heard = 0 }) => Number(heard) <= Number(statuses[STORE]['version'])),
  },
  upOptions: {
    maxStalenessMs: 990,
    leaseMs: 300,
    ttlMs: 60_000,
    keysMax: 100_000,
    bytesMax: 64 * 2 ** 20,
    changesMax: 1000,
  },
  client,
  membership,
  nemesis: 'partition,kill,pause,membership:join+leave+replace',
  workloads: [readThrough, expiring, cachedLarge],
  checkers: [progress],
  claims: [
    safe('bounded staleness', 'staleness', cachedValueReplaced),
    safe('bounded staleness while keys change their servers', 'staleness', keyChangedOwner),
    safe('no acknowledged write is lost, and no stale value remains', 'durability', cachedValueReplaced),
    safe('no acknowledged write is lost', 'durability'),
    safe('no value is served after its time to live', 'time-to-live'),
    safe('reads of a cached key do not reach the store', 'caching'),
    safe('concurrent misses of a key reach the store about once', 'herd'),
    noNodeFails,
    progressOf('cluster'),
  ],
  variants: variantsBeside(import.meta.url, {
    'invalidate-first': [
      'The cache entry is invalidated before the store is written, so the old value can be cached again.',
      'staleness',
    ],
    'sent-once': [
      'The store sends each invalidation once, and does not wait for a confirmation.',
      'staleness',
    ],
    'write-behind': [
      'A cache server acknowledges a write, and passes it on to the store later.',
      'durability',
    ],
    'no-lease': ['A cache server accepts a value even though its lease token was invalidated.', 'staleness'],
    'silence-is-fresh': [
      'A cache server that loses contact with the store keeps treating its values as fresh.',
      'staleness',
    ],
    'never-caches': ['A cache server accepts values but never caches them.', 'caching'],
    'thundering-herd': [
      'Every cache miss goes to the store, even if another client is already fetching the key.',
      'herd',
    ],
  }),
});
