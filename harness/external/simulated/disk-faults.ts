/** The faults of simulated nodes that have a data directory: failing and damaged disks, power loss and crash points. */
import { z } from 'zod';
import type { JsonObject } from '../../base/json.ts';
import { asPromise } from '../../base/settle.ts';
import type { Parts } from '../../cluster/cluster.ts';
import type { NodeId } from '../../node/program.ts';
import { invoke } from '../../platform/agents/agent.ts';
import { createDiskFaults } from '../../platform/disk-faults.ts';
import type { SimulatedNode } from './node.ts';

const BYTE = z.object({ file: z.string(), offset: z.int() });

export function createDiskParts(
  find: (node: NodeId) => SimulatedNode,
  kill: (node: NodeId) => Promise<void>,
): Pick<Parts, 'disks' | 'power' | 'crashes'> {
  return {
    disks: {
      ...createDiskFaults(
        (node) =>
          (method, ...args) =>
            asPromise(() => invoke(find(node).instance.disk.contents, [method, ...args]) as never),
        (node) => find(node).state(),
      ),
      break: (node, trouble) => asPromise(() => find(node).breakDisk(trouble)),
    },
    power: {
      async cut(node) {
        find(node).cutPower();
        await kill(node);
      },
    },
    crashes: {
      arm: (node, crash) => asPromise(() => find(node).instance.crashPoints.arm(crash)),
      ambush: (node, ambush, died) =>
        asPromise(() => find(node).instance.crashPoints.ambushes.lay(ambush, died)),
      callOff: (node, ambush) => asPromise(() => find(node).instance.crashPoints.ambushes.callOff(ambush)),
    },
  };
}

/** Responds to a probe of these faults. Undefined for any other probe. */
export function probeDisk(node: SimulatedNode, name: string, body: JsonObject): JsonObject | undefined {
  if (name === 'points') return { ...node.instance.crashPoints.passes };
  if (name !== 'disk') return undefined;
  const { disk } = node.instance;
  const wanted = BYTE.safeParse(body).data;
  if (wanted === undefined) return { ...disk.probe() };
  return { byte: disk.contents.files.get(wanted.file)?.bytes.at(wanted.offset) ?? null };
}
