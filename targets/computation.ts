/** The entry `splitbrain/computation` of the package: the engines and the scheduler, for jobs of your own. */
export { dataflowNode } from './dataflow/node.ts';
export { default as dataflow } from './dataflow/target.ts';
export { mapReduceNode } from './mapreduce/node.ts';
export { default as mapreduce } from './mapreduce/target.ts';
export { schedulerNode } from './scheduler/node.ts';
export { default as scheduler } from './scheduler/target.ts';

export type {
  Accumulator,
  AnyRound,
  DataflowJob,
  Dataset,
  Files,
  Flow,
  FoldingRound,
  Key,
  MapReduceJob,
  Pair,
  Round,
  Rounds,
} from './lib/batch-jobs/api.ts';
export type { JobFunction } from './scheduler/functions.ts';
