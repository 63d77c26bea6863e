/**
 * `app`: an application with the services that it uses. It only writes down roles (roles.ts): one for each service, and
 * one for the instances, which start last and serve the clients.
 */
import { UsageError, didYouMean } from '../../base/errors.ts';
import type { Json } from '../../base/json.ts';
import { hostAndPort } from '../../cluster/access.ts';
import type { NodeId } from '../../node/program.ts';
import type { Placement, Role, System } from '../system.ts';
import { INSTANCE_PORT } from './instance-protocol.ts';

const ROLE = 'app';
const INSTANCES = 2;
/** A service cannot have one of these names, because `start` or `env` gets something else by it. */
const RESERVED = [ROLE, 'id', 'host', 'port', 'ran', 'step'];
// prettier-ignore
const OPTIONS: readonly (keyof App)[] = [
  'uses', 'instances', 'start', 'command', 'image', 'args', 'env', 'supervised', 'ready', 'readyTimeoutMs', 'setup',
  'http', 'volumes', 'user', 'memoryMiB', 'stopSignal',
];

const instanceRoles = new WeakSet<Role>();

/** Where an instance reaches a service that it uses. */
export interface UsedService {
  /** Such as `postgres://postgres@127.0.0.1:5432/postgres` or `redis://…`. For any other service, `http://…`. */
  readonly url: string;
  /** The host of the service's first node. */
  readonly host: string;
  /** The first port of that node. */
  readonly port: number;
  /** `host:port` of each node, for a service with a `count`. */
  readonly addresses: readonly string[];
}

/** The argument of an application's `env` and `args`: the instance, and each service by its name in `uses`. */
export type InstancePlace<Names extends string = string> = Readonly<Record<Names, UsedService>> & {
  /** The instance's name, such as `app-1`. */
  readonly id: NodeId;
  /** The address on which a server must listen. */
  readonly host: string;
  /** The port on which a server must listen. Clients know it as `http`. */
  readonly port: number;
};

/** The argument of an application's `start`. */
export type InstanceContext<Names extends string = string> = InstancePlace<Names> & {
  /** Reports that a background job has done its work. Pass the value that `enqueue` got. */
  readonly ran: (job: Json) => void;
  /** Marks a place where real code would do other work. The `steps` faults wait, reset, pause or kill there. */
  readonly step: () => Promise<void>;
};

/** The argument of a function that `start` has returned. */
export interface InstanceCall<Value = Json> {
  /** The operation's key as a text. */
  readonly key: string;
  /** The operation's argument. */
  readonly value: Value;
  /**
   * For the workload `oneHolder`: stands for the work under the lock. Await it while you hold the lock, and pass a
   * signal that aborts when your library says that the lock is lost.
   */
  readonly work: (lost?: AbortSignal) => Promise<void>;
}

/** One function for each operation of the workloads. They return and throw as the functions of a `client` do. */
export type InstanceOperations = Readonly<
  Record<string, { perform(call: InstanceCall): unknown }['perform']>
>;

type PerInstance<T, Names extends string> = T | ((instance: InstancePlace<Names>) => T);

/** Options of `app`. Give it either `start`, or a `command` or an `image`. */
export interface App<Names extends string = string> extends Pick<
  Role,
  | 'command'
  | 'image'
  | 'supervised'
  | 'ready'
  | 'readyTimeoutMs'
  | 'setup'
  | 'http'
  | 'volumes'
  | 'user'
  | 'memoryMiB'
  | 'stopSignal'
> {
  /** The services that the application depends on, by name: `postgres()`, `redis()`, or any `service(…)`. */
  readonly uses: Readonly<Record<Names, System>>;
  /** The number of processes that run the application. Default: 2. */
  readonly instances?: number;
  /** Runs once in each process. It creates the drivers and workers, and returns a function for each operation. */
  start?(this: void, instance: InstanceContext<Names>): InstanceOperations | Promise<InstanceOperations>;
  /** The command-line arguments of `command`. */
  readonly args?: PerInstance<readonly (string | number)[], NoInfer<Names>>;
  /** The environment variables of each instance. */
  readonly env?: PerInstance<Readonly<Record<string, string | number>>, NoInfer<Names>>;
}

/**
 * Defines a system that consists of an application and its databases. Each instance keeps its drivers, and faults
 * affect its connections to the databases. It runs as a process, in a container, or in the simulator.
 */
export function app<Names extends string>(options: App<Names>): System<typeof INSTANCE_PORT> {
  assertOptions(options);
  const { uses, instances = INSTANCES, args, env, ...rest } = options;
  const used = Object.entries<System>(uses).map(([name, system]) => [name, toRole(name, system)] as const);
  const wires = Object.fromEntries(used.map(([name, { protocol }]) => [name, protocol]));
  const perInstance = <T>(given: PerInstance<T, Names>): T | ((node: Placement) => T) =>
    given instanceof Function
      ? (node) => given(withUrls(describePlace(node), wires) as InstancePlace<Names>)
      : given;
  const own: Role = {
    ...rest,
    ...(args !== undefined && { args: perInstance(args) }),
    ...(env !== undefined && { env: perInstance(env) }),
    ...(rest.start && { start: (context: InstanceContext<Names>) => rest.start?.(withUrls(context, wires)) }),
    ports: [INSTANCE_PORT],
    count: instances,
    after: Object.keys(uses),
    clients: true,
  };
  instanceRoles.add(own);
  return { kind: 'roles', roles: { ...Object.fromEntries(used), [ROLE]: own } };
}

/** Whether `app` has made this role for its instances. */
export function isInstanceRole(role: Role): boolean {
  return instanceRoles.has(role);
}

/** The data of an `InstancePlace`, with a list of addresses in place of each service. */
export function describePlace({ id, listen, roles }: Placement): { id: NodeId; host: string; port: number } {
  const { [ROLE]: _own, ...services } = roles;
  const addresses = Object.entries(services).map(
    ([name, nodes]) => [name, nodes.map(({ reach }) => Object.values(reach)[0])] as const,
  );
  return { ...Object.fromEntries(addresses), id, ...hostAndPort(listen[INSTANCE_PORT]) };
}

export function describeService(addresses: readonly string[], wire: Role['protocol']): UsedService {
  const [first] = addresses;
  const urls = {
    postgres: `postgres://postgres@${first}/postgres`,
    mysql: `mysql://root@${first}/app`,
    redis: `redis://${first}`,
    bytes: `http://${first}`,
  };
  return { url: urls[wire ?? 'bytes'], ...hostAndPort(first), addresses };
}

/** Turns the lists of addresses that `describePlace` has made into services. */
function withUrls<Place extends object>(
  place: Place,
  wires: Readonly<Record<string, Role['protocol']>>,
): Place {
  const services = Object.entries(wires).map(
    ([name, wire]) => [name, describeService(Reflect.get(place, name) as string[], wire)] as const,
  );
  return { ...place, ...Object.fromEntries(services) };
}

function toRole(name: string, system: System | undefined): Role {
  if (RESERVED.includes(name))
    throw new UsageError(`app: uses.${name}: this name is taken; choose another one`);
  if (system?.kind !== 'service')
    throw new UsageError(`app: uses.${name}: expected postgres(), redis(), or a service(…) without roles`);
  const { kind: _kind, protocol = 'bytes', ...service } = system;
  return { ...service, protocol };
}

/** Targets run without a type check. shape.ts checks the values, once they are roles. */
function assertOptions(options: Partial<App>): void {
  const unknown = Object.keys(options).find((name) => !(OPTIONS as string[]).includes(name));
  if (unknown !== undefined)
    throw new UsageError(
      `app: there is no option "${unknown}"${didYouMean(unknown, OPTIONS)}; the options are ${OPTIONS.join(', ')}`,
    );
  const { uses = {}, start, command, image, args } = options;
  if (Object.keys(uses).length === 0)
    throw new UsageError('app: uses: expected the databases by name, such as { db: postgres() }');
  if (start === undefined ? (command ?? image) === undefined : (command ?? args) !== undefined)
    throw new UsageError('app: expected either a start function, or a command or an image with their args');
}
