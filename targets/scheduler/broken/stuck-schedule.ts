/**
 * Wrong on purpose: a schedule that is added again counts as a copy of the request that first added it.
 *
 * The request is accepted, but a schedule that was removed never runs again.
 */
import type { Moment, Rule, Schedule } from '../../../checkers/computation/scheduler/records.ts';
import { schedulerProgram } from '../node.ts';
import { Schedules } from '../schedules.ts';

class StuckSchedule extends Schedules {
  override submit(id: string, rule: Rule, now: Moment): Schedule {
    return this.byId.get(id) ?? super.submit(id, rule, now);
  }
}

export const node = schedulerProgram({ Schedules: StuckSchedule });
