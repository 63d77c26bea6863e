/**
 * A service of an application runs in a container beside the local processes, if this machine lacks its program. This
 * file says which services can, and what that changes about the runtime.
 */
import { UsageError } from '../../base/errors.ts';
import { type Ability, type Way, native } from '../../cluster/abilities.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { findEngine } from '../../platform/docker/engine.ts';
import type { Machine } from '../../platform/docker/machine.ts';
import { publishesElsewhere } from '../../platform/docker/reach.ts';
import { dockerRuntime } from '../../programs/docker/runtime.ts';
import { launchOf, portNames } from '../launch.ts';
import { type PlacedRole, findRole, listPeers } from '../roles.ts';
import type { Placement, Role } from '../system.ts';

/** What runs in place of a local program. */
export interface InContainer {
  /** Why the program does not run on this machine. */
  readonly reason: string;
  /** The directory at which relative paths start. */
  readonly base: string;
}

/** Stands for the name and the addresses of every other node. */
const PEER_MARKER = 'peer.invalid';

/** Throws a UsageError unless the role's nodes work as containers that only this machine connects to. */
export function requireContainable(
  role: PlacedRole<Role>,
  roles: readonly PlacedRole<Role>[],
  machine: Machine,
  reason: string,
  useDocker: string,
): void {
  const obstacle = findObstacle(role, roles, machine);
  if (obstacle === undefined) return;
  throw new UsageError(
    `${role.name}: ${reason}. It cannot run in a container beside local processes either, because ${obstacle}; ` +
      useDocker,
  );
}

function findObstacle(
  role: PlacedRole<Role>,
  roles: readonly PlacedRole<Role>[],
  machine: Machine,
): string | undefined {
  if ((role.spec.members ?? role.spec.upgrade) !== undefined) return 'it has `members` or an `upgrade`';
  if (refersToPeers(role, roles)) return 'it connects to other nodes';
  // If Docker is missing, the runtime's probe says so.
  return publishesElsewhere(findEngine(), machine)
    ? 'Docker publishes its ports on another machine'
    : undefined;
}

/**
 * Whether a node's arguments, variables or files refer to another node. A container could not reach that node, because
 * the proxies listen on this machine's loopback. The test fills in a marker for each peer, and looks for it.
 */
function refersToPeers({ nodes, spec }: PlacedRole<Role>, roles: readonly PlacedRole<Role>[]): boolean {
  return nodes.some((node) => {
    const placed = listPeers(roles, node, (peer) => {
      const address = `${peer === node ? 'localhost' : PEER_MARKER}:1`;
      return Object.fromEntries(
        portNames(findRole(roles, peer)?.spec ?? spec).map((name) => [name, address]),
      );
    });
    const mark = (peers: Placement['nodes']): Placement['nodes'] =>
      peers.map((peer) => (peer.id === node ? peer : { ...peer, id: PEER_MARKER }));
    const launch = launchOf(spec, {
      ...placed,
      nodes: mark(placed.nodes),
      roles: Object.fromEntries(Object.entries(placed.roles).map(([name, peers]) => [name, mark(peers)])),
      data: '/data',
      config: '/config',
      listen: placed.reach,
    });
    // In Docker, the name of a node is a host name too. Names have only letters, digits, "_" and "-".
    const others = roles.flatMap((other) => other.nodes).filter((other) => other !== node);
    const asHost = new RegExp(`(?:["@=]|//)(?:${others.join('|')})(?:"|:\\d|/)`);
    const text = JSON.stringify([launch.args, Object.values(launch.env), Object.values(launch.files)]);
    return text.includes(PEER_MARKER) || asHost.test(text);
  });
}

const IN_CONTAINERS: readonly (readonly [Ability, string])[] = [
  ['kill', 'docker kill -s KILL'],
  ['terminate', 'its stop signal'],
  ['pause', 'docker pause'],
];

/** @param reasons why each role that runs in containers does so, by its name */
export function withContainers(runtime: Runtime, reasons: ReadonlyMap<string, string>): Runtime {
  if (reasons.size === 0) return runtime;
  const names = [...reasons.keys()];
  const abilities = new Map<Ability, Way>(runtime.abilities);
  for (const [ability, how] of IN_CONTAINERS)
    abilities.set(ability, native(`${abilities.get(ability)?.how}; for a container, ${how}`));
  return {
    ...runtime,
    abilities,
    summary: `local processes, and containers for ${names.join(', ')}; a proxy in front of every port`,
    needsDocker: true,
    async probe() {
      const [local, docker] = await Promise.all([runtime.probe(), dockerRuntime.probe()]);
      if (!local.available) return local;
      if (docker.available) return { ...local, detail: `${local.detail}, and ${docker.detail}` };
      const why = [...reasons].map(([name, reason]) => `${name} needs a container: ${reason}`);
      return { ...docker, remedy: [docker.remedy, ...why].join('. ') };
    },
    reap: async () => [...(await dockerRuntime.reap()), ...(await runtime.reap())],
  };
}
