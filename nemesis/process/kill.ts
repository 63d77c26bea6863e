/**
 * Kills nodes as SIGKILL does, and restarts them later with their old disk. A node program loses its unsynced writes,
 * because they wait in its own memory, but a sync that is under way may leave a part of them. Those of an external
 * system are in the kernel's page cache, and survive.
 */
import type { FaultFamily } from '../../harness/cluster/fault.ts';
import { crashFamily } from './crash-family.ts';
import { ALIVE } from '../common/outage.ts';

export const kill: FaultFamily = {
  ...crashFamily({
    name: 'kill',
    summary:
      'kills nodes as SIGKILL does, and restarts them later; ' +
      'node programs lose unsynced writes, but external systems keep them, unless you use the fault type power',
    needs: ['kill'],
    word: 'killed',
    by: 'kill',
    states: ALIVE,
    die: (node, cluster) => cluster.kill(node),
  }),

  takeAway(nodes) {
    return { family: 'kill', kind: 'minority', parameters: nodes };
  },
};
