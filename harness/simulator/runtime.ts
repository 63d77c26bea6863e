/** The runtime `sim`: clusters of node programs in virtual time. */
import { getAbilities } from '../cluster/abilities.ts';
import type { Runtime } from '../cluster/cluster.ts';
import { SimCluster } from './cluster.ts';

export const simRuntime: Runtime = {
  name: 'sim',
  summary: 'simulated in one thread under virtual time; the same seed gives the same run',
  abilities: getAbilities('sim'),
  simulates: true,
  probe: () => Promise.resolve({ available: true, detail: 'no requirements' }),
  create: (plan) => new SimCluster(plan),
  reap: () => Promise.resolve([]),
};
