/** Multi-Paxos as a target: a linearizable store on five replicas, and its broken variants. */
import { agreement } from '../../checkers/replication/agreement.ts';
import { electionSafety } from '../../checkers/replication/election-safety.ts';
import { progress } from '../../checkers/replication/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { logClient } from '../lib/replicated-log/client.ts';
import { noneForgets } from '../lib/witness.ts';
import { LOG_RANGES } from '../lib/replicated-log/options.ts';
import { storeWorkloads } from '../workloads/log.ts';
import { DEFAULTS } from './options.ts';

export default defineTarget({
  name: 'multi-paxos',
  summary: 'A store replicated by Multi-Paxos, with pipelined batches, snapshots and optional read leases.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  nodesMin: 1,
  // Small enough that a test of half a minute compacts logs and sends snapshots.
  options: { snapshotThreshold: 500, snapshotTrailing: 100 },
  upOptions: { ...DEFAULTS },
  searchOptions: {
    ...LOG_RANGES,
    readLeases: { oneOf: [true] },
    electionTimeoutMs: {
      oneOf: [
        [150, 300],
        [300, 350],
      ],
    },
    heartbeatMs: { oneOf: [50, 120] },
    maxInflight: { least: 1, most: 16 },
    maxSessions: { oneOf: [8, 16, 32] },
  },
  unrecorded: ['witnessed', 'leased'],
  invariants: {
    'no acceptor forgets a promise or an accepted slot': noneForgets,
    'no later ballot has a leader while a lease holds': (statuses) => {
      const nodes = Object.values(statuses);
      const leaders = nodes.filter(({ role }) => role === 'leader');
      const latest = Math.max(...leaders.map(({ epoch = 0 }) => epoch));
      const leaseHolders = nodes.filter(({ leased }) => leased === true);
      return leaseHolders.every(({ role, epoch }) => role === 'leader' && epoch === latest);
    },
  },
  client: logClient,
  workloads: storeWorkloads,
  checkers: [electionSafety, agreement, progress],
  claims: [
    safe('linearizable', 'linearizable'),
    safe('one leader a ballot', 'election-safety'),
    safe('one command a slot', 'agreement'),
    noNodeFails,
    progressOf('majority'),
  ],
  variants: variantsBeside(import.meta.url, {
    'volatile-promise': ['An acceptor forgets its Paxos promises when it restarts.', 'election-safety'],
    'first-value': [
      'A new leader adopts the first value that an acceptor reports instead of the one with the highest ballot.',
      'linearizable',
    ],
    'skipped-phase-one': [
      'A new leader ignores commands that acceptors accepted in log slots that it has not seen.',
      'linearizable',
    ],
    'gap-skip': ['A leader executes later commands while earlier log slots are not chosen yet.', 'agreement'],
    'lease-after-pause': [
      'A leader responds to reads without checking whether its lease has expired.',
      'linearizable',
    ],
  }),
});
