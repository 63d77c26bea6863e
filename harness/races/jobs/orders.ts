/**
 * With jobs, there are more serial orders than "each request with its jobs, and then the other". A request may come
 * between another one and its job, as when an order is cancelled before it is shipped. And the jobs of one request may
 * run in any order. These runs cost polls, so they are only made where they can matter.
 */
import { reads, writes } from '../judge/bookkeeping.ts';
import type { Noise } from '../judge/noise.ts';
import { type InTable, listTables } from '../judge/state.ts';
import { nameStatement } from '../observation.ts';
import { Points } from '../points.ts';
import type { Plan } from '../sending.ts';
import type { Care, Stage, Trial } from '../stage.ts';
import { repeat } from '../survey.ts';
import { touchesData } from './routine.ts';

interface Plain {
  /** Empty for a single request. */
  readonly orders: readonly Trial[];
  readonly alone: readonly Trial[];
}

export async function runOtherOrders(
  { orders, alone }: Plain,
  care: Care,
  stage: Stage,
  noise: Noise,
): Promise<Trial[]> {
  const points = new Points(noise, stage.jobs);
  const jobs = alone.map(({ requests }) => stage.jobs.find(requests[0]));
  const listPlans = (first: number): Plan[] => {
    const starts = points.listJobStarts(alone[first]);
    if (orders.length === 0) return starts.map((point) => ({ order: [0], point, usual: alone }));
    const order = [first, 1 - first];
    // If both have jobs, a hold would let the later job overtake the earlier one.
    const held =
      jobs[1 - first] === undefined ? starts.map((point) => ({ order, point, usual: orders })) : [];
    return canDefer(orders[first], first, stage) ? [{ order, defersJobs: true }, ...held] : held;
  };
  const runs: Trial[] = [];
  for (const [first, plain] of (orders.length === 0 ? alone : orders).entries())
    for (const plan of listPlans(first)) {
      const run = await stage.run(plain.requests, plan, care);
      if (countClaims(run) > countClaims(plain) && plan.point !== undefined) continue;
      if (orders.length > 0 && overwritesBlindly(run, plain, first, stage)) continue;
      if ((await repeat(run, plan, care, { stage, noise })) === undefined) runs.push(run);
    }
  return runs;
}

/**
 * The schedules in which a request sees what the other has written, and is then held while the other's job runs. Also
 * returns the serial runs that they come from.
 */
export async function planBetween(
  orders: readonly Trial[],
  care: Care,
  stage: Stage,
  points: Points,
): Promise<{ runs: Trial[]; plans: Plan[] }> {
  const { jobs } = stage;
  const found = { runs: [] as Trial[], plans: [] as Plan[] };
  for (const [first, plain] of orders.entries()) {
    const { requests, sent, changes } = plain;
    if (!canDefer(plain, first, stage)) continue;
    const [own, other] = [first, 1 - first].map((by) => sent.filter((one) => one.by === by && !one.isLate));
    const sees = (table: InTable): boolean =>
      other.some((one) => reads(one, table) || (writes(one, table) && !one.template.startsWith('insert')));
    const written = own.filter((one) => !jobs.queues.owns(one));
    if (!listTables(changes).some((table) => sees(table) && written.some((one) => writes(one, table))))
      continue;
    const run = await stage.run(requests, { order: [first, 1 - first], defersJobs: true }, care);
    const usual = [...orders, run];
    const holds = points.listHolds([run, plain], 1 - first).filter(({ isLate }) => !isLate);
    found.runs.push(run);
    found.plans.push(
      ...holds.map((point) => ({ order: [1 - first, first], point, usual, defersJobs: true })),
    );
  }
  return found;
}

function canDefer({ requests }: Trial, first: number, { jobs }: Stage): boolean {
  return (jobs.find(requests[first])?.polls.length ?? 0) > 0 && jobs.mayGate(requests);
}

/** There are more if a second worker has taken the job that was held. */
function countClaims({ sent }: Trial): number {
  return sent.filter(({ role, poll }) => role === 'claim' && poll?.isBlocking === false).length;
}

/** Whether the job has written where the other request has, and nothing in its replies has told it of that request. */
function overwritesBlindly(run: Trial, plain: Trial, first: number, { jobs }: Stage): boolean {
  const job = plain.sent.filter(
    (one) =>
      one.by === first && one.isLate && one.role === 'work' && touchesData(one) && !jobs.queues.owns(one),
  );
  const other = run.sent.filter(({ by, isLate }) => by !== first && !isLate);
  const hasSameReply = (usual: Trial['sent'][number]): boolean =>
    run.sent.some(
      (one) => nameStatement(one) === nameStatement(usual) && one.footprint.reply === usual.footprint.reply,
    );
  const isShared = run.changes.some(
    (row) => row.before !== null && [job, other].every((own) => own.some((one) => writes(one, row))),
  );
  return isShared && countClaims(run) === countClaims(plain) && job.every(hasSameReply);
}
