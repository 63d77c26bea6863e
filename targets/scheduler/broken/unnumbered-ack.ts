/**
 * Wrong on purpose: an acknowledgement names only the job, and counts for its latest attempt.
 *
 * A slow worker's attempt expires, and a second worker takes the job. The first one's acknowledgement ends the job,
 * and the second one's looks like a copy of it. Both workers are told that their effect counts.
 */
import type { Attempt, Job } from '../../../checkers/computation/scheduler/records.ts';
import { Jobs } from '../jobs.ts';
import { schedulerProgram } from '../node.ts';

class UnnumberedAck extends Jobs {
  override attemptOf(job: Job): Attempt | undefined {
    return job.attempts.at(-1);
  }
}

export const node = schedulerProgram({ Jobs: UnnumberedAck });
