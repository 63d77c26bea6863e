/**
 * Fast Paxos as a target: a linearizable store on five replicas, and its broken variants.
 */
import { agreement, electionSafety, progress } from '../../checkers/index.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target.ts';
import { noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { storeWorkloads } from '../workloads/log.ts';
import { fastClient } from './client.ts';
import { DEFAULTS } from './options.ts';

const variant = variantsBeside(import.meta.url);

export default defineTarget({
  name: 'fast-paxos',
  summary: 'A store replicated by Fast Paxos: clients send commands directly to the acceptors.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  nodesMin: 1,
  // Small enough that a test of half a minute compacts logs and sends snapshots.
  options: { snapshotThreshold: 500, snapshotTrailing: 100 },
  upOptions: { ...DEFAULTS },
  client: fastClient,
  workloads: storeWorkloads,
  checkers: [agreement, electionSafety, progress],
  claims: [
    safe('linearizable', 'linearizable'),
    safe('one command a slot', 'agreement'),
    safe('one coordinator a ballot', 'election-safety'),
    noNodeFails,
    progressOf('majority'),
  ],
  variants: {
    ...variant('majority-fast-quorum', 'A majority counts as a fast quorum.', 'agreement'),
    ...variant('any-reported-value', 'Recovery takes the first value that was reported.', 'agreement'),
  },
});
