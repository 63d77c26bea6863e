/**
 * With jobs, there are more serial orders than "each request with its jobs, and then the other". A request may come
 * between another request and its job, as when an order is cancelled before it is shipped. And the jobs of one request
 * may run in any order. These runs cost polls, so they are only made where they can matter.
 */
import type { AppSession, Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-runner.ts';
import { listStatements } from '../observation/observation.ts';
import { type InTable, isInserted, listTables } from '../observation/state.ts';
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
import { repeat } from './repeat.ts';

const listWithoutJobs = (run: Trial, position: number): ObservedStatement[] =>
  listStatements(run, position).filter(({ isJob }) => !isJob);
const anyWrites = (statements: readonly ObservedStatement[], table: InTable): boolean =>
  statements.some((statement) => writes(statement, table));

export async function runJobOrders(
  session: AppSession,
  { orders, alone }: SerialRuns,
  precautions: Precautions,
): Promise<Trial[]> {
  const { profile } = session;
  const isPair = orders.length > 0;
  const haveJobs = alone.map(({ requests }) => profile.jobs.find(requests[0]) !== undefined);
  const listPlans = (first: number): TrialPlan[] => {
    const starts = listJobStarts(alone[first], profile);
    if (!isPair) return starts.map((breakpoint) => ({ order: [0], breakpoint, serialRuns: alone }));
    const order = [first, 1 - first];
    // If both requests have jobs, a hold would let the later job overtake the earlier job.
    const held = haveJobs[1 - first]
      ? []
      : starts.map((breakpoint) => ({ order, breakpoint, serialRuns: orders }));
    return canDefer(orders[first], first, profile) ? [{ order, defersJobs: true }, ...held] : held;
  };
  const runs: Trial[] = [];
  for (const [first, plain] of (isPair ? orders : alone).entries())
    for (const plan of listPlans(first)) {
      const run = await session.run(plain.requests, plan, precautions);
      if (plan.breakpoint !== undefined && countClaims(run) > countClaims(plain)) continue;
      if (isPair && overwritesBlindly(run, plain, first, profile)) continue;
      if ((await repeat(session, run, plan, precautions)).difference === undefined) runs.push(run);
    }
  return runs;
}

/**
 * The schedules in which a request sees what the other request has written, and is then held while the job of that
 * request runs. Also returns the serial runs that they come from.
 */
export async function planBetween(
  session: AppSession,
  orders: readonly Trial[],
  precautions: Precautions,
  planner: HoldPlanner,
): Promise<{ runs: Trial[]; plans: TrialPlan[] }> {
  const { profile } = session;
  const found = { runs: [] as Trial[], plans: [] as TrialPlan[] };
  for (const [first, plain] of orders.entries()) {
    if (!canDefer(plain, first, profile)) continue;
    const ofFirst = listWithoutJobs(plain, first).filter((statement) => !profile.queues.owns(statement));
    const ofSecond = listWithoutJobs(plain, 1 - first);
    const updates = ofSecond.filter(({ traits }) => traits.verb !== 'insert');
    const isSeen = (table: InTable): boolean =>
      ofSecond.some((statement) => reads(statement, table)) || anyWrites(updates, table);
    if (
      !listTables(plain.changes)
        .filter(isSeen)
        .some((table) => anyWrites(ofFirst, table))
    )
      continue;
    const run = await session.run(
      plain.requests,
      { order: [first, 1 - first], defersJobs: true },
      precautions,
    );
    const plan = { order: [1 - first, first], serialRuns: [...orders, run], defersJobs: true };
    const holds = planner.listHolds([run, plain], 1 - first).filter(({ isJob }) => !isJob);
    found.runs.push(run);
    found.plans.push(...holds.map((breakpoint) => ({ ...plan, breakpoint })));
  }
  return found;
}

function canDefer({ requests }: Trial, first: number, { jobs }: AppProfile): boolean {
  return jobs.hasWorker(requests[first]) && jobs.mayGate(requests);
}

/** There are more if a second worker has taken the job that was held. */
function countClaims({ sent }: Trial): number {
  return sent.filter(isClaim).filter(({ poll }) => poll?.isBlocking === false).length;
}

/** Whether the job has written where the other request has, and nothing in its replies has told it of that request. */
function overwritesBlindly(run: Trial, plain: Trial, first: number, { queues }: AppProfile): boolean {
  if (countClaims(run) !== countClaims(plain)) return false;
  const work = listStatements(plain, first).filter(({ isJob, role }) => isJob && role === 'work');
  const job = work.filter(touchesData).filter((statement) => !queues.owns(statement));
  const ofOther = listWithoutJobs(run, 1 - first);
  const updated = run.changes.filter((row) => !isInserted(row));
  if (!updated.some((row) => anyWrites(job, row) && anyWrites(ofOther, row))) return false;
  return job.every((statement) =>
    run.sent.some((other) => other.name === statement.name && hasSameReply(statement, other)),
  );
}
