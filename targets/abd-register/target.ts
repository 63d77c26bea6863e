/**
 * Registers on majorities as a target: each key has three owners among five nodes.
 */
import { progress } from '../../checkers/replication/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target.ts';
import { noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { readWrite, readWriteDelete } from '../workloads/read-write.ts';
import { registerClient } from './client.ts';
import { minorityOfOwners } from './owners.ts';

const variant = variantsBeside(import.meta.url);

export default defineTarget({
  name: 'abd-register',
  summary: 'Registers without a leader, by Attiya, Bar-Noy and Dolev, with three owners for each key.',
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
  variants: {
    ...variant('no-write-back', 'A read does not store at a majority what it returns.', 'linearizable'),
    ...variant(
      'racy-compare',
      'An owner compares versions, waits for its disk, and only then replaces the value.',
      'linearizable',
    ),
  },
});
