/**
 * Gives a run its files from a cluster that several runs share (kept-cluster.ts). Such a cluster writes its logs and
 * data into a directory of its own, because it outlives the directory of any one run. But checkers and reports read the
 * run's directory, and must find only that run's part of the logs there.
 */
import { appendFileSync, cpSync, existsSync, readFileSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster, ClusterPlan } from '../../cluster/cluster.ts';
import { OutputLog } from '../../external/output-log.ts';
import { collectWithDisks } from '../../store/stored-disks.ts';

const HELD_ALWAYS_LINES = /^\{"time":\d+,"level":"debug","event":"always",.*\n/gm;

export interface KeptFiles {
  readonly plan: ClusterPlan;
  /** By node: how many bytes of its log belong to earlier runs. */
  readonly copiedLogBytes: Map<string, number>;
  /** The number of runs that the cluster has been given to, including the current run. */
  runs: number;
}

/** Copies what each node has logged since the previous run into the directory of the current run. */
export function copyNewLogLines({ plan, copiedLogBytes, runs }: KeptFiles, runDirectory: string): void {
  for (const node of listStoredNodes(plan)) {
    const source = join(plan.directory, 'nodes', node, 'node.log');
    if (!existsSync(source)) continue;
    const log = readFileSync(source);
    const oldBytes = copiedLogBytes.get(node) ?? 0;
    // Without this line, a silent program would leave an empty log, on which the checker of logs gives no verdict.
    new OutputLog(runDirectory, node).event('info', 'kept', { runs });
    const destination = join(runDirectory, 'nodes', node, 'node.log');
    // A process logs an `always` assertion only the first time that it holds, but goes on testing it in later runs.
    const heldAssertions = log.toString('utf8', 0, oldBytes).match(HELD_ALWAYS_LINES) ?? [];
    appendFileSync(destination, heldAssertions.join(''));
    appendFileSync(destination, log.subarray(oldBytes));
    copiedLogBytes.set(node, log.length);
  }
}

export async function moveDisks(cluster: Cluster, plan: ClusterPlan, runDirectory: string): Promise<void> {
  await collectWithDisks(cluster, plan);
  for (const node of listStoredNodes(plan)) {
    const source = join(plan.directory, 'nodes', node, 'data');
    const destination = join(runDirectory, 'nodes', node, 'data');
    if (!existsSync(source)) continue;
    try {
      renameSync(source, destination);
    } catch {
      // The store is on another file system.
      cpSync(source, destination, { recursive: true });
    }
  }
}

/** Every process that has a directory. Unlike the plan's `nodes`, this list includes mocks and migrations. */
function listStoredNodes({ directory }: ClusterPlan): string[] {
  const nodesDirectory = join(directory, 'nodes');
  return existsSync(nodesDirectory) ? readdirSync(nodesDirectory) : [];
}
