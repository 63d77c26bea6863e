/**
 * Where the nodes of a simulated system listen, and how they reach each other. A server has an address of its own, as
 * in a container. An application has the layout of local processes: all is on loopback, and each instance reaches a
 * service through its own port of the statement proxy. Those ports lie at the service's node, so the faults of links
 * apply in front of the proxy.
 */
import { type Addresses, hostAndPort } from '../../cluster/access.ts';
import { linkName } from '../../cluster/cluster.ts';
import { requireNode } from '../../cluster/node-group.ts';
import { LOOPBACK } from '../../cluster/ports.ts';
import type { NodeId } from '../../node/program.ts';
import { HARNESS, type SimTcp } from '../../simulator/application/tcp.ts';
import { portNames } from '../launch.ts';
import { splitApplication } from '../roles.ts';
import type { Role } from '../system.ts';
import type { SimulatedRole } from './target-copy.ts';

export class SimulatedAddresses {
  readonly #byNode = new Map<NodeId, Record<string, string>>();
  /** The ports of the statement proxies, by link. */
  readonly #entrances = new Map<string, number>();
  readonly #callers: readonly NodeId[];

  constructor(roles: readonly SimulatedRole[], tcp: SimTcp) {
    const application = splitApplication(roles);
    this.#callers = application?.callers ?? [];
    const allocate = (
      { spec, server }: SimulatedRole,
      id: NodeId,
      name: string,
      isFirst: boolean,
    ): string => {
      const fixed = server === undefined ? findFixedPort(spec, name) : undefined;
      if (fixed !== undefined) return `${tcp.address(id)}:${fixed}`;
      // Only the proxy and the harness's own queries dial a database server, and no link lies in between.
      const port = tcp.declare(server !== undefined && isFirst ? HARNESS : id);
      return `${application === undefined ? tcp.address(id) : LOOPBACK}:${port}`;
    };
    for (const role of roles)
      for (const id of role.nodes) {
        const ports = portNames(role.spec).map((name, index) => [
          name,
          allocate(role, id, name, index === 0),
        ]);
        this.#byNode.set(id, Object.fromEntries(ports) as Record<string, string>);
        for (const from of role.spec.protocol === undefined ? [] : this.#callers)
          this.#entrances.set(linkName({ from, to: id }), tcp.declare(id));
      }
  }

  /** The address of the node's first port. Undefined if it has none. */
  findFirst(node: NodeId): { readonly host: string; readonly port: number } | undefined {
    const first = Object.values(requireNode(this.#byNode, node)).at(0);
    return first === undefined ? undefined : hostAndPort(first);
  }

  /** The ports of the proxy in front of this service. */
  listEntrances(to: NodeId): { host: string; port: number; identify: () => NodeId }[] {
    return this.#callers.map((from) => ({
      host: LOOPBACK,
      port: requireNode(this.#entrances, linkName({ from, to })),
      identify: () => from,
    }));
  }

  reach(from: NodeId, to: NodeId): Addresses {
    const direct = requireNode(this.#byNode, to);
    const entrance = this.#entrances.get(linkName({ from, to }));
    return entrance === undefined
      ? direct
      : { ...direct, [Object.keys(direct)[0]]: `${LOOPBACK}:${entrance}` };
  }
}

function findFixedPort({ ports }: Role, name: string): number | undefined {
  return Array.isArray(ports) ? undefined : (ports as Readonly<Record<string, number>>)[name];
}
