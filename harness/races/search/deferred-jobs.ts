/**
 * Plans the races between the second request of a pair and the job of the first. For example, `buy` creates an order
 * and a job that ships it. `cancel` reads that the order is not shipped, and is held while the job ships it.
 *
 * A plain serial order cannot show where to hold `cancel`, because there the job finishes before `cancel` begins. So
 * the pair runs once more with deferred jobs, which begin only after both requests have responded.
 */
import type { AppSession, Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-plan.ts';
import { otherPosition } from '../judge/evidence.ts';
import { type TableRef, listTables } from '../observation/state.ts';
import { reads } from '../observation/statement.ts';
import type { HoldPlanner } from '../planning/holds.ts';
import type { AppProfile } from '../profile/profile.ts';
import { anyWrites, canDeferJobs, listStatementsWithoutJobs } from './job-orders.ts';

/**
 * @param orders the plain serial orders of the pair. `orders[i]` begins with request `i`.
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
    if (!canDeferJobs(plainRun, first, profile) || !secondUsesDataOfFirst(plainRun, first, profile)) continue;
    const second = otherPosition(first);
    const deferringPlan = { order: [first, second], defersJobs: true };
    const run = await session.run(plainRun.requests, deferringPlan, precautions);
    // A plan's order begins with the held request. With `defersJobs`, the other request still runs before it.
    const plan = { order: [second, first], serialRuns: [...orders, run], defersJobs: true };
    const holds = planner.listHolds([run, plainRun], second).filter(({ isJob }) => !isJob);
    runs.push(run);
    plans.push(...holds.map((breakpoint) => ({ ...plan, breakpoint })));
  }
  return { runs, plans };
}

/** Whether the second request reads, updates or deletes from a table that the first request itself changes. */
function secondUsesDataOfFirst(plainRun: Trial, first: number, { queues }: AppProfile): boolean {
  const firstStatements = listStatementsWithoutJobs(plainRun, first).filter(
    (statement) => !queues.usesOnlyInternalData(statement),
  );
  const secondStatements = listStatementsWithoutJobs(plainRun, otherPosition(first));
  const secondNonInserts = secondStatements.filter(({ traits }) => traits.verb !== 'insert');
  const isSeenBySecond = (table: TableRef): boolean =>
    secondStatements.some((statement) => reads(statement, table)) || anyWrites(secondNonInserts, table);
  return listTables(plainRun.changes).some(
    (table) => isSeenBySecond(table) && anyWrites(firstStatements, table),
  );
}
