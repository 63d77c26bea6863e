/**
 * Kills nodes as SIGKILL does, and restarts them later with their old disk. A node program loses its unsynced writes,
 * because they wait in its own memory, but a sync that is under way may leave a part of them. Those of an external
 * system are in the kernel's page cache, and survive.
 */
import type { FaultFamily } from '../../harness/cluster/fault.ts';
import { STEP_KINDS, withChains } from './chain-kinds.ts';
import { crashFamily } from './crash-family.ts';
import { ALIVE } from '../common/outage.ts';

const kills = crashFamily({
  name: 'kill',
  summary:
    'kills nodes as SIGKILL does, and restarts them later; ' +
    'node programs lose unsynced writes, but external systems keep them, unless you use the fault type power',
  needs: ['kill'],
  word: 'killed',
  by: 'kill',
  states: ALIVE,
  die: (node, cluster) => cluster.kill(node),
});

export const kill: FaultFamily = {
  // A claim about kills covers a kill at any moment, so a search in steps asks for these kinds.
  ...withChains(kills, { only: STEP_KINDS }),
  onRequest: () => STEP_KINDS,

  takeAway: (nodes) => ({ family: 'kill', kind: 'minority', parameters: nodes }),
};
