/** A whole cluster inside the user's process, for examples and for tests of code that uses a primitive. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { targets } from '../../targets/index.ts';
import { importUserModule } from '../base/loading/loader.ts';
import { LIMITS, withinLimit } from '../base/limits.ts';
import { UsageError } from '../base/errors.ts';
import type { JsonObject } from '../base/json.ts';
import { reservePort, type ReservedPort } from '../cluster/ports.ts';
import { startNode, type EmbeddedNode } from '../node/embedded.ts';
import type { NodeId, NodeProgram } from '../node/program.ts';
import { requireExportedProgram } from '../node/start.ts';
import { nodeNames } from '../run/cluster-nodes.ts';
import { loadTarget, assertNodeProgram } from '../run/target/load-target.ts';
import { resolveTargetModule } from '../run/target/reference.ts';

const DEFAULT_NODES = 3;

/** The settings of `startCluster`. */
export interface ClusterSettings {
  /** The number of nodes. Default: the target's `nodes`, or 3. */
  readonly nodes?: number;
  /** Options for the node program. For a target, they override the defaults that `splitbrain up` uses. */
  readonly options?: JsonObject;
  /** Where the nodes keep their files, for a later cluster to reuse. Default: a temporary directory. */
  readonly directory?: string;
}

/** A cluster that runs inside this process. */
export interface LocalCluster {
  /** Each node's address for clients. */
  readonly addresses: Readonly<Record<NodeId, string>>;
  /** Stops all nodes of the cluster. */
  stop(): Promise<void>;
}

/** Starts a cluster inside this process on 127.0.0.1, from the name of a target or from a node program. */
export async function startCluster(
  what: string | NodeProgram,
  settings: ClusterSettings = {},
): Promise<LocalCluster> {
  const defaults =
    typeof what === 'string'
      ? await loadTargetProgram(what)
      : { program: what, nodes: DEFAULT_NODES, options: {} };
  const options = { ...defaults.options, ...settings.options };
  const names = nodeNames(withinLimit(LIMITS.nodes, 'nodes', settings.nodes ?? defaults.nodes));
  if (names.length === 0)
    throw new UsageError(`nodes: expected a number of at least 1, got ${String(settings.nodes)}`);
  const directory = settings.directory ?? (await mkdtemp(join(tmpdir(), 'splitbrain-cluster-')));
  const ports: ReservedPort[] = [];
  const running = new Map<NodeId, EmbeddedNode>();
  const stop = async (): Promise<void> => {
    await Promise.all([...running.values()].map((node) => node.stop()));
    running.clear();
    if (settings.directory === undefined) await rm(directory, { recursive: true, force: true });
  };
  try {
    // Each node has one port for its peers, and one for clients.
    while (ports.length < 2 * names.length) ports.push(await reservePort());
    const nodes = Object.fromEntries(names.map((id, index) => [id, `127.0.0.1:${ports[index].port}`]));
    for (const [index, id] of names.entries()) {
      const location = { clientPort: ports[names.length + index].port, directory: join(directory, id) };
      running.set(id, await startNode(defaults.program, { id, nodes, options, ...location }));
    }
  } catch (error) {
    await stop();
    throw error;
  } finally {
    for (const port of ports) port.release();
  }
  return { addresses: Object.fromEntries([...running].map(([id, { address }]) => [id, address])), stop };
}

async function loadTargetProgram(
  name: string,
): Promise<{ program: NodeProgram; nodes: number; options: JsonObject }> {
  const target = await loadTarget(resolveTargetModule(name, targets));
  assertNodeProgram(target, 'startCluster');
  const { nodeModule, nodes, options, upOptions } = target;
  const program = requireExportedProgram(await importUserModule(nodeModule), nodeModule);
  return { program, nodes, options: { ...options, ...upOptions } };
}
