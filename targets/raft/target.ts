/** Raft as a target: a linearizable key-value store on five replicas, and its broken variants. */
import { agreement } from '../../checkers/replication/agreement.ts';
import { electionSafety } from '../../checkers/replication/election-safety.ts';
import { progress } from '../../checkers/replication/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { logClient } from '../lib/replicated-log/client.ts';
import { storeWorkloads } from '../workloads/log.ts';
import { handovers } from './handovers.ts';
import { raftInvariants, RULE_FIELDS } from './invariants.ts';
import { membership } from './membership.ts';
import { DEFAULTS, raftSearchOptions } from './options.ts';

export default defineTarget({
  name: 'raft',
  summary: 'A key-value store replicated by Raft, with pre-vote, ReadIndex, client sessions and snapshots.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  nodesMin: 1,
  // Small enough that a test of half a minute compacts logs, sends snapshots, and catches up in several
  // batches.
  options: { snapshotThreshold: 500, snapshotTrailing: 100, maxBatch: 16 },
  upOptions: { ...DEFAULTS },
  searchOptions: {
    ...raftSearchOptions(),
    maxSessions: { least: 6, most: 32 },
    tenureMs: { least: 300, most: 3000 },
    // In a narrow range, candidates often stand at the same time.
    electionTimeoutMs: {
      oneOf: [
        [150, 300],
        [300, 340],
      ],
    },
  },
  unrecorded: RULE_FIELDS,
  invariants: raftInvariants(),
  client: logClient,
  membership,
  workloads: [...storeWorkloads, handovers],
  checkers: [electionSafety, agreement, progress],
  claims: [
    safe('linearizable', 'linearizable'),
    safe('one leader a term', 'election-safety'),
    safe('one command an index', 'agreement'),
    safe('leadership goes to the chosen node', 'handover'),
    noNodeFails,
    progressOf('majority'),
  ],
  variants: variantsBeside(import.meta.url, {
    'volatile-vote': ['A node forgets its term and its vote when it restarts.', 'election-safety'],
    'stale-vote': ['A node votes for candidates whose log is out of date.', 'linearizable'],
    'local-reads': [
      'A leader responds to reads without confirming with a majority that it is still the leader.',
      'linearizable',
    ],
    'no-dedup': ['A command sent twice is applied twice.', 'linearizable'],
    'early-ack': ['Writes are acknowledged before they are replicated.', 'linearizable'],
    'old-term-commit': ['A leader commits entries of earlier terms by counting replicas.', 'agreement'],
    'early-read-index': [
      'A new leader responds to reads before it has committed an entry in its own term.',
      'linearizable',
    ],
    'early-change': [
      'A leader changes the cluster membership before it has committed an entry in its own term.',
      'linearizable',
    ],
    'kept-vote': ['A node does not clear its vote when a new term begins.', 'progress'],
    'no-back-up': [
      'A leader does not retry with earlier log entries when a follower is missing them.',
      'progress',
    ],
  }),
});
