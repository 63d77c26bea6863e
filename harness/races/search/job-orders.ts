/**
 * Runs the additional serial orders of requests that have background *jobs*, which workers take from a queue. In a
 * plain *serial order*, one request and all its jobs finish before the other request begins. But a correct application
 * may also do the same steps in these orders, so their data must count as correct too:
 *
 * - The jobs of one request run in another order.
 * - A request runs between another request and its job, as when an order is cancelled before it is shipped.
 *
 * Each such run has to wait for the workers to poll, so submit.ts asks for them only after a race has looked wrong.
 * This file also plans the races that only the second kind of order makes possible.
 */
import type { AppSession, Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-plan.ts';
import { otherPosition } from '../judge/evidence.ts';
import { listStatements } from '../observation/observation.ts';
import { type TableRef, isInserted, listTables } from '../observation/state.ts';
import {
  type ObservedStatement,
  hasSameReply,
  isClaim,
  reads,
  touchesData,
  writes,
} from '../observation/statement.ts';
import { listJobStarts } from '../planning/breakpoints.ts';
import type { HoldPlanner } from '../planning/holds.ts';
import type { AppProfile } from '../profile/profile.ts';
import type { SerialRuns } from './experiment.ts';
import { repeatSerialRun } from './repeat.ts';

/**
 * Returns the runs of the additional orders, without the runs that are not repeatable or that show a bug themselves.
 */
export async function runJobOrders(
  session: AppSession,
  serialRuns: SerialRuns,
  precautions: Precautions,
): Promise<Trial[]> {
  const { profile } = session;
  const { orders, alone } = serialRuns;
  const isPair = orders.length > 0;
  const haveJobs = alone.map(({ requests }) => profile.jobs.find(requests[0]) !== undefined);
  const runs: Trial[] = [];
  // The index of a plain run is the position, in the pair, of the request that comes first in that run.
  for (const [first, plainRun] of (isPair ? orders : alone).entries()) {
    const plans = isPair ? planForPair(serialRuns, first, haveJobs, profile) : planForSingle(alone, profile);
    for (const plan of plans) {
      const run = await session.run(plainRun.requests, plan, precautions);
      // If a second worker has taken the held job too, the run is a race and not a serial order.
      if (plan.breakpoint !== undefined && countTakenJobs(run) > countTakenJobs(plainRun)) continue;
      if (isPair && overwritesBlindly(run, plainRun, first, profile)) continue;
      const { difference } = await repeatSerialRun(session, run, plan, precautions);
      if (difference === undefined) runs.push(run);
    }
  }
  return runs;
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
  if (countTakenJobs(run) !== countTakenJobs(plainRun)) return false;
  const jobStatements = listStatements(plainRun, first)
    .filter(({ isJob, role }) => isJob && role === 'work')
    .filter((statement) => touchesData(statement) && !queues.owns(statement));
  const secondStatements = listStatementsWithoutJobs(run, otherPosition(first));
  const isWrittenByBoth = (table: TableRef): boolean =>
    anyWrites(jobStatements, table) && anyWrites(secondStatements, table);
  if (!run.changes.some((row) => !isInserted(row) && isWrittenByBoth(row))) return false;
  return jobStatements.every((plain) =>
    run.sent.some((statement) => statement.name === plain.name && hasSameReply(plain, statement)),
  );
}

/**
 * Plans the races between the second request of a pair and the job of the first request. For example, `cancel` reads
 * that the order from `buy` is not shipped, and is then held while the job ships the order.
 *
 * @param orders the plain serial orders of the pair
 * @returns the plans, and the serial runs with deferred jobs from which the plans were derived
 */
export async function planRacesWithDeferredJobs(
  session: AppSession,
  orders: readonly Trial[],
  precautions: Precautions,
  planner: HoldPlanner,
): Promise<{ runs: Trial[]; plans: TrialPlan[] }> {
  const { profile } = session;
  const runs: Trial[] = [];
  const plans: TrialPlan[] = [];
  for (const [first, plainRun] of orders.entries()) {
    if (!canDeferJobs(plainRun, first, profile) || !secondSeesFirst(plainRun, first, profile)) continue;
    const second = otherPosition(first);
    const run = await session.run(
      plainRun.requests,
      { order: [first, second], defersJobs: true },
      precautions,
    );
    // A plan's order begins with the held request. With `defersJobs`, the other request still runs before it.
    const plan = { order: [second, first], serialRuns: [...orders, run], defersJobs: true };
    const holds = planner.listHolds([run, plainRun], second).filter(({ isJob }) => !isJob);
    runs.push(run);
    plans.push(...holds.map((breakpoint) => ({ ...plan, breakpoint })));
  }
  return { runs, plans };
}

/** Whether the second request reads, updates or deletes from a table that the first request has changed itself. */
function secondSeesFirst(plainRun: Trial, first: number, { queues }: AppProfile): boolean {
  const firstStatements = listStatementsWithoutJobs(plainRun, first).filter(
    (statement) => !queues.owns(statement),
  );
  const secondStatements = listStatementsWithoutJobs(plainRun, otherPosition(first));
  const secondNonInserts = secondStatements.filter(({ traits }) => traits.verb !== 'insert');
  const isSeenBySecond = (table: TableRef): boolean =>
    secondStatements.some((statement) => reads(statement, table)) || anyWrites(secondNonInserts, table);
  return listTables(plainRun.changes).some(
    (table) => isSeenBySecond(table) && anyWrites(firstStatements, table),
  );
}

/** Whether the search can delay the request's job by holding back the workers' polls. It cannot delay a timer. */
function canDeferJobs({ requests }: Trial, position: number, { jobs }: AppProfile): boolean {
  return jobs.hasWorker(requests[position]) && jobs.mayGate(requests);
}

/** Counts the polls that have found a job. Blocking commands are left out, because each idle worker may wake up. */
function countTakenJobs({ sent }: Trial): number {
  return sent.filter((statement) => isClaim(statement) && statement.poll?.isBlocking === false).length;
}

function listStatementsWithoutJobs(run: Trial, position: number): ObservedStatement[] {
  return listStatements(run, position).filter(({ isJob }) => !isJob);
}

function anyWrites(statements: readonly ObservedStatement[], table: TableRef): boolean {
  return statements.some((statement) => writes(statement, table));
}
