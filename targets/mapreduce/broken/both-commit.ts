/**
 * Wrong on purpose: the master commits every attempt that succeeds. If a straggler and its backup both end, their
 * records are in the output twice.
 */
import type { NodeProgram } from '../../../harness/node/program.ts';
import { Commits } from '../../batch/commits.ts';
import { examples } from '../../lib/batch-jobs/index.ts';
import { mapReduceNode } from '../node.ts';

class EveryAttempt extends Commits {
  protected override mayCommit(): boolean {
    return true;
  }
}

export const node: NodeProgram = mapReduceNode(examples, { Commits: EveryAttempt });
