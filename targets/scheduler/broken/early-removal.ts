/**
 * Wrong on purpose: a job leaves the queue when a worker takes it.
 *
 * If the worker dies, or the answer never reaches it, no timeout brings the job back.
 */
import type { Job } from '../../../checkers/computation/scheduler/records.ts';
import { Jobs } from '../jobs.ts';
import { schedulerProgram } from '../node.ts';

class EarlyRemoval extends Jobs {
  protected override enqueue(job: Job): void {
    if (job.state !== 'running') super.enqueue(job);
  }
}

export const node = schedulerProgram({ Jobs: EarlyRemoval });
