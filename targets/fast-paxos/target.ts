/** Fast Paxos as a target: a linearizable store on five replicas, and its broken variants. */
import { agreement } from '../../checkers/replication/agreement.ts';
import { electionSafety } from '../../checkers/replication/election-safety.ts';
import { progress } from '../../checkers/replication/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { noneForgets } from '../lib/witness.ts';
import { LOG_RANGES } from '../lib/replicated-log/options.ts';
import { storeWorkloads } from '../workloads/log.ts';
import { fastClient } from './client.ts';
import { DEFAULTS } from './options.ts';

export default defineTarget({
  name: 'fast-paxos',
  summary: 'A store replicated by Fast Paxos: clients send commands directly to the acceptors.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  nodesMin: 1,
  // Small enough that a test of half a minute compacts logs and sends snapshots.
  options: { snapshotThreshold: 500, snapshotTrailing: 100 },
  upOptions: { ...DEFAULTS },
  searchOptions: {
    ...LOG_RANGES,
    fastRounds: { oneOf: [true, true, false] },
    uncoordinated: { oneOf: [true] },
    electionTimeoutMs: {
      oneOf: [
        [150, 300],
        [300, 350],
      ],
    },
    recoveryMs: { oneOf: [30, 200] },
    resendMs: { oneOf: [50, 300] },
    fastAfterMs: { least: 1, most: 2000 },
    collisionsMax: { oneOf: [0.01, 1] },
    countedSlots: { least: 4, most: 64 },
    restMs: { oneOf: [100, 1000] },
    patienceMs: { oneOf: [300, 1000] },
    maxOutcomes: { least: 1, most: 64 },
    // An expired session leaves the outcome unknown (client.ts). With fewer sessions, that happens to most commands of
    // 50 clients, and the verdict is unknown.
    maxSessions: { least: 20, most: 32 },
  },
  unrecorded: ['witnessed', 'promised', 'lastSlot'],
  invariants: { 'no acceptor forgets a promise or a vote': noneForgets },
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
  variants: variantsBeside(import.meta.url, {
    'majority-fast-quorum': [
      'A fast round needs only a simple majority instead of the larger fast quorum.',
      'agreement',
    ],
    'any-reported-value': [
      'Collision recovery picks the first reported value instead of the one that may have been chosen.',
      'agreement',
    ],
  }),
});
