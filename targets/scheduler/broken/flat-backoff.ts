/**
 * Wrong on purpose: every retry waits only as long as the first.
 *
 * The third attempt starts too early. A job uses up its attempts during an outage that it was meant to outlast.
 */
import type { Job } from '../../../checkers/computation/scheduler/records.ts';
import { Jobs } from '../jobs.ts';
import { schedulerProgram } from '../node.ts';

class FlatBackoff extends Jobs {
  protected override backoffMs({ spec }: Job): number {
    return spec.backoffMs;
  }
}

export const node = schedulerProgram({ Jobs: FlatBackoff });
