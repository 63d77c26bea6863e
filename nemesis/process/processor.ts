/**
 * Gives nodes less processor time than they need, as noisy neighbours would. Confirmed by the nodes: each computes for
 * a while and reports how much longer it took.
 */
import { z } from 'zod';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import { effectOf, type Condition } from '../../harness/cluster/condition.ts';
import { probeProcessor } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED_KINDS, drawNodes, NODES } from '../common/aim.ts';
import {
  confirmEach,
  confirmHealed,
  eventually,
  eventuallySeen,
  observeNode,
  type Observation,
} from '../common/confirm.ts';
import { defineNodeFamily, drawShare, percent } from '../common/family.ts';

/** Bounds for the processor time of a probe, in milliseconds. The probe should span several scheduler periods. */
const COMPUTED_MS = { least: 5, most: 60 };
const ANSWER_MS = 10_000;
/** The node's share of a processor: from too little for almost anything, to enough for a light load. */
const SHARE = { least: 0.05, most: 0.25 };
/** Only this part of the slowdown must show, because a computation gets its first time slice at once. */
const SLOWDOWN_SHARE_MIN = 0.6;
/** How long the slowdown may take to show: schedulers hand out shares unevenly. */
const CONFIRM_MS = 2000;
/** How long a node may take to be as fast as before: it has much to catch up with. */
const RECOVERY_MS = 5000;

/** Whether computing slows down as this share of a processor predicts. Undefined when the node does not answer. */
async function isSlowedTo(node: NodeId, share: number, cluster: Cluster): Promise<Observation> {
  // Several faults together leave so little processor time that a long computation would not end in time.
  const cpuMs = Math.max(COMPUTED_MS.least, COMPUTED_MS.most * Math.min(1, share / SHARE.least));
  const probe = await probeProcessor(cluster, node, cpuMs, ANSWER_MS);
  return probe === undefined ? undefined : probe.ms / probe.cpuMs >= SLOWDOWN_SHARE_MIN / share;
}

export const processor = defineNodeFamily({
  name: 'processor',
  summary: 'limits the CPU time of some nodes',
  ...AIMED_KINDS,
  needs: ['cpu'],
  parameters: z.strictObject({ share: z.number(), nodes: NODES }),
  draw(kind, nodes, random) {
    const share = drawShare(random, [SHARE.least, SHARE.most]);
    return { share, nodes: drawNodes(kind, nodes, random) };
  },
  states: ['running'],

  strike(nodes, { parameters: { share } }, ledger) {
    const { cluster } = ledger;
    const condition: Condition = { of: 'processors', nodes, share };
    return {
      description: `${nodes.join(' ')} with ${percent(share)} of a processor`,
      nodes,
      inject: () => ledger.impose(condition),
      confirm: () =>
        confirmEach(nodes, 'slower at computing', (node) => {
          const totalShare = effectOf('processors', node, ledger.conditions());
          const isSlower = (): Promise<Observation> => isSlowedTo(node, totalShare, cluster);
          const probe = (): Promise<Observation> => eventuallySeen(cluster.time, CONFIRM_MS, isSlower);
          return observeNode(node, ledger, probe, condition);
        }),
      async heal() {
        await ledger.lift(condition);
        return confirmHealed(nodes, 'as quick at computing as before', ledger, (node) => {
          const remainingShare = effectOf('processors', node, ledger.conditions());
          const isFree = async (): Promise<boolean> =>
            (await isSlowedTo(node, remainingShare * share, cluster)) === false;
          return eventually(cluster.time, RECOVERY_MS, isFree);
        });
      },
    };
  },
});
