/**
 * Takes file descriptors away: nodes can open no more files or connections, and keep those that are open. Confirmed by
 * the nodes, each of which tries to open one. A program may exit on that error, so a node that was running and is now
 * down confirms the fault as well. Such a node is restarted when the fault heals.
 */
import type { Cluster } from '../../harness/cluster/cluster.ts';
import type { Condition } from '../../harness/cluster/condition.ts';
import { probeDescriptors, ANSWER_MS } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED_KINDS, drawNodes, NODES } from '../common/aim.ts';
import {
  confirmEach,
  confirmHealed,
  createDistrustMark,
  observeNode,
  type Observation,
} from '../common/confirm.ts';
import { defineNodeFamily } from '../common/family.ts';
import { isInOutage } from '../common/outage.ts';

async function canOpen(node: NodeId, cluster: Cluster): Promise<boolean> {
  return (await probeDescriptors(cluster, node, ANSWER_MS)) === true;
}

export const descriptors = defineNodeFamily({
  name: 'descriptors',
  summary:
    'exhausts the file descriptors of some nodes, so they cannot open files or connections; ' +
    'nodes that crash are restarted later',
  ...AIMED_KINDS,
  needs: ['descriptors'],
  parameters: NODES,
  draw: drawNodes,
  states: ['running'],

  strike(nodes, _, ledger) {
    const { cluster } = ledger;
    const condition: Condition = { of: 'descriptors', nodes };
    const distrust = createDistrustMark(nodes, ledger, { mayBeDown: true });
    const lacksDescriptors = async (node: NodeId): Promise<Observation> => {
      const opened = await probeDescriptors(cluster, node, ANSWER_MS);
      if (opened !== undefined) return !opened;
      const hasDied = !isInOutage(node, ledger) && (await cluster.state(node)) === 'down';
      return hasDied ? true : undefined;
    };
    return {
      description: `${nodes.join(' ')} without descriptors`,
      nodes,
      errors: ['EMFILE'],
      async inject() {
        distrust.set();
        await ledger.impose(condition);
      },
      confirm: () =>
        confirmEach(nodes, 'could open nothing, or died of it', (node) =>
          observeNode(node, ledger, () => lacksDescriptors(node)),
        ),
      async heal() {
        await ledger.lift(condition);
        distrust.clear();
        return confirmHealed(nodes, 'can open files again', ledger, (node) => canOpen(node, cluster));
      },
    };
  },
});
