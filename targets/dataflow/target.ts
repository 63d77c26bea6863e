/** The dataflow engine as a target, with its broken variants. */
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target.ts';
import { engineTarget } from '../batch/engine-target.ts';
import { variantsBeside } from '../lib/claims.ts';
import { lineages, oddLineages } from '../workloads/batch.ts';

const variant = variantsBeside(import.meta.url);

export default defineTarget({
  ...engineTarget(lineages, oddLineages),
  name: 'dataflow',
  summary: "Spark's core: lazy datasets with lineage, stages, caching, broadcast variables and accumulators.",
  nodeModule: moduleBeside(import.meta.url, './node'),
  hasNoElections: true,
  variants: {
    ...variant('ignored-stage-attempt', 'The commit of a task ignores the stage attempt.', 'batch-result'),
    ...variant('counts-per-attempt', 'Accumulators are counted once for each attempt.', 'batch-result'),
  },
});
