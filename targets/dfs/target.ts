/** The distributed file system as a target, with its broken variants. */
import { progress } from '../../checkers/replication/progress.ts';
import { chunkReplication } from '../../checkers/replication/chunks.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import type { Need } from '../../harness/run/target/claim.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { checked, logged, noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { LOG_DEFAULTS } from '../lib/replicated-log/options.ts';
import { files, pieces } from '../workloads/files.ts';
import { archive, records } from '../workloads/records.ts';
import { RULE_FIELDS } from '../raft/invariants.ts';
import { raftSearchOptions } from '../raft/options.ts';
import { client } from './client.ts';
import { DEFAULTS, SEARCHED } from './settings.ts';

const MASTER_REPLICAS = 3;

const corruptionMet: Need = {
  unmet: 'the run never had a server read a corrupt block',
  remedy: 'add bit-flip to --nemesis, or run longer',
  // Only checksum failures count, because a crash alone can leave a replica too short. A broken server that checks
  // nothing logs no damage, so corruption that reached a client counts too.
  isMet: (run) =>
    logged(run, 'replica-damaged').some(({ cause }) => cause === 'checksum') ||
    checked(run, 'record-integrity')?.valid === false,
};

export default defineTarget({
  name: 'dfs',
  summary:
    'A distributed file system like GFS: a master replicated by Raft, chunk servers with checksums, and record append.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  nodesMin: 2,
  // Any two nodes could be two of the master's three replicas, or both servers of a chunk.
  mayMiss: (nodes) => (nodes < MASTER_REPLICAS ? 0 : 1),
  // Even a short test fills several chunks, abandons uploads and compacts the master's log.
  options: {
    masterReplicas: MASTER_REPLICAS,
    chunkBytes: 16_384,
    fullBytes: 2048,
    abandonedMs: 5000,
    snapshotThreshold: 32,
    snapshotTrailing: 8,
  },
  searchOptions: {
    ...SEARCHED,
    ...raftSearchOptions(),
    maxBatch: { least: 2, most: 32 },
  },
  upOptions: {
    ...DEFAULTS,
    masterReplicas: MASTER_REPLICAS,
    snapshotThreshold: LOG_DEFAULTS.snapshotThreshold,
    snapshotTrailing: LOG_DEFAULTS.snapshotTrailing,
  },
  // Most flipped bits land in chunks that are not read during the test, so bits are flipped on all nodes.
  nemesis: 'partition,kill,pause,bit-flip:running@all',
  client,
  unrecorded: RULE_FIELDS,
  workloads: [records, files, archive, pieces],
  checkers: [chunkReplication, progress],
  claims: [
    // Integrity comes first: a failure is named after the first broken claim, and a corrupt record is also lost.
    safe('corruption is never returned', 'record-integrity', corruptionMet),
    safe('a read has only whole records that were appended', 'record-integrity'),
    safe('an acknowledged record is readable, whole and at its offset', 'record-append'),
    safe('writes, uploads, renames, removals, listings and reads are linearizable', 'linearizable'),
    safe('acknowledged data was written to two disks', 'chunk-replication'),
    noNodeFails,
    { ...progressOf('cluster'), property: "progress without any one node, the master's included" },
  ],
  variants: variantsBeside(import.meta.url, {
    'unchecked-chunk': ['A chunk server returns a chunk without verifying its checksum.', 'record-integrity'],
    'forgotten-lease': ['A new master forgets the leases that the previous master granted.', 'record-append'],
    'one-replica': ['Each chunk of a file is stored on only one server.', 'chunk-replication'],
  }),
});
