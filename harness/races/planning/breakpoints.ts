/** Where a single request meets a fault or its own jobs, as a run of that request alone shows. */
import type { Breakpoint, Observation } from '../observation/observation.ts';
import { isClaim, isCommit, tookEffect } from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';
import { type Step, listSteps, toBreakpoints } from './steps.ts';

/** Each write and commit of the request and its jobs. A poll that fails is only sent again. */
export function listBreaks(alone: Observation, profile: AppProfile): Breakpoint[] {
  return toBreakpoints(listTypicalWrites(alone, profile).filter(({ statement }) => !isClaim(statement)));
}

/** The statements that make a change permanent. What a transaction writes is lost with its connection. */
export function listEffects(alone: Observation, profile: AppProfile): Breakpoint[] {
  const writes = listTypicalWrites(alone, profile).filter(({ statement }) => tookEffect(statement));
  return toBreakpoints(writes.filter(({ statement }) => isCommit(statement) || !statement.continues));
}

/** The first statement of each job. There is none if the worker has only read the job, so that others can too. */
export function listJobStarts(alone: Observation, profile: AppProfile): Breakpoint[] {
  const steps = listRelatedSteps(alone, profile).filter(
    ({ statement, reads }) => statement.isJob && reads.length > 0,
  );
  const takesJob = ({ statement }: Step): boolean =>
    isClaim(statement) && !statement.reading.tables?.every(([action]) => action === 'read');
  const firsts = steps.filter((_, at) => at === 0 || takesJob(steps[at - 1]));
  return toBreakpoints(firsts.filter(({ statement }) => statement.role === 'work'));
}

/** The last statement for each service that comes before the breakpoint, and writes nothing. */
export function listReadsBefore(
  alone: Observation,
  breakpoint: Breakpoint,
  profile: AppProfile,
): Breakpoint[] {
  const steps = cutBefore(listSteps(alone, 0, profile), breakpoint);
  const reads = steps.filter(({ writes, statement }) => writes.length === 0 && statement.template !== '');
  return toBreakpoints([...new Map(reads.map((step) => [step.statement.service, step])).values()]);
}

/** The statements that the request at this position sends to the breakpoint's service before the breakpoint. */
export function listEarlier(
  run: Observation,
  position: number,
  breakpoint: Breakpoint,
  profile: AppProfile,
): Breakpoint[] {
  const steps = cutBefore(listSteps(run, position, profile), breakpoint);
  return toBreakpoints(
    steps.filter(({ statement, reads }) => statement.service === breakpoint.service && reads.length > 0),
  );
}

function cutBefore(steps: readonly Step[], { name, occurrence }: Breakpoint): Step[] {
  const end = steps.findIndex((step) => step.statement.name === name && step.occurrence === occurrence);
  return steps.slice(0, end);
}

function listRelatedSteps(alone: Observation, profile: AppProfile): Step[] {
  return listSteps(alone, 0, profile).filter(
    ({ statement }) => !profile.jobs.isUnrelated(alone.requests[0], statement),
  );
}

/** A blocking command is at the server before its job is, so nothing can be timed by it. */
function listTypicalWrites(alone: Observation, profile: AppProfile): Step[] {
  return listRelatedSteps(alone, profile).filter(
    ({ statement, writes }) => writes.length > 0 && !statement.poll?.isBlocking,
  );
}
