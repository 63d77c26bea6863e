/**
 * Lets one fault at a time tamper with the files of a node. Two at once would back up each other's damage, and
 * restoring such a backup would ruin the disk for good.
 */
import type { FaultLedger } from '../../harness/cluster/fault.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { perRun } from '../common/family.ts';

/** Matches every error (see `Fault.errors`), for faults after which a program may log anything, and may exit. */
export const ANY_ERROR: readonly string[] = [''];

const lockedNodes = perRun(() => new Set<NodeId>());

export function selectUnlocked(nodes: readonly NodeId[], ledger: FaultLedger): readonly NodeId[] | string {
  const unlocked = nodes.filter((node) => !lockedNodes(ledger).has(node));
  return unlocked.length > 0 ? unlocked : `another fault has the files of ${nodes.join(' ')}`;
}

export function lockFiles(nodes: readonly NodeId[], ledger: FaultLedger): void {
  for (const node of nodes) lockedNodes(ledger).add(node);
}

export function unlockFiles(nodes: readonly NodeId[], ledger: FaultLedger): void {
  for (const node of nodes) lockedNodes(ledger).delete(node);
}
