/**
 * Checks a finished trial for trouble that its data does not show: a process that has exited, a bug in the user's
 * function for a request, or a request that has gone to the wrong instance.
 */
import { UsageError } from '../../base/errors.ts';
import { describeThrown } from '../../base/mistake.ts';
import { type Poll, now } from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';
import type { Response } from './response.ts';
import type { RunningApp } from './running-app.ts';
import type { TrialPlan, TrialRecord } from './trial-plan.ts';

/** The sockets of a process close a moment before its exit is noticed. This is how long a trial waits for that. */
const EXIT_NOTICE_MS = 100;

/** Looks for an exit only if there is a reason to suspect one: a missing response, or a fault. */
export async function hasInstanceExited(
  app: RunningApp,
  { fault }: TrialPlan,
  responses: readonly Response[],
): Promise<boolean> {
  const lacksResponse = responses.some(({ isLost }) => isLost);
  if (!lacksResponse && fault === undefined) return false;
  const isAnyDown = async (): Promise<boolean> => (await app.listDown()).length > 0;
  return app.traffic.until(isAnyDown, lacksResponse ? EXIT_NOTICE_MS : 0);
}

/** A worker may just pause after an error, so this waits as long as for a request until each queue is polled again. */
export async function haveAllWorkersStopped(
  { traffic, profile, timeoutMs }: RunningApp,
  requests: readonly string[],
): Promise<boolean> {
  const sinceMs = now();
  const polls = profile.jobs.list(requests).flatMap((job) => job.polls);
  const hasComeAgain = (poll: Poll): boolean =>
    traffic.allStatements.some((sent) => sent.poll === poll && (sent.isOpen || sent.atMs > sinceMs));
  return !(await traffic.until(() => polls.every(hasComeAgain), timeoutMs));
}

/**
 * Checks two things that are certain only if a request has run by itself. Throws a UsageError if the user's function
 * for the request has a bug. Records in the profile if the request went to another instance than it was given.
 */
export function inspectSingleRequest(
  name: string,
  plan: TrialPlan,
  { responses, sent, instances }: TrialRecord,
  profile: AppProfile,
): void {
  const [{ bug }] = responses;
  // After a pause or a fault, the function may only have tripped over an unusual response.
  if (bug !== undefined && plan.breakpoint === undefined)
    throw new UsageError(`the request "${name}": ${describeThrown(bug)}`);
  const senders = sent.filter(({ isJob }) => !isJob).map(({ from }) => from);
  if (senders.length > 0 && !senders.includes(instances[0])) profile.data.ignoresInstance = true;
}
