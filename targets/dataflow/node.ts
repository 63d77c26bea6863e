/** A node of the dataflow engine, for the example jobs or for those of a user's module. */
import type { NodeProgram } from '../../harness/node/program.ts';
import { dataflowExamples } from '../lib/batch-jobs/index.ts';
import { batchNode, type JobModule, type Replacements } from '../batch/node.ts';
import { dataflow } from './flow.ts';

/** Creates the node program of a `dataflow` cluster that can run the given jobs. */
export function dataflowNode(jobs: JobModule, replaced?: Replacements): NodeProgram {
  return batchNode('dataflow', dataflow, jobs, replaced);
}

export const node: NodeProgram = dataflowNode(dataflowExamples);
