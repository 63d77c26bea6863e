/** Kills nodes as by SIGKILL. They lose what they had not synced, and are restarted later with their old disk. */
import type { FaultFamily } from '../../harness/cluster/fault.ts';
import { crashFamily } from './crash-family.ts';
import { ALIVE } from '../common/outage.ts';

export const kill: FaultFamily = {
  ...crashFamily({
    name: 'kill',
    summary: 'nodes die at once, lose unsynced data, and are restarted later',
    needs: ['kill'],
    word: 'killed',
    states: ALIVE,
    die: (node, cluster) => cluster.kill(node),
  }),

  takeAway(nodes) {
    return { family: 'kill', kind: 'minority', parameters: nodes };
  },
};
