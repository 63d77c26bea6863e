/**
 * Decides which nodes' files a run copies into its directory, for people to read. An application's databases are left
 * out, because even an empty PostgreSQL has tens of megabytes, which CI would upload with every failure. But after a
 * fault of the disk, their files may be the evidence.
 */
import { listAbilities } from '../cluster/abilities.ts';
import type { Cluster, ClusterPlan } from '../cluster/cluster.ts';

export function isDataWanted(): boolean {
  return process.env['SPLITBRAIN_KEEP_DATA'] === '1';
}

export function collectWithDisks(cluster: Cluster, { abilities }: ClusterPlan): Promise<void> {
  const hasDiskFaults = listAbilities('disk').some((ability) => abilities?.has(ability));
  const databases = cluster.system?.application?.databases ?? [];
  return cluster.collect({ disks: true, except: isDataWanted() || hasDiskFaults ? [] : databases });
}
