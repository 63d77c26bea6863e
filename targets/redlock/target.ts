/**
 * Redlock as a target: five independent lock servers, the resource that the lock guards, and broken variants
 * of the algorithm.
 */
import { progress } from '../../checkers/replication/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { noNodeFails, progressOf, variantsBeside } from '../lib/claims.ts';
import { lockClaims } from '../lib/guarded-resource/claims.ts';
import { LOCK_DEFAULTS, LOCK_RANGES } from '../lib/guarded-resource/options.ts';
import { minorityOfServers } from '../lib/guarded-resource/roles.ts';
import { lock } from '../workloads/lock.ts';
import { client as halfQuorum } from './broken/half-quorum.ts';
import { client as noElapsed } from './broken/no-elapsed.ts';
import { client } from './service.ts';

const nodeModule = moduleBeside(import.meta.url, './node');

export default defineTarget({
  name: 'redlock',
  summary: 'Redlock: a lock acquired on a majority of independent servers, and the resource that it guards.',
  nodeModule,
  nodes: 6,
  hasNoElections: true,
  nodesMin: 4,
  mayMiss: minorityOfServers,
  upOptions: LOCK_DEFAULTS,
  searchOptions: LOCK_RANGES,
  client,
  workloads: [lock],
  checkers: [progress],
  // Mutual exclusion holds for clients that observe the end of their lease, if clocks run at the same rate. No fault
  // here changes the rate of monotonic clocks. Fencing follows from the tokens alone and needs no clock.
  claims: [...lockClaims, noNodeFails, progressOf('majority')],
  variants: {
    'no-elapsed': {
      nodeModule,
      client: noElapsed,
      mistake: 'The time spent acquiring the lock is not subtracted from the lease.',
      caughtBy: 'mutual-exclusion',
    },
    'half-quorum': {
      nodeModule,
      client: halfQuorum,
      mistake:
        'A lock granted by only half of the servers counts as acquired, although half is not a majority.',
      caughtBy: 'mutual-exclusion',
    },
    ...variantsBeside(import.meta.url, {
      'instant-restart': [
        'A server forgets its locks when it restarts, and immediately grants new ones.',
        'mutual-exclusion',
      ],
      unfenced: ['The resource ignores fencing tokens, as in the published Redlock algorithm.', 'fencing'],
    }),
  },
});
