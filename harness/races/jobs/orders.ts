/**
 * With jobs, there are more serial orders than "each request with its jobs, and then the other". A request may come
 * between another one and its job, as when an order is cancelled before it is shipped. And the jobs of one request may
 * run in any order. These runs cost polls, so they are only made for a trial that fits no plain order.
 */
import { writes } from '../judge/bookkeeping.ts';
import type { Noise } from '../judge/noise.ts';
import { nameStatement } from '../observation.ts';
import { Points } from '../points.ts';
import type { Plan } from '../sending.ts';
import type { Care, Stage, Trial } from '../stage.ts';
import { repeat } from '../survey.ts';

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
    return jobs[first]?.polls.length ? [{ order, defersJobs: true }, ...held] : held;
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

/** There are more if a second worker has taken the job that was held. */
function countClaims({ sent }: Trial): number {
  return sent.filter(({ role, poll }) => role === 'claim' && poll?.isBlocking === false).length;
}

/** Whether the job has written where the other request has, and nothing in its replies has told it of that request. */
function overwritesBlindly(run: Trial, plain: Trial, first: number, { jobs }: Stage): boolean {
  const job = plain.sent.filter((one) => one.by === first && one.isLate && !jobs.queues.owns(one));
  const other = run.sent.filter(({ by, isLate }) => by !== first && !isLate);
  const hasSameReply = (usual: Trial['sent'][number]): boolean =>
    run.sent.some(
      (one) => nameStatement(one) === nameStatement(usual) && one.footprint.reply === usual.footprint.reply,
    );
  const isShared = run.changes.some(
    (row) => row.before !== null && [job, other].every((own) => own.some((one) => writes(one, row))),
  );
  return isShared && job.every(hasSameReply);
}
