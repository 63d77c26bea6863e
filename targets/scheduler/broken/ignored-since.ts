/**
 * Wrong on purpose: the queue forgets jobs and schedules, and treats every request that it does not know as new.
 *
 * A late copy of a submission runs its job again, and a late copy of a removal stops the schedule's successor.
 */
import { Execution } from '../commands.ts';
import { schedulerProgram } from '../node.ts';

class IgnoredSince extends Execution {
  protected override isOlderThan(): boolean {
    return false;
  }
}

export const node = schedulerProgram({ Execution: IgnoredSince });
