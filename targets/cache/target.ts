/** A distributed cache in front of a store as a target, with broken variants of both. */
import { progress } from '../../checkers/replication/progress.ts';
import { canonical } from '../../harness/base/json.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget, type Need } from '../../harness/run/target.ts';
import { noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { cached, cachedLarge, expiring, LEASE_MS, MAX_STALENESS_MS, ROOM } from '../workloads/cached.ts';
import { client } from './client.ts';
import { membership } from './membership.ts';
import { STORE } from './placement.ts';

const variant = variantsBeside(import.meta.url);

/** A read that another node than the store completes came from a cache. */
const cachedValueReplaced: Need = {
  unmet: 'no key was written after a cache server had served it',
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
  unmet: 'no key was served by two cache servers',
  remedy: 'use --workload expiring, with membership in --nemesis',
  isMet({ history }) {
    const served = history.filter(({ type, node }) => type === 'ok' && node !== STORE);
    const byKey = Map.groupBy(served, ({ key = null }) => canonical(key));
    return [...byKey.values()].some((own) => own.some(({ node }) => node !== own[0].node));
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
  workloads: [cached, expiring, cachedLarge],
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
  variants: {
    ...variant('invalidate-first', 'A key is invalidated before it is written.', 'staleness'),
    ...variant(
      'sent-once',
      'The store sends each invalidation once, and does not wait for a confirmation.',
      'staleness',
    ),
    ...variant(
      'write-behind',
      'A cache server acknowledges a write, and passes it on to the store later.',
      'durability',
    ),
    ...variant('no-lease', 'A cache server takes a value although its token is void.', 'staleness'),
    ...variant(
      'silence-is-fresh',
      'A cache server that hears nothing from the store takes its values for fresh.',
      'staleness',
    ),
    ...variant('never-caches', 'A cache server takes values, but does not keep them.', 'caching'),
    ...variant('thundering-herd', 'Every client that misses a key is sent to the store.', 'herd'),
  },
});
