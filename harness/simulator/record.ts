/** What the simulator knows of its network and its nodes, for the runs whose rules may use that knowledge. */
import type { ClusterPlan, ClusterRecord } from '../cluster/cluster.ts';
import { followsRule } from '../history/rules.ts';
import type { SimNetwork } from './network.ts';
import { EVENT, type World } from './world.ts';

export function createRecord(
  plan: Pick<ClusterPlan, 'rules'>,
  world: World,
  network: SimNetwork,
): ClusterRecord | undefined {
  if (!followsRule(plan, 'quickFaults')) return undefined;
  return {
    readLink: (link) => network.readLink(link),
    watch(listener) {
      // The harness must not continue in the middle of a node's event.
      world.onActivity =
        listener && ((activity) => void world.after(0, EVENT.wait, () => listener(activity)));
    },
  };
}
