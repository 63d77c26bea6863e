/**
 * Roles: the groups of similar nodes in a system. A plain service has one role, an application has its instances and
 * their databases, and a compose file has one for each service. Deployments start the nodes, and the cluster
 * (cluster/) gives each the functions and the place in the start order that its role has.
 *
 * A node's name begins with its role. So faults aim at roles, and reports name them, without knowing this file.
 */
import { defined } from '../base/json.ts';
import { hostAndPort } from '../cluster/access.ts';
import type { Application } from '../cluster/application.ts';
import { withoutAbilities } from '../cluster/abilities.ts';
import type { Runtime } from '../cluster/cluster.ts';
import type { NodeId } from '../node/program.ts';
import type { Placement, Protocol, Role, Roles, Service } from './system.ts';

/** The default of `readyTimeoutMs`. */
export const READY_MS = 60_000;

/** What a cluster knows of a role. */
export type Behaviour = Protocol &
  Pick<Role, 'after' | 'clients' | 'supervised' | 'protocol' | 'start' | 'members' | 'upgrade'> &
  Pick<Role, 'main' | 'runs' | 'initialData' | 'proxyPort' | 'filterLogins' | 'notes'>;

export interface PlacedRole<Spec extends Behaviour = Behaviour> {
  /** Empty for a plain service. */
  readonly name: string;
  readonly nodes: readonly NodeId[];
  readonly spec: Spec;
}

/** The user's settings and functions. A simulation gets its own as it starts, so read them at each use. */
export interface SystemSpec {
  readonly protocol: Protocol;
  /** A role's own functions take the place of those in `protocol`. */
  readonly roles: readonly PlacedRole[];
}

/** @param nodes the names of the nodes of a plain service */
export function placeRoles(system: Service | Roles, nodes: readonly NodeId[] = ['n1']): PlacedRole<Role>[] {
  if (!('roles' in system)) return [{ name: '', nodes, spec: { ...system, clients: true } }];
  const roles = Object.entries(system.roles);
  const hasClientRole = roles.some(([, { clients }]) => clients === true);
  return roles.map(([name, role], position) => {
    const { count = 1, clients = !hasClientRole && position === roles.length - 1 } = role;
    const numbered = Array.from({ length: count }, (_, index) => `${name}-${index + 1}`);
    return { name, nodes: count === 1 ? [name] : numbered, spec: { ...role, clients } };
  });
}

/** The settings that hold for a whole cluster. Each role keeps its own functions. */
export function mergeProtocols(roles: readonly PlacedRole[]): Protocol {
  const timeouts = roles.flatMap(({ spec }) => spec.readyTimeoutMs ?? []);
  return defined({
    http: roles.find(({ spec }) => spec.clients)?.spec.http,
    barrier: roles.at(0)?.spec.barrier,
    readyTimeoutMs: timeouts.length === 0 ? undefined : Math.max(...timeouts),
  });
}

export function findRole<Found extends PlacedRole>(roles: readonly Found[], node: NodeId): Found | undefined {
  return roles.find(({ nodes }) => nodes.includes(node));
}

export function listClientNodes(roles: readonly PlacedRole[]): NodeId[] {
  return listNodes(roles, ({ clients }) => clients === true);
}

/** The fields of a node's placement that list nodes. `reach` gives the addresses at which it reaches another node. */
export function listPeers(
  roles: readonly PlacedRole[],
  node: NodeId,
  reach: (peer: NodeId) => Placement['reach'],
): Pick<Placement, 'id' | 'index' | 'reach' | 'nodes' | 'roles'> {
  const groups = roles.map(
    ({ name, nodes }) => [name, nodes.map((id, index) => ({ id, index, reach: reach(id) }))] as const,
  );
  // The node's own role, and the node's entry in it.
  const [nodes] = groups.map(([, peers]) => peers).filter((peers) => peers.some(({ id }) => id === node));
  const [self] = nodes.filter(({ id }) => id === node);
  return { ...self, nodes, roles: Object.fromEntries(groups.filter(([name]) => name !== '')) };
}

export function listPorts({ roles }: Pick<Placement, 'roles'>, specs: readonly Behaviour[]): number[] {
  const addresses = Object.values(roles)
    .flat()
    .flatMap(({ reach }) => Object.values(reach));
  return [
    ...addresses.map((address) => hostAndPort(address).port),
    ...specs.flatMap(({ proxyPort }) => proxyPort ?? []),
  ];
}

export function isMock({ main, protocol }: Behaviour): boolean {
  return main !== undefined && protocol !== undefined;
}

/** Mocks, migrations and tests are not nodes, so no fault of nodes or links affects them. */
export function isBystander(role: Behaviour): boolean {
  return isMock(role) || role.runs === 'once' || role.runs === 'tests';
}

/** A database runs none of the user's code, and may reach its replicas at ports that the target does not list. */
export function isBehindBarrier({ protocol = 'bytes' }: Behaviour): boolean {
  return protocol === 'bytes' || protocol === 'http';
}

export function listNodes(roles: readonly PlacedRole[], isWanted: (role: Behaviour) => boolean): NodeId[] {
  return roles.flatMap(({ nodes, spec }) => (isWanted(spec) ? nodes : []));
}

export interface ApplicationNodes extends Pick<Application, 'instances' | 'databases' | 'services'> {
  /** All that reach the services through the proxies: the instances, and a migration. */
  readonly callers: readonly NodeId[];
}

/** The nodes of an application: a system that `app` has made, or that has both instances and services. */
export function splitApplication(roles: readonly PlacedRole[]): ApplicationNodes | undefined {
  const nodes = {
    instances: listNodes(roles, (role) => role.protocol === undefined && !isBystander(role)),
    databases: listNodes(roles, (role) => role.protocol !== undefined && !isBystander(role)),
    services: listNodes(roles, (role) => role.protocol !== undefined),
    callers: listNodes(roles, (role) => role.protocol === undefined),
  };
  const isMadeByApp = roles.some(({ spec }) => spec.runs === 'instance' || spec.runs === 'tests');
  return isMadeByApp || (nodes.services.length > 0 && nodes.instances.length > 0) ? nodes : undefined;
}

type Startable = Readonly<Partial<Record<'command' | 'start' | 'image' | 'container' | 'protocol', unknown>>>;

/** A container of testcontainers has its own network, so it cannot join a pod, which `--runtime docker` needs. */
export const REPLACE_TESTCONTAINER =
  'replace testcontainer(…) by postgres(), mysql(), redis() or service(…) with an `image`';

/** Whether the role is a service of an application, and can run in a container beside local instances. */
export function mayBeContainer(
  { image, container, protocol }: Startable,
  roles: readonly Startable[],
): boolean {
  const hasInstances = roles.some((role) => role.protocol === undefined);
  return (image ?? container) !== undefined && protocol !== undefined && hasInstances;
}

export function canRunAsProcesses(roles: readonly Startable[]): boolean {
  return roles.every((role) => (role.command ?? role.start) !== undefined || mayBeContainer(role, roles));
}

const NO_STATEMENTS = 'that needs app(…) with `uses`, or a role or compose service with a protocol';
const NO_STEPS = 'only the start function of app(…) can call step()';

/** Applies what follows from named roles: the nodes' names, and the abilities and default faults of an application. */
export function withRoles(plain: Runtime, roles: readonly PlacedRole[]): Runtime {
  const isNamed = roles.some(({ name }) => name !== '');
  const application = isNamed ? splitApplication(roles) : undefined;
  const hasServices = application !== undefined && application.services.length > 0;
  const hasSteps = application !== undefined && roles.some(({ spec }) => spec.start !== undefined);
  let runtime = isNamed ? { ...plain, nodes: listNodes(roles, (role) => !isBystander(role)) } : plain;
  if (!hasServices) runtime = withoutAbilities(runtime, ['statements'], NO_STATEMENTS);
  if (!hasSteps) runtime = withoutAbilities(runtime, ['steps'], NO_STEPS);
  if (application === undefined) return runtime;
  const databaseFaults = application.databases.length > 0 ? ',partition:one,outage' : '';
  const otherFaults =
    listNodeFaults(roles.filter(({ spec }) => spec.protocol === undefined)) + databaseFaults;
  // A run must use each of these databases. Other services may be reached without a proxy, or only rarely.
  const services = roles.flatMap(({ name, spec: { protocol = 'bytes' } }) =>
    protocol === 'bytes' || protocol === 'http' ? [] : name,
  );
  const nemesis = `${hasServices ? 'statements,' : ''}${hasSteps ? 'steps,' : ''}${otherFaults}`;
  // In a test of offline sync, the nodes that serve clients are the devices.
  const devices = listClientNodes(roles);
  const listDeviceFaults: Runtime['listDeviceFaults'] = (survives) => {
    const nodeFaults = listNodeFaults(
      roles.filter(({ nodes }) => survives.server || devices.includes(nodes[0])),
    );
    // If a device loses its data at a restart, leave out `offline:restart`. That fault would excuse the loss of every
    // offline edit, and leave nothing to check.
    return `offline${survives.device ? '' : ':silent+reset+refused'},statements,${nodeFaults},partition:one`;
  };
  return { ...runtime, services, nemesis, listDeviceFaults };
}

/** A value for `--nemesis` that restarts one node of each of these roles, and pauses any node. */
function listNodeFaults(restartedRoles: readonly PlacedRole[]): string {
  const targets = restartedRoles
    .filter(({ spec }) => !isBystander(spec))
    .flatMap(({ name, nodes }) => (nodes.length > 1 ? `one-of-${name}` : nodes))
    .join('+');
  return `kill:${targets},terminate:${targets},pause:one`;
}
