/**
 * A cluster outside a test, for `up` and `job run`. It has no nemesis and no history, and lives as long as some work
 * takes. Only the nodes' logs stay, in a directory of the store.
 */
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { JsonObject } from '../../base/json.ts';
import type { Cluster, ClusterPlan, Runtime } from '../../cluster/cluster.ts';
import { MEMORY_MIB_MIN } from '../../programs/docker/settings.ts';
import { ownMark } from '../../platform/owner.ts';
import { messageOf, UsageError } from '../../base/errors.ts';
import { planClusterNodes, nodeNames, listNodesOnRuntime } from '../../run/cluster-nodes.ts';
import type { Target } from '../../run/target/target.ts';
import { RUN_FILES, discardDisks } from '../../store/directory.ts';
import { noteFacts } from '../../store/running.ts';
import { prepareRuntime, type Watch } from './cluster-steps.ts';
import { findRuntime } from '../../stock/registry.ts';

interface Host extends Pick<ClusterPlan, 'settings'> {
  readonly runtime: Runtime;
}

export interface OwnCluster extends Host {
  readonly target: Target;
  readonly variant?: string;
  /** Default: the target's `options`. */
  readonly nodeOptions?: JsonObject;
  readonly nodes: number;
  /** The number of nodes that run, but are no members at first. */
  readonly spares?: number;
  readonly directory: string;
}

export function parseHost(
  { runtime: name = 'docker', memory }: { readonly runtime?: string; readonly memory?: string },
  runtime: Runtime = findRuntime(name),
): Host {
  if (runtime.simulates === true)
    throw new UsageError('--runtime: simulated nodes exist only inside a test; use docker or process');
  if (memory === undefined) return { runtime };
  if (runtime.name !== 'docker')
    throw new UsageError(
      '--memory: only containers have a memory limit; use --runtime docker, or omit --memory',
    );
  const [, amount, unit = 'm'] = /^(\d+(?:\.\d+)?) ?(?:([mg])(?:i?b)?)?$/.exec(memory.toLowerCase()) ?? [];
  const memoryMiB = Math.round(Number(amount) * (unit === 'g' ? 1024 : 1));
  if (memoryMiB >= MEMORY_MIB_MIN) return { runtime, settings: { memoryMiB } };
  throw new UsageError(
    `--memory: expected at least ${MEMORY_MIB_MIN}MB, such as 256MB or 1GB, got "${memory}"`,
  );
}

/**
 * Starts the cluster, does the work, and always removes the cluster. Returns undefined if the start was interrupted.
 * Once the cluster is up, `work` must watch the abort signal itself.
 */
export async function withOwnCluster<T>(
  { runtime, settings = {}, target, directory, ...options }: OwnCluster,
  { observer, signal }: Watch,
  work: (cluster: Cluster) => Promise<T>,
): Promise<T | undefined> {
  const say = (line: string): void => observer.phase(line);
  await prepareRuntime(runtime, observer);
  await runtime.prepare?.({ progress: say, signal });
  // Keeps `splitbrain serve` from deleting the directory.
  noteFacts(directory, { owner: ownMark() });
  const nodes = listNodesOnRuntime(runtime, options.nodes);
  const spares = nodeNames(options.spares ?? 0, nodes.length);
  const allNodes = [...nodes, ...spares];
  const seed = randomUUID().slice(0, 8);
  const cluster = runtime.create({
    ...planClusterNodes({ ...options, nodes, spares }, target, new Set()),
    ...(options.nodeOptions && { options: options.nodeOptions }),
    runId: `${target.name}-${seed}`,
    seed,
    settings,
    directory,
    progress: say,
  });
  try {
    say(`starting ${allNodes.join(' ')} on ${runtime.name}`);
    const started = cluster.start().then(() => Promise.all(spares.map((spare) => cluster.restart(spare))));
    await Promise.race([started, untilAborted(signal)]);
    return signal.aborted ? undefined : await work(cluster);
  } finally {
    await cluster.collect({ disks: false }).catch((error: unknown) => {
      say(`logs could not be collected: ${messageOf(error)}`);
    });
    await cluster.stop();
    rmSync(join(directory, RUN_FILES.running), { force: true });
    discardDisks(directory, allNodes);
  }
}

export function untilAborted(signal: AbortSignal): Promise<undefined> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve(undefined);
    else signal.addEventListener('abort', () => resolve(undefined), { once: true });
  });
}
