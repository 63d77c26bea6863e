/** The hash ring as a target: registers with three owners each, on five nodes that can join and leave. */
import { durability } from '../../checkers/durability/checker.ts';
import { linearizable } from '../../checkers/linearizable/index.ts';
import { models } from '../../checkers/models/index.ts';
import { placement } from '../../checkers/placement/placement.ts';
import { interruption } from '../../checkers/replication/interruption.ts';
import { progress } from '../../checkers/replication/progress.ts';
import { withKeyLives } from '../../checkers/placement/key-moves.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { registerClient } from '../abd-register/client.ts';
import { minorityOfOwners } from '../abd-register/owners.ts';
import {
  CHANGE_MEMBERS,
  dataMoved,
  membersChanged,
  noNodeFails,
  progressOf,
  narrowTo,
  safe,
  variantsBeside,
} from '../lib/claims.ts';
import { readWrite, readWriteDelete } from '../workloads/read-write.ts';
import { RULE_FIELDS } from '../raft/invariants.ts';
import { raftSearchOptions } from '../raft/options.ts';
import { locate } from './locate.ts';
import { membership } from './membership.ts';

export default defineTarget({
  name: 'hash-ring',
  summary:
    'Read/write registers on a consistent hash ring; nodes can join and leave while clients send requests.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  mayMiss: minorityOfOwners,
  searchOptions: {
    ...raftSearchOptions(),
    keysPerPage: { least: 1, most: 16 },
    keysAtOnce: { least: 1, most: 16 },
    // The group's log has only a few entries for each change of members.
    snapshotThreshold: { least: 1, most: 8 },
    snapshotTrailing: { least: 0, most: 4 },
    snapshotChunk: { least: 16, most: 128 },
  },
  client: registerClient,
  membership,
  nemesis: 'partition,kill,pause,membership',
  unrecorded: RULE_FIELDS,
  workloads: [
    { ...readWrite, checkers: [withKeyLives(linearizable(models.register), locate), durability({ locate })] },
    { ...readWriteDelete, checkers: [withKeyLives(linearizable(models.kv), locate), durability({ locate })] },
  ],
  checkers: [placement, progress, interruption],
  claims: [
    safe('linearizable, also while data moves', 'linearizable', dataMoved(CHANGE_MEMBERS)),
    safe('linearizable', 'linearizable'),
    safe('no acknowledged write is lost', 'durability'),
    safe('keys are placed by consistent hashing, alike on every node', 'placement', membersChanged),
    narrowTo(['different owners'], safe('every node places keys alike', 'placement')),
    noNodeFails,
    progressOf('majority'),
  ],
  variants: variantsBeside(import.meta.url, {
    'early-switch': [
      'A membership change completes before the data has moved to its new nodes.',
      'linearizable',
    ],
    modulo: [
      'Keys are placed by hash modulo the number of nodes, so a membership change moves most keys.',
      'placement',
    ],
    'no-wrap': ['A lookup does not wrap around at the end of the hash ring.', 'placement'],
  }),
});
