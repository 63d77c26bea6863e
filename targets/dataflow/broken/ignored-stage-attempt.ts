/**
 * Wrong on purpose: the master identifies the attempt that may commit by its number alone. That rejects a backup task.
 * But numbers begin at 1 again in each stage attempt, so a task left over from an earlier one commits as well.
 */
import type { NodeProgram } from '../../../harness/node/program.ts';
import { Commits, type AttemptId } from '../../batch/commits.ts';
import { examples } from '../../lib/batch-jobs/index.ts';
import { dataflowNode } from '../node.ts';

class ByNumber extends Commits {
  protected override mayCommit(id: AttemptId): boolean {
    return super.mayCommit(id) || this.tasksOf(id.stage).get(id.task)?.by.attempt === id.attempt;
  }
}

export const node: NodeProgram = dataflowNode(examples, { Commits: ByNumber });
