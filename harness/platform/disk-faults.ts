/** Disk faults that need no help from a node's program: the harness changes the files itself. */
import type { NodeId } from '../node/program.ts';
import type { NodeState, Parts } from '../cluster/cluster.ts';
import { type Remote, invoke } from './agents/agent.ts';
import type { LocalNode } from './process/local-node.ts';
import type { NodeDirectory } from './process/node-disk.ts';
import { requireDown } from './process/node-process.ts';

export type DiskFaults = Required<Omit<Parts['disks'], 'break'>>;

/** A directory of this machine (process/node-disk.ts), or a volume in a helper container (agents/disk-main.ts). */
type NodeFiles = Remote<Pick<NodeDirectory, keyof DiskFaults>>;

export function createDiskFaults(
  files: (node: NodeId) => NodeFiles,
  state: (node: NodeId) => NodeState | Promise<NodeState>,
): DiskFaults {
  let savedCount = 0;
  return {
    flip: (node, places) => files(node)('flip', places),
    unflip: (node, bits) => files(node)('unflip', bits),
    truncate: (node, places) => files(node)('truncate', places),
    swap: (node, pairs) => files(node)('swap', pairs),
    async save(node) {
      const id = ++savedCount;
      await files(node)('save', id);
      return { node, id };
    },
    async load({ node, id }) {
      requireDown(node, await state(node), 'has its disk exchanged');
      await files(node)('load', id);
    },
    async wipe(node) {
      requireDown(node, await state(node), 'has its disk exchanged');
      await files(node)('wipe');
    },
  };
}

/** Changes the files of a local node while its processes are stopped. */
export function createLocalDiskFaults(
  find: (node: NodeId) => LocalNode & { disk: NodeDirectory },
): DiskFaults {
  function files(node: NodeId): NodeFiles {
    return async (method, ...args) =>
      find(node).whileStill(() => invoke(find(node).disk, [method, ...args]) as never);
  }
  return createDiskFaults(files, (node) => find(node).state());
}
