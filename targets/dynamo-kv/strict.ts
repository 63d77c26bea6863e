/**
 * The same store with strict quorums: only owners of a key count, so a read always meets the last write. The price is
 * that two missing owners make a key unavailable. Pass this file to a command in place of the target's name.
 */
import { freshReads } from '../../checkers/durability/fresh-reads.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { deletes, siblings } from '../workloads/siblings.ts';
import sloppy from './target.ts';

export default defineTarget({
  ...sloppy,
  name: 'dynamo-kv-strict',
  summary: 'The dynamo-kv store with strict quorums, so every read sees the latest completed write.',
  options: { ...sloppy.options, sloppy: false },
  upOptions: { ...sloppy.upOptions, sloppy: false },
  workloads: [siblings, deletes].map((workload) => ({
    ...workload,
    checkers: [...workload.checkers, freshReads()],
  })),
  // Two of the three owners of a key must answer, whichever nodes they are.
  mayMiss: () => 1,
});
