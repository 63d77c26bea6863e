/** Makes nodes use up their memory until the system kills them. Until then they get slower and slower. */
import type { FaultFamily } from '../../harness/cluster/fault.ts';
import { crashFamily } from './crash-family.ts';

export const memory: FaultFamily = crashFamily({
  name: 'memory',
  summary: 'makes nodes run out of memory until they are killed, and restarts them later',
  needs: ['memory'],
  word: 'out of memory',
  // The last allocations may be refused before the system kills the node.
  errors: ['Array buffer allocation failed', 'ENOMEM'],
  states: ['running'],
  die: (node, cluster) => cluster.memory.exhaust(node),
});
