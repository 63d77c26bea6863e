/**
 * Runs the additional serial orders of requests that have jobs. In a plain serial order, one request and its jobs
 * finish before the other request begins. But the data of these orders must count as correct too:
 *
 * - The jobs of one request run in another order.
 * - A request runs between another request and its job, as when an order is cancelled before it is shipped.
 *
 * Such an order is forced by holding a job before its first statement, or by deferring all jobs until both requests
 * have responded. `first` is the position of the request that begins.
 */
import type { AppSession, Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-plan.ts';
import { otherPosition } from '../judge/evidence.ts';
import { listStatements } from '../observation/observation.ts';
import { type TableRef, isInserted } from '../observation/state.ts';
import {
  type ObservedStatement,
  hasSameReply,
  isClaim,
  touchesData,
  writes,
} from '../observation/statement.ts';
import { listJobStarts } from '../planning/breakpoints.ts';
import type { AppProfile } from '../profile/profile.ts';
import type { SerialRuns } from './experiment.ts';
import { repeatSerialRun } from './repeat.ts';

/** Returns the runs of the additional orders, except those that are not repeatable or that show a bug themselves. */
export async function runJobOrders(
  session: AppSession,
  serialRuns: SerialRuns,
  precautions: Precautions,
): Promise<Trial[]> {
  const { profile } = session;
  const { alone, orders } = serialRuns;
  const isPair = orders.length > 0;
  const plainRuns = isPair ? orders : [alone[0]];
  const haveJobs = alone.map(({ requests }) => profile.jobs.find(requests[0]) !== undefined);
  const runs: Trial[] = [];
  for (const [first, plainRun] of plainRuns.entries()) {
    const plans = isPair ? planForPair(serialRuns, first, haveJobs, profile) : planForSingle(alone, profile);
    for (const plan of plans) {
      const run = await session.run(plainRun.requests, plan, precautions);
      if (isHeldJobTakenTwice(run, plan, plainRun)) continue;
      if (isPair && overwritesBlindly(run, plainRun, first, profile)) continue;
      const { difference } = await repeatSerialRun(session, run, plan, precautions);
      if (difference === undefined) runs.push(run);
    }
  }
  return runs;
}

/** Whether a second worker has taken the held job too. The run is then a race, and not a serial order. */
function isHeldJobTakenTwice(run: Trial, plan: TrialPlan, plainRun: Trial): boolean {
  return plan.breakpoint !== undefined && countTakenJobs(run) > countTakenJobs(plainRun);
}

/** Holds each job before its first statement, so that the request's other jobs overtake it. */
function planForSingle(alone: readonly Trial[], profile: AppProfile): TrialPlan[] {
  return listJobStarts(alone[0], profile).map((breakpoint) => ({
    order: [0],
    breakpoint,
    serialRuns: alone,
  }));
}

/**
 * Plans the orders in which the second request runs before a job of the first request: either before any worker has
 * taken the job, or while the job is held before its first statement.
 *
 * @param haveJobs for each position in the pair: whether that request has jobs
 */
function planForPair(
  { orders, alone }: SerialRuns,
  first: number,
  haveJobs: readonly boolean[],
  profile: AppProfile,
): TrialPlan[] {
  const second = otherPosition(first);
  const order = [first, second];
  // If both requests have jobs, a hold would let the later job overtake the earlier job, which is not an allowed order.
  const jobStarts = haveJobs[second] ? [] : listJobStarts(alone[first], profile);
  const holds = jobStarts.map((breakpoint) => ({ order, breakpoint, serialRuns: orders }));
  return canDeferJobs(orders[first], first, profile) ? [{ order, defersJobs: true }, ...holds] : holds;
}

/**
 * Whether the first request's job has updated a table that the second request writes too, without noticing that
 * request. For example, a job sets `state = 'shipped'` on a cancelled order. The job cannot have checked the state if
 * it got the same replies as in the plain order. Such a run shows a bug, and must not count as correct.
 */
function overwritesBlindly(run: Trial, plainRun: Trial, first: number, { queues }: AppProfile): boolean {
  // With more or fewer jobs than in the plain order, the second request has had an effect on the jobs.
  if (countTakenJobs(run) !== countTakenJobs(plainRun)) return false;
  const jobStatements = listStatements(plainRun, first)
    .filter(({ isJob, role }) => isJob && role === 'work')
    .filter((statement) => touchesData(statement) && !queues.usesOnlyInternalData(statement));
  const secondStatements = listStatementsWithoutJobs(run, otherPosition(first));
  const isWrittenByBoth = (table: TableRef): boolean =>
    anyWrites(jobStatements, table) && anyWrites(secondStatements, table);
  const changesSharedRow = run.changes.some((row) => !isInserted(row) && isWrittenByBoth(row));
  const getsSameReply = (plain: ObservedStatement): boolean =>
    run.sent.some((statement) => statement.name === plain.name && hasSameReply(plain, statement));
  return changesSharedRow && jobStatements.every(getsSameReply);
}

/** Whether the search can delay the request's job by holding back the workers' polls. It cannot delay a timer. */
export function canDeferJobs({ requests }: Trial, position: number, { jobs }: AppProfile): boolean {
  return jobs.hasWorker(requests[position]) && jobs.mayGate(requests);
}

/** Counts the polls that have found a job. Blocking commands are left out, because each idle worker may wake up. */
function countTakenJobs({ sent }: Trial): number {
  return sent.filter((statement) => isClaim(statement) && statement.poll?.isBlocking === false).length;
}

export function listStatementsWithoutJobs(run: Trial, position: number): ObservedStatement[] {
  return listStatements(run, position).filter(({ isJob }) => !isJob);
}

export function anyWrites(statements: readonly ObservedStatement[], table: TableRef): boolean {
  return statements.some((statement) => writes(statement, table));
}
