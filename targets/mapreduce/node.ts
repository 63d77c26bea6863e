/** A node of the MapReduce engine, for the example jobs or for those of a user's module. */
import type { NodeProgram } from '../../harness/node/program.ts';
import { mapReduceExamples } from '../lib/batch-jobs/index.ts';
import { batchNode, type JobModule, type Replacements } from '../batch/node.ts';
import { mapReduce } from './rounds.ts';

/** Creates the node program of a `mapreduce` cluster that can run the given jobs. */
export function mapReduceNode(jobs: JobModule, replaced?: Replacements): NodeProgram {
  return batchNode('mapreduce', mapReduce, jobs, replaced);
}

export const node: NodeProgram = mapReduceNode(mapReduceExamples);
