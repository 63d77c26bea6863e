/**
 * A lock with leases and fencing tokens as a target: one lock server, the resource that it guards, and broken
 * variants of servers, resource and clients.
 */
import { progress } from '../../checkers/replication/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { noNodeFails, progressOf, variantsBeside } from '../lib/claims.ts';
import { lockClaims } from '../lib/guarded-resource/claims.ts';
import { LOCK_DEFAULTS, LOCK_RANGES } from '../lib/guarded-resource/options.ts';
import { lock, optimistic } from '../workloads/lock.ts';
import { client as leaseAfterPause } from './broken/lease-after-pause.ts';
import { client } from './service.ts';

const nodeModule = moduleBeside(import.meta.url, './node');

export default defineTarget({
  name: 'lease-lock',
  summary: 'A lock on one server, with leases and fencing tokens, and the resource that it guards.',
  nodeModule,
  nodes: 2,
  hasNoElections: true,
  nodesMin: 2,
  upOptions: LOCK_DEFAULTS,
  searchOptions: LOCK_RANGES,
  client,
  workloads: [lock, optimistic],
  checkers: [progress],
  claims: [...lockClaims, noNodeFails, progressOf('cluster')],
  variants: {
    ...variantsBeside(import.meta.url, {
      'unconditional-release': [
        'Any client can release the lock, even if its lease has ended.',
        'mutual-exclusion',
      ],
      'token-ignored': ['The resource that the lock guards does not check fencing tokens.', 'fencing'],
      'volatile-table': ['The lock server forgets its leases when it restarts.', 'mutual-exclusion'],
      'wall-clock-expiry': [
        'Leases expire by the wall clock, which can jump, instead of a monotonic clock.',
        'mutual-exclusion',
      ],
      'no-expiry': ['Leases never expire, so a crashed client holds its lock forever.', 'eventual-release'],
    }),
    'lease-after-pause': {
      nodeModule,
      client: leaseAfterPause,
      mistake:
        'A lock holder measures its lease from when the response arrived, not from when it sent the request.',
      caughtBy: 'mutual-exclusion',
    },
  },
});
