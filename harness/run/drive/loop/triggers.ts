/**
 * Waits for the *trigger* of a fault (script/triggers.ts). The harness polls the nodes only while a trigger needs that,
 * so an event is noticed up to one poll late. The fault type `crash-point` kills a node exactly at a point.
 */
import { sum } from '../../../base/collections.ts';
import type { Interruption } from '../../../base/time.ts';
import { probePoints } from '../../../cluster/probe.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Trigger } from '../../script/triggers.ts';
import type { LiveRun } from '../live-run.ts';

const POINTS_TIMEOUT_MS = 150;

export async function awaitTrigger(
  run: LiveRun,
  trigger: Trigger,
  pollMs: number,
  ended: Interruption,
): Promise<void> {
  const { service, leaders, ledger } = run;
  if ('operations' in trigger) {
    await run.until(() => sum(service.activities.map(({ calls }) => calls)) >= trigger.operations, ended);
    return;
  }
  const { nth = 1 } = trigger;
  if ('point' in trigger) return awaitPoint(run, { ...trigger, nth }, pollMs, ended);
  // A node that already leads at the first survey is not a new leader.
  await leaders.awaitSurvey();
  const electionsBefore = leaders.elections;
  let leaderlessPeriods = 0;
  let wasLeaderless = false;
  const hasHappened = (): boolean => {
    if (trigger.state === 'new-leader') return leaders.elections - electionsBefore >= nth;
    const isLeaderless = !leaders.listLeading().some((node) => ledger.healthy().includes(node));
    if (isLeaderless && !wasLeaderless) leaderlessPeriods++;
    wasLeaderless = isLeaderless;
    return leaderlessPeriods >= nth;
  };
  await run.until(hasHappened, ended, { pollMs, poll: () => leaders.survey(), isSteady: true });
}

/** Waits until the nodes have passed a fail point `nth` times. Each node reports a count of passes since its start. */
async function awaitPoint(
  { cluster, leaders, time }: LiveRun,
  { point, node: wanted, nth }: { point: string; node?: string | undefined; nth: number },
  pollMs: number,
  ended: Interruption,
): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<undefined>();
  let passes = 0;
  const watchNode = async (node: NodeId): Promise<void> => {
    let previousCount: number | undefined;
    while (!ended.aborted && passes < nth) {
      if (wanted === 'leader') leaders.survey();
      const counts = await probePoints(cluster, node, POINTS_TIMEOUT_MS);
      const count = counts && (counts[point] ?? 0);
      const isWanted =
        wanted === undefined || node === (wanted === 'leader' ? leaders.listLeading().at(0) : wanted);
      // A count that has fallen means that the node has restarted.
      if (isWanted && count !== undefined && previousCount !== undefined)
        passes += count < previousCount ? count : count - previousCount;
      previousCount = count ?? previousCount;
      if (passes < nth) await time.sleep(pollMs, ended);
    }
    resolve(undefined);
  };
  for (const node of [...cluster.nodes, ...cluster.spares]) void watchNode(node);
  await promise;
}
