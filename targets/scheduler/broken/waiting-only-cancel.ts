/**
 * Wrong on purpose: cancelling only takes a job out of the waiting line.
 *
 * The client is told that a running job is cancelled, and its worker then commits the effect.
 */
import type { Job, Moment } from '../../../checkers/computation/scheduler/records.ts';
import { Jobs } from '../jobs.ts';
import { schedulerProgram } from '../node.ts';

class WaitingOnlyCancel extends Jobs {
  override cancel(job: Job, now: Moment): void {
    if (job.state !== 'running') super.cancel(job, now);
  }
}

export const node = schedulerProgram({ Jobs: WaitingOnlyCancel });
