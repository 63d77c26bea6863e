/** MapReduce as a target, with its broken variants. */
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { engineTarget } from '../batch/engine-target.ts';
import { variantsBeside } from '../lib/claims.ts';
import { oddSpills, spills } from '../workloads/batch.ts';

export default defineTarget({
  ...engineTarget(spills, oddSpills),
  name: 'mapreduce',
  summary: 'MapReduce on the distributed file system, with re-execution, backup tasks and atomic output.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  hasNoElections: true,
  variants: variantsBeside(import.meta.url, {
    'both-commit': ['When a task runs twice, both attempts commit their output.', 'batch-result'],
    'durable-map-output': [
      "The master assumes that map output survives a worker's crash, and does not recompute it.",
      'batch-result',
    ],
  }),
});
