/**
 * Recognises a race that has tested little, because a database lock kept the two requests apart. In a race, the search
 * holds one request before a statement, and sends the second request meanwhile. Two copies of one request often just
 * queue on a lock, such as that of the paying account, although two different requests might overlap. pair.ts marks a
 * pair whose races all went like that, so that the report can say so.
 */
import type { Trial } from '../execution/app-session.ts';
import type { Schedule } from '../observation/observation.ts';
import { type Step, listSteps, tablesOverlap } from '../planning/steps.ts';
import type { AppProfile } from '../profile/profile.ts';

/**
 * Whether the second request has waited for a lock before it sent any statement that conflicts with the held request.
 * Two statements conflict if they touch the same table, and at least one of them writes.
 */
export function hasOnlyQueued(schedule: Schedule, trial: Trial, profile: AppProfile): boolean {
  const [heldPosition, secondPosition] = schedule.order;
  const secondSteps = listSteps(trial, secondPosition, profile);
  const firstWaitIndex = secondSteps.findIndex(({ statement }) => trial.waited.includes(statement));
  if (firstWaitIndex < 0) return false;
  const heldSteps = listSteps(trial, heldPosition, profile);
  const heldWrites = heldSteps.flatMap(({ writes }) => writes);
  const heldReads = heldSteps.flatMap(({ reads }) => reads);
  const conflicts = ({ reads, writes }: Step): boolean =>
    tablesOverlap([...reads, ...writes], heldWrites) || tablesOverlap(writes, heldReads);
  return !secondSteps.slice(0, firstWaitIndex).some(conflicts);
}
