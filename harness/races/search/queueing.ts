/**
 * Tells a schedule in which the two requests have never overlapped. Equal copies often queue on one lock, such as that
 * of the paying account, while two different requests would not. A pass of such a pair says little.
 */
import type { Trial } from '../execution/app-session.ts';
import type { Schedule } from '../observation/observation.ts';
import { type Step, listSteps, overlap } from '../planning/steps.ts';
import type { AppProfile } from '../profile/profile.ts';

/** Whether the second request has waited for a lock before it did anything that conflicts with the held request. */
export function hasOnlyQueued(
  { order: [held, second] }: Schedule,
  trial: Trial,
  profile: AppProfile,
): boolean {
  const steps = listSteps(trial, second, profile);
  const waitAt = steps.findIndex(({ statement }) => trial.waited.includes(statement));
  if (waitAt < 0) return false;
  const heldSteps = listSteps(trial, held, profile);
  const heldWrites = heldSteps.flatMap(({ writes }) => writes);
  const heldReads = heldSteps.flatMap(({ reads }) => reads);
  const conflicts = ({ reads, writes }: Step): boolean =>
    overlap([...reads, ...writes], heldWrites) || overlap(writes, heldReads);
  return !steps.slice(0, waitAt).some(conflicts);
}
