/**
 * Wrong on purpose: every attempt of a task adds to the accumulators. A backup task, or a task that runs again because
 * its output was lost, counts its records a second time. The output is still right.
 */
import type { NodeProgram } from '../../../harness/node/program.ts';
import { Commits, type Commit } from '../../batch/commits.ts';
import type { Count } from '../../batch/protocol.ts';
import { examples } from '../../lib/batch-jobs/index.ts';
import { dataflowNode } from '../node.ts';

class PerAttempt extends Commits {
  protected override count({ source, counters }: Count, from: Commit): void {
    const { stageAttempt, attempt } = from.by;
    super.count({ source: `${source}/${stageAttempt}/${attempt}`, counters }, from);
  }
}

export const node: NodeProgram = dataflowNode(examples, { Commits: PerAttempt });
