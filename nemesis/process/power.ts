/**
 * Cuts the power of nodes while they write, so that a part of those writes may be on the disk, torn. For an external
 * system, a canary file confirms the loss (harness/external/power.ts). The simulator names the changes that it undid.
 */
import { z } from 'zod';
import { listFew, plural } from '../../harness/base/words.ts';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import type { Confirmation, FaultFamily } from '../../harness/cluster/fault.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { STEP_KINDS, withChains } from './chain-kinds.ts';
import { crashFamily } from './crash-family.ts';
import { combineConfirmations, maskedBecause } from '../common/confirm.ts';
import { ALIVE } from '../common/outage.ts';

const ANSWER_MS = 2000;
/** `heldSyncs` is a count, or the reason why none could be held back. */
const REAL_REPORT = z.object({
  hadFiles: z.boolean(),
  isLost: z.boolean(),
  heldSyncs: z.int().or(z.string()),
});
const SIMULATED_REPORT = z.object({ hadFiles: z.boolean(), lost: z.array(z.string()) });
const POWER_REPLY = z.object({ body: z.union([REAL_REPORT, SIMULATED_REPORT]) });

async function confirmLoss(node: NodeId, cluster: Cluster): Promise<Confirmation> {
  const report = POWER_REPLY.safeParse(await cluster.call(node, '_/power', {}, ANSWER_MS)).data?.body;
  if (report === undefined)
    return { confirmed: false, evidence: `no probe could inspect the disk of ${node}` };
  if (!report.hadFiles)
    return maskedBecause(`${node} had no file in its data directory, so it could lose nothing`);
  if ('lost' in report) {
    const what = report.lost.length === 0 ? 'kept all that it had written' : `lost ${listFew(report.lost)}`;
    return { confirmed: true, evidence: `${node} ${what}` };
  }
  if (!report.isLost) return maskedBecause(`the kernel flushed the disk of ${node} during the power failure`);
  if (typeof report.heldSyncs === 'string')
    return maskedBecause(
      `the syncs of ${node} were not held back, so an early acknowledgement would go unnoticed: ${report.heldSyncs}`,
    );
  const held = report.heldSyncs === 0 ? '' : `, with ${plural(report.heldSyncs, 'sync')} held back`;
  return { confirmed: true, evidence: `${node} lost an unsynced write and kept a synced one${held}` };
}

async function confirmLosses(died: readonly NodeId[], cluster: Cluster): Promise<Confirmation> {
  if (died.length === 0) return maskedBecause('the nodes were already down before the power failure');
  return combineConfirmations(await Promise.all(died.toSorted().map((node) => confirmLoss(node, cluster))));
}

const cuts = withChains(
  crashFamily({
    name: 'power',
    summary:
      'simulates a power failure, and restarts the nodes later; unsynced writes may be lost or only partly written',
    needs: ['power'],
    word: 'without power',
    by: 'power loss',
    states: ALIVE,
    die: (node, cluster, isDead) => cluster.power.cut(node, isDead),
    aftermath: (died, cluster) => cluster.system && confirmLosses(died, cluster),
  }),
  { torn: true, only: ['then-others', 'then-recovery', ...STEP_KINDS, 'before-sync'] },
);

// Many systems never come to the moments of these kinds, and a test would then have fewer power failures.
export const power: FaultFamily = { ...cuts, onRequest: () => [...STEP_KINDS, 'before-sync'] };
