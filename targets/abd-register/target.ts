/** Registers on majorities as a target: each key has three owners among five nodes. */
import { progress } from '../../checkers/replication/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { readWrite, readWriteDelete } from '../workloads/read-write.ts';
import { registerClient } from './client.ts';
import { minorityOfOwners } from './owners.ts';

export default defineTarget({
  name: 'abd-register',
  summary:
    'Leaderless read/write registers (the Attiya, Bar-Noy and Dolev algorithm), with three replicas per key.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  hasNoElections: true,
  mayMiss: minorityOfOwners,
  searchOptions: {
    newestMs: { oneOf: [150, 400] },
    keepMs: { oneOf: [150, 600] },
    journalBytes: { least: 1, most: 8192 },
  },
  client: registerClient,
  workloads: [readWrite, readWriteDelete],
  checkers: [progress],
  claims: [
    safe('linearizable', 'linearizable'),
    safe('no acknowledged write is lost', 'durability'),
    noNodeFails,
    progressOf('majority'),
  ],
  variants: variantsBeside(import.meta.url, {
    'no-write-back': [
      'A read returns a value without first writing it back to a majority of the replicas.',
      'linearizable',
    ],
    'racy-compare': [
      'A replica waits for its disk between comparing versions and replacing the value, so writes can race.',
      'linearizable',
    ],
  }),
});
