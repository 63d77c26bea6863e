/** How the user's functions and clients reach the nodes of a cluster: addresses, HTTP helpers, users and state. */
import { within } from '../../base/settle.ts';
import type { Access, InstanceSettings, NodeAccess } from '../../cluster/access.ts';
import { LOOPBACK } from '../../cluster/ports.ts';
import type { NodeId } from '../../node/program.ts';
import { INSTANCE_PORT } from '../app/instance-protocol.ts';
import type { ClientProxies } from '../clients/proxies.ts';
import type { Deployment } from '../deployment.ts';
import type { OperationLog } from '../exchanges/operation-log.ts';
import { HttpClient } from '../http/client.ts';
import { Users } from '../http/users.ts';
import { launchOf, strictly } from '../launch.ts';
import { READY_MS, type SystemSpec, findRole, listPeers, listPorts } from '../roles.ts';
import type { Role } from '../system.ts';
import { duringVisit } from '../visit.ts';

const LOOPBACK_NAMES = /^(?:localhost|\[::1\])(?=:)/;

interface AccessOptions {
  readonly nodes: readonly NodeId[];
  readonly spec: SystemSpec;
  readonly deployment: Deployment;
  readonly proxies: ClientProxies | undefined;
  readonly killed: ReadonlySet<NodeId>;
}

export class ClusterAccess {
  /** The nodes that clients talk to. */
  readonly entries: readonly NodeId[];
  readonly users: Users;
  readonly state = {};
  readonly #options: AccessOptions;
  /** Created on first use, because a simulation loads the target's settings anew as it starts. */
  #http: HttpClient | undefined;
  /** Made on first use, when all addresses are known. An address that several nodes have belongs to none. */
  #nodesByAddress: Map<string, NodeId | undefined> | undefined;

  constructor(options: AccessOptions) {
    const { nodes, deployment } = options;
    this.#options = options;
    this.entries = deployment.entries ?? nodes;
    this.users = new Users({ findAccess: () => this.to(this.entries[0], READY_MS) });
  }

  get everyone(): NodeId[] {
    return [...this.#options.nodes, ...(this.#options.deployment.bystanders ?? [])];
  }

  /** Only clients connect through the proxies that drop responses, so those faults do not affect the probes. */
  to(node: NodeId, timeoutMs: number, { isClient = false } = {}): Access {
    const { spec, deployment, proxies, killed } = this.#options;
    const deadline = performance.now() + timeoutMs;
    const createNodeAccess = (id: NodeId): NodeAccess => {
      const addresses = deployment.addresses(id);
      const reach = strictly((isClient ? proxies?.reach(id) : undefined) ?? addresses.reach);
      this.#http ??= new HttpClient(spec.protocol.http);
      const http = this.#http.to((port) => {
        // A proxy would accept the request, and leave its outcome unknown.
        const obstacle = isClient && killed.has(id) ? `${id} is down` : undefined;
        return { dial: reach[port], address: addresses.reach[port], obstacle };
      }, deadline);
      return { id, reach, advertised: strictly(addresses.advertised), ...http };
    };
    const nodes = this.everyone.map(createNodeAccess);
    const target = nodes.find(({ id }) => id === node) ?? createNodeAccess(node);
    // Every operation comes here, and V8 is slow to add fields after a spread.
    return {
      nodes,
      timeoutMs,
      user: this.users.user,
      session: this.users.session,
      state: this.state,
      ...target,
    };
  }

  findNode(address: string): NodeId | undefined {
    const nodes = (this.#nodesByAddress ??= this.#mapAddresses());
    return nodes.get(address) ?? nodes.get(address.replace(LOOPBACK_NAMES, LOOPBACK));
  }

  listAddresses(): string[] {
    return [...this.#mapAddresses().keys()];
  }

  #mapAddresses(): Map<string, NodeId | undefined> {
    const { deployment, proxies } = this.#options;
    const nodes = new Map<string, NodeId | undefined>();
    for (const id of this.everyone) {
      const { reach, advertised, published = [] } = deployment.addresses(id);
      const given = [reach, advertised, proxies?.reach(id) ?? {}].flatMap((ports) => Object.values(ports));
      for (const address of [...given, ...published].map((each) => each.replace(LOOPBACK_NAMES, LOOPBACK))) {
        const isShared = nodes.has(address) && nodes.get(address) !== id;
        nodes.set(address, isShared ? undefined : id);
      }
    }
    return nodes;
  }

  /** With an `address`, the caller runs an instance of its own, which connects to the services without proxies. */
  describeInstance(address?: string): InstanceSettings {
    const { spec, deployment } = this.#options;
    const [node] = this.entries;
    const { env, runs } = { ...findRole(spec.roles, node)?.spec } as Partial<Role>;
    const isPartOfApp = runs !== undefined;
    if (env === undefined || !isPartOfApp) return { env: {}, ports: [] };
    const deployed = deployment.placement?.(node);
    const direct = {
      ...listPeers(spec.roles, node, (peer) => deployment.addresses(peer).reach),
      data: deployed?.data ?? '',
      config: deployed?.config ?? '',
      listen: { [INSTANCE_PORT]: address ?? '' },
    };
    const placement = address === undefined ? (deployed ?? direct) : direct;
    const specs = spec.roles.map((role) => role.spec);
    const ports = listPorts(placement, specs);
    return { env: launchOf({ env, ports: [] }, placement).env, ports };
  }

  /** Calls one of the user's functions, if there is one. `log` gets its requests and their responses. */
  async ask<T>(
    userFunction: ((node: Access) => T | Promise<T>) | undefined,
    node: NodeId,
    timeoutMs: number,
    log?: OperationLog,
  ): Promise<T | undefined> {
    if (userFunction === undefined) return undefined;
    const access = this.to(node, timeoutMs);
    // A role's own functions see only its nodes, so that a service works unchanged as a role.
    const role = this.#options.spec.roles.find(
      ({ nodes, spec }) => nodes.includes(node) && Object.values(spec).includes(userFunction),
    );
    const nodes = access.nodes.filter(({ id }) => role?.nodes.includes(id) ?? true);
    return within(
      timeoutMs,
      duringVisit({ access, harmless: 0, log }, () => userFunction({ ...access, nodes })),
    );
  }

  close(): void {
    this.#http?.close();
  }
}
