/**
 * Decides which nodes' files a run copies into its directory. Only people read them: no check, report or replay does.
 *
 * The databases of an application are left out. An empty PostgreSQL has tens of megabytes, which pipelines would upload
 * with every failure, and the statements and rows that explain the failure are in the report. But after a fault of the
 * disk, the files of a database may themselves be the evidence.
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
