/**
 * Makes nodes take some milliseconds for everything they do, so that messages queue up. This is a gray failure: every
 * node is up, yet the cluster works badly. Confirmed by the fastest of several answers, compared with the time before.
 */
import { z } from 'zod';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import { effectOf, isSlowed, type Condition } from '../../harness/cluster/condition.ts';
import type { FaultLedger } from '../../harness/cluster/fault.ts';
import { probeHealth } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { AIMED_KINDS, drawNodes, NODES } from '../common/aim.ts';
import { RECOVERY_MS, confirmEach, confirmHealed, eventually, type Observation } from '../common/confirm.ts';
import { type Range, defineNodeFamily, drawWhole, inState } from '../common/family.ts';

/** From a node that barely keeps up to one that does not. */
const BUSY_MS: Range = [6, 25];
const ANSWERS = 3;
/** Longer than a normal answer. Only an overloaded node takes more. */
const ANSWER_MS = 500;
const BASELINE_MS = 2000;

/** The time of the fastest of several answers. Infinity when one did not come in time, NaN when the node is down. */
async function timeFastestAnswer(cluster: Cluster, node: NodeId): Promise<number> {
  let fastest = Infinity;
  for (let answer = 0; answer < ANSWERS; answer++) {
    const asked = cluster.time.now();
    if (!(await probeHealth(cluster, node, ANSWER_MS)))
      return (await cluster.state(node)) === 'down' ? NaN : Infinity;
    fastest = Math.min(fastest, (cluster.time.now() - asked) / NANOS_PER_MS);
  }
  return fastest;
}

/**
 * The time of an answer before the fault. A real machine has busy moments, whose answers are as slow as the fault's, so
 * this goes on measuring until an answer is faster than `quickMs`, or `BASELINE_MS` have passed.
 */
async function measureBaseline(node: NodeId, quickMs: number, ledger: FaultLedger): Promise<number> {
  const { cluster } = ledger;
  const isSteady = cluster.record !== undefined || isSlowed(node, ledger.conditions());
  let fastest = Infinity;
  await eventually(cluster.time, isSteady ? 0 : BASELINE_MS, async () => {
    fastest = Math.min(fastest, await timeFastestAnswer(cluster, node));
    return fastest < quickMs || !Number.isFinite(fastest);
  });
  return fastest;
}

export const slowNode = defineNodeFamily({
  name: 'slow-node',
  summary: 'slows down some nodes by adding a delay to every event that they handle',
  ...AIMED_KINDS,
  needs: ['slow-node'],
  parameters: z.strictObject({ busyMs: z.number(), nodes: NODES }),
  draw: (kind, nodes, random) => ({
    busyMs: drawWhole(random, BUSY_MS),
    nodes: drawNodes(kind, nodes, random),
  }),
  states: ['running'],

  strike(nodes, { parameters: { busyMs } }, ledger) {
    const { cluster } = ledger;
    const condition: Condition = { of: 'pace', nodes, busyMs };
    const before = new Map<NodeId, number>();
    const isSlower = async (node: NodeId): Promise<Observation> => {
      const fastest = await timeFastestAnswer(cluster, node);
      const beforeMs = before.get(node) ?? NaN;
      const totalBusyMs = effectOf('pace', node, ledger.conditions());
      if (Number.isNaN(fastest)) return undefined;
      if (fastest < totalBusyMs) return false;
      if (totalBusyMs > busyMs || fastest - beforeMs >= busyMs / 2) return true;
      // The node is slow enough, but its answers were nearly as slow before, so there is nothing to compare with.
      return undefined;
    };
    const isAsFast = async (node: NodeId): Promise<boolean> =>
      (await timeFastestAnswer(cluster, node)) - (before.get(node) ?? 0) < busyMs / 2;
    return {
      ...inState(nodes, `busy for ${busyMs} ms with everything`),
      async inject() {
        const fastest = await Promise.all(nodes.map((node) => measureBaseline(node, busyMs / 2, ledger)));
        nodes.forEach((node, index) => before.set(node, fastest[index]));
        await ledger.impose(condition);
      },
      confirm: () => confirmEach(nodes, `slower by ${busyMs} ms`, isSlower, 'down or already slow'),
      async heal() {
        await ledger.lift(condition);
        // A real node has a queue to work off, on a machine that may be busy.
        return confirmHealed(nodes, 'as fast as before', ledger, (node) =>
          eventually(cluster.time, RECOVERY_MS, () => isAsFast(node)),
        );
      },
    };
  },
});
