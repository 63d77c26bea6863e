/**
 * Cuts the power of nodes while they write. After the restart, a part of those writes may be on the disk, torn. A
 * program that trusts the end of its log without a checksum then reads garbage.
 */
import type { FaultFamily } from '../../harness/cluster/fault.ts';
import { withChains } from './chain-kinds.ts';
import { crashFamily } from './crash-family.ts';
import { ALIVE } from '../common/outage.ts';

export const power: FaultFamily = withChains(
  crashFamily({
    name: 'power',
    summary: 'nodes lose power, which leaves a torn part of their unsynced data',
    needs: ['power'],
    word: 'without power',
    states: ALIVE,
    die: (node, cluster) => cluster.power.cut(node),
  }),
  { torn: true, only: ['then-others', 'then-recovery'] },
);
