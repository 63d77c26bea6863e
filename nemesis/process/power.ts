/**
 * Cuts the power of nodes while they write. After the restart, a part of those writes may be on the disk, torn. A
 * program that trusts the end of its log without a checksum then reads garbage.
 *
 * An outside system loses what it has not synced, and a canary on its disk confirms that (harness/external/power.ts).
 * The simulator names the changes that it has undone.
 */
import { z } from 'zod';
import { listFew, plural } from '../../harness/base/words.ts';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import type { Confirmation, FaultFamily } from '../../harness/cluster/fault.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { STEP_KINDS, withChains } from './chain-kinds.ts';
import { crashFamily } from './crash-family.ts';
import { joint, maskedBecause } from '../common/confirm.ts';
import { ALIVE } from '../common/outage.ts';

const ANSWER_MS = 2000;
/** `heldSyncs` is a count, or the reason why none could be held back. */
const REAL = z.object({ hadFiles: z.boolean(), isLost: z.boolean(), heldSyncs: z.int().or(z.string()) });
const SIMULATED = z.object({ hadFiles: z.boolean(), lost: z.array(z.string()) });
const SEEN = z.object({ body: z.union([REAL, SIMULATED]) });

async function confirmLoss(node: NodeId, cluster: Cluster): Promise<Confirmation> {
  const seen = SEEN.safeParse(await cluster.call(node, '_/power', {}, ANSWER_MS)).data?.body;
  if (seen === undefined) return { confirmed: false, evidence: `no probe could inspect the disk of ${node}` };
  if (!seen.hadFiles)
    return maskedBecause(`${node} had no file in its data directory, so it could lose nothing`);
  if ('lost' in seen) {
    const what = seen.lost.length === 0 ? 'kept all that it had written' : `lost ${listFew(seen.lost)}`;
    return { confirmed: true, evidence: `${node} ${what}` };
  }
  if (!seen.isLost) return maskedBecause(`the kernel flushed the disk of ${node} during the power failure`);
  if (typeof seen.heldSyncs === 'string')
    return maskedBecause(
      `the syncs of ${node} were not held back, so an early acknowledgement would go unnoticed: ${seen.heldSyncs}`,
    );
  const held = seen.heldSyncs === 0 ? '' : `, with ${plural(seen.heldSyncs, 'sync')} held back`;
  return { confirmed: true, evidence: `${node} lost an unsynced write and kept a synced one${held}` };
}

async function confirmLosses(died: readonly NodeId[], cluster: Cluster): Promise<Confirmation> {
  if (died.length === 0) return maskedBecause('the nodes were already down before the power failure');
  return joint(await Promise.all(died.toSorted().map((node) => confirmLoss(node, cluster))));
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
