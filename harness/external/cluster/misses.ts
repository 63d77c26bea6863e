/**
 * Finds faults that cannot have affected an external system. The harness responds to probes in the nodes' place, so a
 * probe confirms a cut even if the nodes communicate by another route, and a full disk even if they keep their data
 * elsewhere.
 *
 * The check looks at the whole run, so a fault still counts if the nodes were merely idle while it lasted.
 */
import { formatList } from '../../base/words.ts';
import { type Ability, listAbilities } from '../../cluster/abilities.ts';
import type { Miss } from '../../cluster/cluster.ts';
import type { NodeId } from '../../node/program.ts';
import type { Deployment } from '../deployment.ts';

const LINK_ABILITIES = listAbilities('link');
/** The other faults of a disk are confirmed by the files or system calls that they meet. */
const DISK_ABILITIES: readonly Ability[] = ['disk-full', 'disk-failing', 'disk-slow', 'rollback'];

export async function findMiss(
  deployment: Pick<Deployment, 'findLinkMiss' | 'hasFiles'>,
  abilities: readonly Ability[],
  nodes: readonly NodeId[],
): Promise<Miss | undefined> {
  if (abilities.some((ability) => LINK_ABILITIES.includes(ability))) return deployment.findLinkMiss?.();
  // A power failure at a moment is confirmed by the node's death alone.
  const isTornCrash = abilities.includes('power') && abilities.includes('crash-point');
  if (!isTornCrash && !abilities.some((ability) => DISK_ABILITIES.includes(ability))) return undefined;
  for (const node of nodes) if ((await deployment.hasFiles?.(node)) !== false) return undefined;
  return {
    why: `the data directory of ${formatList(nodes)} has no file, so the fault met none; keep the data in \`data\``,
  };
}
