/**
 * Chooses the breakpoints at which a single request meets a fault, or is held while its own jobs run. The functions
 * read the statements of an undisturbed run. holds.ts chooses the breakpoints for a pair.
 */
import type { Breakpoint, Observation } from '../observation/observation.ts';
import { type ObservedStatement, isClaim, isCommit, tookEffect } from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';
import { type Step, listSteps, toBreakpoints } from './steps.ts';

/**
 * Returns where to break the connection: before each write and commit of the request and its jobs. Claims are left
 * out, because a worker whose poll fails simply polls again.
 */
export function listBreaks(aloneRun: Observation, profile: AppProfile): Breakpoint[] {
  return toBreakpoints(listWrites(aloneRun, profile).filter(({ statement }) => !isClaim(statement)));
}

/**
 * Returns the statements that make a change permanent: commits, and writes outside a transaction. A write inside a
 * transaction is not among them, because it is rolled back if the connection or the process dies.
 */
export function listEffects(aloneRun: Observation, profile: AppProfile): Breakpoint[] {
  const writes = listWrites(aloneRun, profile).filter(({ statement }) => tookEffect(statement));
  return toBreakpoints(writes.filter(({ statement }) => isCommit(statement) || !statement.continues));
}

/**
 * Returns the first statement of each job after the job's claim. Holding a job there lets the next job overtake it.
 * A claim that only reads gives no such breakpoint, because the job stays in its queue for other workers to take.
 */
export function listJobStarts(aloneRun: Observation, profile: AppProfile): Breakpoint[] {
  const jobSteps = listRelatedSteps(aloneRun, profile).filter(
    ({ statement, reads }) => statement.isJob && reads.length > 0,
  );
  const starts = jobSteps.filter(
    (_, index) => index === 0 || isExclusiveClaim(jobSteps[index - 1].statement),
  );
  return toBreakpoints(starts.filter(({ statement }) => statement.role === 'work'));
}

/**
 * Returns, for each service, the request's last statement before `breakpoint` that writes nothing. A broken connection
 * there shows whether the request makes the write at `breakpoint` even when it fails, as it would for a log entry.
 */
export function listReadsBefore(
  aloneRun: Observation,
  breakpoint: Breakpoint,
  profile: AppProfile,
): Breakpoint[] {
  const steps = takeStepsBefore(listSteps(aloneRun, 0, profile), breakpoint);
  const reads = steps.filter(({ writes, statement }) => writes.length === 0 && runsAnything(statement));
  const lastReadByService = new Map(reads.map((step) => [step.statement.service, step]));
  return toBreakpoints([...lastReadByService.values()]);
}

/**
 * Returns the statements on data that `run.requests[position]` sends to the service of `breakpoint`, before that
 * breakpoint. A pair whose requests share one connection is held at these statements too (search/interleavings.ts).
 */
export function listEarlierBreakpoints(
  run: Observation,
  position: number,
  breakpoint: Breakpoint,
  profile: AppProfile,
): Breakpoint[] {
  const steps = takeStepsBefore(listSteps(run, position, profile), breakpoint);
  return toBreakpoints(
    steps.filter(({ statement, reads }) => statement.service === breakpoint.service && reads.length > 0),
  );
}

/** A message of the database's protocol that runs no command has an empty template. */
function runsAnything({ template }: ObservedStatement): boolean {
  return template !== '';
}

/** Whether the statement takes a job and also writes or locks, so that no other worker can take the same job. */
function isExclusiveClaim(statement: ObservedStatement): boolean {
  const onlyReads = statement.reading.tables?.every(([action]) => action === 'read') === true;
  return isClaim(statement) && !onlyReads;
}

/** If the breakpoint is not among the steps, this returns all steps but the last. */
function takeStepsBefore(steps: readonly Step[], { name, occurrence }: Breakpoint): Step[] {
  const end = steps.findIndex((step) => step.statement.name === name && step.occurrence === occurrence);
  return steps.slice(0, end);
}

/** Returns the steps of the request and its jobs, without statements of timers that fell into the run by chance. */
function listRelatedSteps(aloneRun: Observation, profile: AppProfile): Step[] {
  const [request] = aloneRun.requests;
  return listSteps(aloneRun, 0, profile).filter(
    ({ statement }) => !profile.jobs.isUnrelated(request, statement),
  );
}

/**
 * Returns the steps that write or commit. A blocking command such as `BRPOP` is left out: it reaches the server before
 * the request has begun, so a breakpoint cannot catch it.
 */
function listWrites(aloneRun: Observation, profile: AppProfile): Step[] {
  return listRelatedSteps(aloneRun, profile).filter(
    ({ statement, writes }) => writes.length > 0 && !statement.poll?.isBlocking,
  );
}
