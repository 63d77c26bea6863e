/** The sharded store as a target: three Raft groups, shards that move all the time, and broken variants. */
import { agreement } from '../../checkers/replication/agreement.ts';
import { electionSafety } from '../../checkers/replication/election-safety.ts';
import { interruption } from '../../checkers/replication/interruption.ts';
import { progress } from '../../checkers/replication/progress.ts';
import { withKeyLives } from '../../checkers/placement/key-moves.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import type { NodeStatus } from '../../harness/node/program.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import type { Invariant } from '../../harness/run/target/target.ts';
import { dataMoved, noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { raftInvariants, RULE_FIELDS } from '../raft/invariants.ts';
import { raftSearchOptions } from '../raft/options.ts';
import { append } from '../workloads/append.ts';
import { kv } from '../workloads/kv.ts';
import { set } from '../workloads/set.ts';
import { deletes } from '../workloads/store/deletes.ts';
import { largeValuesUnder } from '../workloads/store/large-values.ts';
import { client } from './client.ts';
import { shardOf } from './configuration.ts';
import { locate } from './locate.ts';
import { membership } from './membership.ts';
import { moves } from './moves.ts';
import { DEFAULTS } from './options.ts';

/** With large values under these keys, their shard is larger than a message. */
const keysOfOneShard = Array.from({ length: 400 }, (_, index) => `large ${index}`).filter(
  (key) => shardOf(key, DEFAULTS.shards) === 0,
);

const groupsOf = (status: NodeStatus): readonly NodeStatus[] => status['groups'] as readonly NodeStatus[];

/** All replicas that have frozen or installed a shard in an epoch report the same totals of it. */
const arrivesWhole: Invariant = (statuses) => {
  const seen = new Map<string, string>();
  for (const replica of Object.values(statuses).flatMap(groupsOf)) {
    const moved = replica['moved'] as Readonly<Record<string, string>>;
    for (const move in moved) {
      if ((seen.get(move) ?? moved[move]) !== moved[move]) return false;
      seen.set(move, moved[move]);
    }
  }
  return true;
};

export default defineTarget({
  name: 'sharded-kv',
  summary: 'A sharded key-value store whose shards move between Raft groups while clients send requests.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 3,
  options: {
    shards: 12,
    groups: 3,
    // Often enough that a client's retry, half a second after its first attempt, finds many shards at another group.
    rotateMs: 500,
    // Small enough that a test of half a minute compacts logs and sends snapshots.
    raft: { snapshotThreshold: 500, snapshotTrailing: 100, maxBatch: 16 },
  },
  upOptions: { ...DEFAULTS },
  searchOptions: {
    ...raftSearchOptions('raft.'),
    'raft.maxSessions': { least: 4, most: 32 },
    'raft.tenureMs': { least: 500, most: 3000 },
    shards: { oneOf: [4, 6] },
    groups: { oneOf: [2, 3, 4] },
    rotateMs: { least: 200, most: 1000 },
    maxPiece: { least: 1, most: 4 },
  },
  unrecorded: [...RULE_FIELDS, 'moved'],
  invariants: {
    ...raftInvariants((status) => [status, ...groupsOf(status)]),
    'a shard arrives as it was frozen': arrivesWhole,
  },
  client,
  membership,
  workloads: [
    kv,
    append,
    set,
    deletes,
    largeValuesUnder((index) => keysOfOneShard[index], 'raft.'),
    moves,
  ].map((workload) => ({
    ...workload,
    checkers: workload.checkers.map((checker) => withKeyLives(checker, locate)),
  })),
  checkers: [electionSafety, agreement, progress, interruption],
  claims: [
    safe('linearizable, also while shards move', 'linearizable', dataMoved('run longer, or raise --rate')),
    safe('linearizable', 'linearizable'),
    safe('one leader a term in each group', 'election-safety'),
    safe('one command an index in each group', 'agreement'),
    safe('one configuration an epoch, with the moves that were asked for', 'configurations'),
    noNodeFails,
    progressOf('majority'),
  ],
  variants: variantsBeside(import.meta.url, {
    'old-epoch': [
      'A Raft group accepts outdated requests for a shard that has moved to another group.',
      'linearizable',
    ],
    'no-freeze': [
      'A shard still accepts writes while it is copied to its new owner, so those writes are lost.',
      'linearizable',
    ],
    'lost-sessions': [
      'Client sessions are lost when a shard moves, so a retried command can be applied twice.',
      'linearizable',
    ],
  }),
});
