/** The dataflow engine as a target, with its broken variants. */
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { engineTarget } from '../batch/engine-target.ts';
import { variantsBeside } from '../lib/claims.ts';
import { lineages, oddLineages } from '../workloads/batch.ts';

export default defineTarget({
  ...engineTarget(lineages, oddLineages),
  name: 'dataflow',
  summary:
    'A batch engine like Spark: lazy datasets with lineage, stages, caching, broadcast variables and accumulators.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  hasNoElections: true,
  variants: variantsBeside(import.meta.url, {
    'ignored-stage-attempt': [
      'Task commits ignore which attempt of the stage the task belongs to.',
      'batch-result',
    ],
    'counts-per-attempt': [
      'Accumulators count every attempt of a task, so a retried task counts twice.',
      'batch-result',
    ],
  }),
});
