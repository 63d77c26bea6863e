/**
 * Wrong on purpose: a retry enters the queue with the default priority.
 *
 * After one failure, an urgent job waits behind jobs that matter less.
 */
import type { Job } from '../../../checkers/computation/scheduler/records.ts';
import { Jobs } from '../jobs.ts';
import { schedulerProgram } from '../node.ts';

class DemotedRetry extends Jobs {
  protected override priorityOf(job: Job): number {
    return job.attempts.length === 0 ? super.priorityOf(job) : 0;
  }
}

export const node = schedulerProgram({ Jobs: DemotedRetry });
