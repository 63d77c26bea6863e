/**
 * The contract of external systems: how a target describes a system that was not written for splitbrain. A description
 * is plain data and starts nothing, because the checkers' thread loads the target as well. runtimes.ts turns it into a
 * runtime. Relative paths start at the directory of the target's file.
 */
import type { Link } from '../cluster/cluster.ts';
import type { NodeId } from '../node/program.ts';
import type { Access, Addresses, NodeAccess } from '../cluster/access.ts';
import type { Testcontainer } from './app/start-testcontainer.ts';
import type { RaiseBarrier } from './barrier.ts';
import type { Credentials } from '../databases/credentials.ts';
import type { Wire } from '../databases/wire.ts';
import type { Address } from '../node/config.ts';
import type { LoginFilter } from '../databases/login-filter.ts';

/** Strings by name. */
type Texts = Readonly<Record<string, string>>;

/** A database server on this machine. */
export interface ServerProgram {
  readonly kind: 'postgres' | 'redis';
  readonly executable: string;
  /** The user's settings, on top of the defaults that all runtimes share. */
  readonly settings: Readonly<Record<string, string | number>>;
  /** PostgreSQL: the flags of each attempt to run `initdb`. The first that succeeds counts. */
  readonly initdb?: readonly (readonly string[])[];
  /** See `Role.initialData`. */
  readonly initialData?: string | undefined;
}

/** How the harness talks to the nodes. Each function gets one node, and may be asynchronous. */
export interface Protocol<Port extends string = string> {
  /**
   * The readiness check. Throw or return false if the node is not ready for clients. All nodes must pass this check
   * before the test, and again after all faults are healed. Default: the node listens on its first port.
   */
  ready?(this: void, node: Access<Port>): unknown;
  /** How long all nodes may take to become ready. Default: 60 s. */
  readonly readyTimeoutMs?: number;
  /** Runs once when all nodes are ready, for example to create tables. It gets the first node that clients use. */
  setup?(this: void, node: Access<Port>): unknown;
  /**
   * Returns whether the node is the leader. A leader may return its term instead of true. If several nodes return a
   * term, the node with the highest term counts as the leader. The check `leader-terms` requires a higher term for each
   * new leader. In a sharded system, return the names or numbers of the shards that the node leads. A failover is then
   * over when each shard of its victim has another leader.
   */
  leads?(
    this: void,
    node: Access<Port>,
  ):
    | boolean
    | number
    | readonly (string | number)[]
    | Promise<boolean | number | readonly (string | number)[]>;
  /** Returns the program's own time, in milliseconds since the epoch. Clock faults are confirmed with this function. */
  clock?(this: void, node: Access<Port>): number | Promise<number>;
  /**
   * Routine actions by name, such as a compaction or a failover. The fault type `maintenance` calls them repeatedly. An
   * action returns false if it had nothing to do on this node.
   */
  readonly maintenance?: Readonly<Record<string, { run(this: void, node: Access<Port>): unknown }['run']>>;
  /** Internal: keeps an application from the user's own databases. */
  readonly barrier?: RaiseBarrier;
  /** The headers and TLS settings for the HTTP helpers, such as `get` and `post`. */
  readonly http?: {
    /** Sent with every request, for example `authorization`. */
    readonly headers?: Texts;
    /** Present for HTTPS. Certificates and key are in PEM. */
    readonly tls?: {
      readonly ca?: string | Uint8Array;
      readonly cert?: string | Uint8Array;
      readonly key?: string | Uint8Array;
      /** The name that the node's certificate must have, in place of its address. */
      readonly servername?: string;
    };
  };
}

/** The name of a Docker image, or an image that splitbrain builds once from Debian packages or a Dockerfile. */
export type Image =
  | string
  | { readonly debian: readonly string[] }
  | { readonly build: string; readonly dockerfile?: string; readonly args?: Texts; readonly target?: string };

/** The directories and addresses with which you configure a node's program. A restart does not change them. */
export interface Placement<Port extends string = string> {
  /** The node's name, such as `n1`. */
  readonly id: NodeId;
  /** The node's position in `nodes`, starting at 0. */
  readonly index: number;
  /** A directory that is empty at first and survives kills. Disk faults affect this directory. */
  readonly data: string;
  /** The directory with the service's `files`. */
  readonly config: string;
  /** The addresses on which the program must listen. */
  readonly listen: Addresses<Port>;
  /** The addresses that the program must advertise to its peers. */
  readonly reach: Addresses<Port>;
  /** All nodes of the same role, including this node. Each has the addresses at which this node reaches it. */
  readonly nodes: readonly Pick<Placement<Port>, 'id' | 'index' | 'reach'>[];
  /** In a system with `roles`: the nodes of each role, by the name of the role. */
  readonly roles: Readonly<Record<string, Placement['nodes']>>;
  /** True if the `membership` fault removed the node, and the node is joining again with an empty disk. */
  readonly rejoins?: boolean;
}

/** Internal: a placement as plain data, for another process. `roles` has the first address of each node. */
export interface Place extends Pick<Placement, 'id' | 'data' | 'config'> {
  readonly host: string;
  readonly port: number;
  readonly roles: Readonly<Record<string, readonly string[]>>;
  /** Of the services that have any, by name. */
  readonly credentials?: Readonly<Record<string, Credentials>>;
}

/** How nodes leave and join, for the `membership` fault. Each function gets a node that stays a member. */
export interface Members<Port extends string = string> {
  /** Returns the names of the current members, such as `['n1', 'n3']`. */
  list(this: void, node: Access<Port>): readonly NodeId[] | Promise<readonly NodeId[]>;
  /** Asks `node` to remove a member. splitbrain repeats the call until `list` shows the change. */
  remove(this: void, node: Access<Port>, member: NodeAccess<Port>): unknown;
  /** Asks `node` to add a member. splitbrain repeats the call until `list` shows the change. */
  add(this: void, node: Access<Port>, member: NodeAccess<Port>): unknown;
  /** Set to true if a new member must be running before `add` is called. By default, it starts after `add`. */
  readonly startsFirst?: boolean;
}

/** A value that all nodes share, or a function that returns the value for one node. */
type PerNode<T, Port extends string> = T | { of(node: Placement<Port>): T }['of'];

/** Options of `service`: how to start each node from an image or a binary. */
export interface Service<Port extends string = string> extends Protocol<Port> {
  /** The Docker image, for `--runtime docker`. */
  readonly image?: Image;
  /** The program to run. In a container, it replaces the entry point of the image. */
  readonly command?: string;
  /**
   * The names of the TCP ports, with the clients' port first, as in `['client', 'peer']`. To choose the port numbers
   * inside containers, write an object, as in `{ client: 2379, peer: 2380 }`.
   */
  readonly ports: readonly Port[] | Readonly<Record<Port, number>>;
  /** The program's command-line arguments. Default: the arguments of the image. */
  readonly args?: PerNode<readonly (string | number)[], NoInfer<Port>>;
  /** The program's environment variables. */
  readonly env?: PerNode<Readonly<Record<string, string | number>>, NoInfer<Port>>;
  /**
   * Files to write before a node first starts, as `{ path: content }`. A relative path is inside the node's directory
   * `config` (see `Placement`). For a local process, an absolute path must be inside `config` or `data`. The program
   * may change these files. They are not stored with a run.
   */
  readonly files?: PerNode<Readonly<Record<string, string | Uint8Array>>, NoInfer<Port>>;
  /** Functions that add and remove nodes, for the fault type `membership`. */
  readonly members?: Members<NoInfer<Port>>;
  /** The settings of a second version of the program. `scenario:rolling-upgrade` restarts the nodes with them. */
  readonly upgrade?: Pick<Service<NoInfer<Port>>, 'image' | 'command' | 'args' | 'env' | 'files'>;
  /** The path of the data directory inside a container. Default: `/data`. */
  readonly data?: string;
  /**
   * Files and directories to mount read-only, as `{ pathInContainer: pathOnThisMachine }`. A local process gets no
   * mounts, so the two paths must then be the same.
   */
  readonly volumes?: Texts;
  /**
   * The user that runs the program. Default: the image's user. For a local process, this option applies only if
   * splitbrain runs as root and the user exists on this machine.
   */
  readonly user?: string;
  /** The signal with which the `terminate` fault asks the program to exit. Default: `SIGTERM`. */
  readonly stopSignal?: NodeJS.Signals;
  /** Set to true if a supervisor restarts a node that exits. Exits and uncaught errors then do not fail a run. */
  readonly supervised?: boolean;
  /** The number of nodes. Default: 1 for a role, and otherwise the target's `nodes`. */
  readonly count?: number;
  /**
   * Marks the service as a database, and names the protocol of its first port. The values are `postgres`, `mysql`,
   * `redis`, `http` and `bytes`. Use `bytes` for any other protocol. The nodes of other roles connect to a database
   * through a proxy, which injects the faults of the type `statements`.
   */
  readonly protocol?: Wire;
  /** Internal: finds the program on this machine. Throws a UsageError that says how to install it. */
  locate?(this: void): Partial<Service<Port>>;
  /** Internal: testcontainers makes the container, in place of `image` and `command`. */
  readonly container?: Testcontainer;
  /** Internal: what the user should know about this service. Its `setup` may add to them. */
  readonly notes?: ReadonlySet<string>;
  /** Internal: fills the data directory of a local process before its first start. */
  prepareData?(this: void, env: NodeJS.ProcessEnv, user?: { uid: number; gid: number }): void;
  /** Internal: finds the database server that the simulator runs. Throws like `locate`. */
  findServer?(this: void): ServerProgram;
  /** Internal: splitbrain runs this function in place of the command, in a process that has loaded the target. */
  main?(this: void, place: Place, own: typeof process): Promise<void>;
  /** The memory limit of each container, in MiB. Default: no limit. */
  readonly memoryMiB?: number;
  /** The size of the data directory in MiB, in tests that cut the power or fill a container's disk. */
  readonly diskMiB?: number;
  /**
   * How local processes address each other. With `shared` (default), all nodes know a peer by the same address. To cut
   * a link, splitbrain then asks the operating system which node opened a connection. With `per-peer`, each node gets a
   * different address for the same peer. Use `per-peer` only if nodes never compare or forward addresses.
   */
  readonly addresses?: 'shared' | 'per-peer';
}

/** A group of nodes with the same settings. One node is named like its role, `db`, and several are `db-1`, `db-2`. */
export interface Role extends Service {
  /** The roles that must be ready, and must have run their `setup`, before this role starts for the first time. */
  readonly after?: readonly string[];
  /** Whether clients send operations to these nodes. Default: true only for the last role. */
  readonly clients?: boolean;
  /** Internal: the `start` of `app`, which splitbrain runs in place of a command. */
  start?(this: void, context: never): unknown;
  /**
   * Internal: the part of an `app`. An `instance` serves clients. A worker runs in the `background`, and need not
   * listen. A migration runs `once`, and must succeed. The user's `tests` are started by a search for races.
   */
  readonly runs?: 'instance' | 'background' | 'once' | 'tests';
  /** Internal: a directory of this machine, with which `data` begins. It replaces `setup`. */
  readonly initialData?: string;
  /** Internal: a port of this machine on which the service's statement proxy listens too. */
  readonly proxyPort?: number;
  /** Internal: gets the server's address, and returns what creates a filter for each connection of that proxy. */
  filterLogins?(this: void, server: Address): () => LoginFilter;
}

/** Options of `service` for a system whose nodes differ. */
export interface Roles {
  /** The roles by name. Faults can aim at a name, as in `kill:db`. */
  readonly roles: Readonly<Record<string, Role>>;
}

/** Options of `compose`. */
export interface Compose extends Protocol {
  /** The services that get faults, and so count as nodes. Default: all services that keep running. */
  readonly strike?: readonly string[];
  /**
   * The services that clients call. Default: the services that have the first port in `ports`. Without `ports`, the
   * default is all services that have a port.
   */
  readonly clients?: readonly string[];
  /** Names for ports inside the containers. You can also refer to a port of the file by number, as in `'8080'`. */
  readonly ports?: Readonly<Record<string, number>>;
  /** Values for `${…}` in the file. They take precedence over the environment and `.env`. */
  readonly env?: Texts;
  /** The services that are databases, each with its protocol, such as `{ db: 'postgres' }`. See `Service.protocol`. */
  readonly protocols?: Readonly<Record<string, Wire>>;
  /** The Compose profiles to enable. */
  readonly profiles?: readonly string[];
}

/** Your functions that inject and heal one type of fault. Both may be asynchronous. `undo` must be safe to repeat. */
export interface Means<Subject> {
  /** Injects the fault into this node or link. It may be asynchronous. */
  do(this: void, subject: Subject): unknown;
  /** Heals the fault. It may be asynchronous, and must be safe to call twice. */
  undo(this: void, subject: Subject): unknown;
}

/** Options of `running`: how to reach a cluster that is already running. */
export interface Running<Port extends string = string> extends Omit<Protocol<Port>, 'clock'> {
  /** The addresses of each node, by its name. */
  readonly nodes: Readonly<Record<NodeId, Addresses<Port>>>;
  /**
   * Your functions that inject and heal faults. splitbrain injects no other faults. It confirms a kill or a pause by
   * checking that the node fails `ready`.
   */
  readonly faults?: {
    readonly kill?: Means<Access<Port>>;
    readonly pause?: Means<Access<Port>>;
    /** Cuts one direction between two nodes. `carries` is the probe: whether `from` gets through to `to` now. */
    readonly partition?: Means<Link> & { carries(this: void, link: Link): boolean | Promise<boolean> };
  };
  /** Fetches a node's log after the test. */
  logs?(this: void, node: Access<Port>): string | Promise<string>;
}

/** Options of `kubernetes`: which pods to test, and how to reach them. */
export interface Kubernetes<Port extends string = string> extends Omit<Protocol<Port>, 'clock'> {
  /** The name of a `kubectl` context. splitbrain never falls back to the current context. */
  readonly context: string;
  /** The namespace of the pods. */
  readonly namespace: string;
  /** A label selector for the pods that are nodes, such as `app=etcd`. splitbrain touches no other pod. */
  readonly selector: string;
  /** The TCP ports of the pods by name, with the port for clients first. */
  readonly ports: Readonly<Record<Port, number>>;
  /** The readiness check. Throw or return false if the node is not ready for clients. */
  ready(this: void, node: Access<Port>): unknown;
  /** An image with `sh`, `iptables` and `nc`. Partitions need it for the ephemeral container that cuts links. */
  readonly partitionImage?: string;
}

/** Options of `maelstrom`. */
export interface Maelstrom {
  /** The program's command-line arguments. */
  readonly args?: readonly string[];
  /** The program's environment variables. */
  readonly env?: Texts;
  /** The names of the nodes. Default: `n0`, `n1` and so on, as many as the target's `nodes`. */
  readonly nodes?: readonly NodeId[];
  /** What to print during the test: the nodes' logs (`stderr`), and the messages that they `send` or `receive`. */
  readonly print?: readonly ('stderr' | 'send' | 'receive')[];
  /** How delays vary around `latencyMs`. Default: `constant`. */
  readonly latencyDistribution?: 'constant' | 'uniform' | 'exponential';
  /** The delay of each message between nodes, or between a node and one of Maelstrom's services. Default: 0. */
  readonly latencyMs?: number;
  /** Time for a node to respond to `init`. Default: 10 s. */
  readonly readyTimeoutMs?: number;
}

/** An external system, as returned by `app`, `service`, `compose`, `running`, `kubernetes` or `maelstrom`. */
export type System<Port extends string = string> =
  | ({ readonly kind: 'service' } & Service<Port>)
  | ({ readonly kind: 'roles' } & Roles)
  | ({ readonly kind: 'compose'; readonly file: string } & Compose)
  | ({ readonly kind: 'running' } & Running<Port>)
  | ({ readonly kind: 'kubernetes' } & Kubernetes<Port>)
  | ({ readonly kind: 'maelstrom'; readonly command: string } & Maelstrom);

/**
 * Defines a system whose nodes are containers from any image, or local processes from any binary. With `roles`, each
 * group of nodes has its own settings.
 * @example
 * const system = service({
 *   command: './store-server',
 *   ports: ['http'],
 *   args: ({ data, listen }) => ['--data', data, '--listen', listen.http],
 *   ready: ({ get }) => get('http', '/health'),
 * });
 */
export function service<Port extends string>(options: Service<Port> | Roles): System<Port> {
  return 'roles' in options ? { ...options, kind: 'roles' } : { ...options, kind: 'service' };
}

/**
 * Defines a system whose nodes are the services of a Compose file. The `docker compose` plugin is not needed.
 * @example
 * // Clients call the services in `clients`. Faults are injected into the services in `strike`.
 * const system = compose('compose.yaml', { ports: { http: 8080 }, clients: ['api'], strike: ['api', 'db'] });
 */
export function compose(file: string, options: Compose = {}): System {
  return { ...options, kind: 'compose', file };
}

/** Defines a system from a cluster that is already running. splitbrain neither starts nor removes it. */
export function running<Port extends string>(options: Running<Port>): System<Port> {
  return { ...options, kind: 'running' };
}

/** Defines a system from the pods of a running StatefulSet or Deployment. splitbrain acts through `kubectl`. */
export function kubernetes<Port extends string>(options: Kubernetes<Port>): System<Port> {
  return { ...options, kind: 'kubernetes' };
}

/** Defines a system whose nodes are local processes that speak Maelstrom's protocol on standard input and output. */
export function maelstrom(command: string, options: Maelstrom = {}): System {
  return { ...options, kind: 'maelstrom', command };
}
