/** The addresses, arguments and files of a node in the guest. They are laid out as in a container. */
import assert from 'node:assert';
import { posix } from 'node:path';
import type { Addresses } from '../../cluster/access.ts';
import type { NodeId } from '../../node/program.ts';
import { type Stage, atStage } from '../launch.ts';
import { addressesAt } from '../pods/holder.ts';
import { CONFIG, DATA, containerOf, portsOf } from '../pods/service.ts';
import type { ContainerSpec } from '../pods/spec.ts';
import { type PlacedRole, findRole, listNodes, listPeers } from '../roles.ts';
import type { Role } from '../system.ts';
import { type Slot, locateSlot } from './guest/layout.ts';
import { attempt } from '../../base/attempt.ts';

type Roles = readonly PlacedRole<Role>[];

export function requireRole(roles: Roles, node: NodeId): PlacedRole<Role> {
  const role = findRole(roles, node);
  assert(role !== undefined, 'each node has a role');
  return role;
}

export function findSlot(roles: Roles, node: NodeId): Slot {
  return locateSlot(listNodes(roles, () => true).indexOf(node) + 1);
}

export function findAddresses(roles: Roles, node: NodeId): Addresses {
  return addressesAt(findSlot(roles, node).address, portsOf(requireRole(roles, node).spec));
}

/** The arguments, variables and files of each node of this role. A launch that fails says so when its node starts. */
export function listLaunches(roles: Roles, { nodes }: PlacedRole<Role>, stage: Stage): ContainerSpec[] {
  return nodes.flatMap((node) => attempt(() => planLaunch(roles, node, stage)) ?? []);
}

export function planLaunch(
  roles: Roles,
  node: NodeId,
  stage: Stage,
): ContainerSpec & { readonly data: string } {
  const spec = atStage(requireRole(roles, node).spec, stage);
  const data = posix.resolve('/', spec.data ?? DATA);
  const peers = listPeers(roles, node, (peer) => findAddresses(roles, peer));
  const own = { data, config: CONFIG, listen: addressesAt('0.0.0.0', portsOf(spec)), rejoins: stage.rejoins };
  return { ...containerOf(spec, { ...peers, ...own }), data };
}
