/**
 * Wrong on purpose: the first dependency that is done releases a job.
 *
 * Chains of jobs work. A job that joins two branches starts while the slower branch still runs.
 */
import type { Job } from '../../../checkers/computation/scheduler/records.ts';
import { Jobs } from '../jobs.ts';
import { schedulerProgram } from '../node.ts';

class AnyDependency extends Jobs {
  protected override isUnblocked({ spec: { after }, unmet }: Job): boolean {
    return after.length === 0 || unmet.length < after.length;
  }
}

export const node = schedulerProgram({ Jobs: AnyDependency });
