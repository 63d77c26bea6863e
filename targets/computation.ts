/** The entry `splitbrain/computation` of the package: the engines and the scheduler, for jobs of your own. */
export { dataflowNode } from './dataflow/node.ts';
export { default as dataflow } from './dataflow/target.ts';
export { mapReduceNode } from './mapreduce/node.ts';
export { default as mapreduce } from './mapreduce/target.ts';
export { schedulerNode } from './scheduler/node.ts';
export { default as scheduler } from './scheduler/target.ts';

export type { Accumulator } from './batch/driver.ts';
export type { Key, Pair } from './batch/records.ts';
export type { Dataset } from './dataflow/dataset.ts';
export type { DataflowJob, Flow } from './dataflow/flow.ts';
export type { Files, MapReduceJob, Round, Rounds } from './mapreduce/rounds.ts';
export type { JobFunction } from './scheduler/functions.ts';
