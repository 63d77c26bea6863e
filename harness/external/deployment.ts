/**
 * The contract of a deployment: the place where the nodes of an external system run, and the faults that reach them
 * there. Pods, local processes and running clusters implement it. A deployment knows nothing of the system's protocol.
 * `OutsideCluster` (cluster/) adds that, and the two together are a cluster like any other.
 */
import type { Cluster, Miss, Parts } from '../cluster/cluster.ts';
import type { JsonObject, Json } from '../base/json.ts';
import type { NodeId } from '../node/program.ts';
import type { Access, GuardedProgram, NodeAddresses } from '../cluster/access.ts';
import type { Remote } from '../platform/agents/agent.ts';
import type { Simulation } from '../simulator/application/simulation.ts';
import type { Barrier } from './barrier.ts';
import type { Stage } from './launch.ts';
import type { Tracer } from './origins/tracer.ts';
import type { OutputLog } from './output-log.ts';
import type { StatementProxy } from '../databases/statements/proxy.ts';
import type { Placement } from './system.ts';

export interface AllAddresses extends NodeAddresses {
  /** Further addresses that lead to the node: the ports of the host that a compose file advertises. */
  readonly published?: readonly string[];
}

export interface Unready {
  readonly node: NodeId;
  /** Whether the time ran out. Otherwise the program has exited. */
  readonly isLate: boolean;
  /** What happened, with the program's output. */
  readonly message: string;
}

/** What a deployment may ask of the cluster that owns it. */
export interface Site {
  /** The log of a node, or of a bystander (see `Deployment.bystanders`). */
  readonly log: (node: NodeId) => OutputLog;
  readonly access: (node: NodeId, timeoutMs: number) => Access;
  /** Kills the node as the fault `kill` does, so that clients know it to be down. */
  readonly kill: (node: NodeId) => Promise<void>;
  /** Calls `start` when the roles that the node comes `after` are ready. Every first start goes through this. */
  readonly launch: (node: NodeId, start: () => Promise<void>) => Promise<void>;
  /** The error for a first start that has failed. */
  readonly explain: (unready: Unready) => Error;
  /** Undefined unless the user's programs must be kept from the user's own databases. */
  readonly findBarrier: () => Barrier | undefined;
  readonly stopped: AbortSignal;
}

/** `kill`, `pause` and `state` cover every process of a node. `stop` is called after `start` has settled. */
export interface Deployment
  extends
    Partial<Parts>,
    Pick<
      Cluster,
      'runtime' | 'notes' | 'lacks' | 'state' | 'kill' | 'pause' | 'resume' | 'collect' | 'stop'
    > {
  /** Services that have addresses but are not nodes, so that no fault affects them. */
  readonly bystanders?: readonly NodeId[];
  /** The nodes or bystanders that clients talk to. Default: all nodes. */
  readonly entries?: readonly NodeId[];
  /** True if the nodes existed before this run. They may hold data, and only the user's functions control them. */
  readonly isBorrowed?: boolean;
  /** True if the cluster holds ports of the host or a subnet, for which a second one would wait. */
  readonly isExclusive?: boolean;
  /** Present in the simulator. All methods must then be called within `enter`. */
  readonly simulation?: Pick<Simulation, 'record' | 'watchActivity' | 'time' | 'enter' | 'end'>;
  /** Present if the Node instances are traced. In the simulator, only from `start` on. */
  readonly tracer?: Tracer | undefined;
  readonly guardedPrograms?: readonly GuardedProgram[];
  /** The time as the node's program reads it. Without this method, the user's `clock` confirms clock faults. */
  readClock?(node: NodeId): number;
  /** Why faults of the links cannot have reached the nodes' traffic. Absent where no traffic can get around them. */
  findLinkMiss?(): Miss | undefined | Promise<Miss | undefined>;
  hasFiles?(node: NodeId): boolean | Promise<boolean>;
  /** Starts all programs. Does not wait until they serve. */
  start(): Promise<void>;
  /** Waits for programs that are still setting things up after the nodes are ready. Rejects if one has failed. */
  settle?(): Promise<void>;
  /** Starts the program of a node that is down, on its old data. Does not wait until it serves. */
  restart(node: NodeId): Promise<void>;
  /** Gives a service's node that is down the program, arguments and files of this stage. Its data stays. */
  reinstall?(node: NodeId, stage: Stage): Promise<void>;
  /** Tells the barrier about the connections that the deployment has refused in its place. */
  reportRefusals?(): Promise<void>;
  /** The proxy in front of a database of an application. It is open before any program starts. */
  statements?(database: NodeId): Remote<StatementProxy>;
  /** What the functions of the node's role get. Only for a program of this machine. */
  placement?(node: NodeId): Placement;
  /** Available once the first program starts. The addresses never change. */
  addresses(node: NodeId): AllAddresses;
  /** Whether the program itself, and not a proxy, listens on its first port. True if it runs and has no port. */
  isListening(node: NodeId): Promise<boolean>;
  /** An observation that may explain why the node is not ready. */
  hint?(node: NodeId): Promise<string | undefined>;
  /** Describes how the program of a node that is down exited: `exit code 1`. Its output is in its log by then. */
  ending(node: NodeId): Promise<string>;
  /** Whether the program of a node that is down has ended with exit code 0. Migrations need this method. */
  hasSucceeded?(node: NodeId): Promise<boolean>;
  /**
   * Answers a probe of cluster/probe.ts in the node's place: `ping`, `heard`, `connections`, `disk` and so on. The
   * cluster itself answers `health` and `status`. Throws or rejects if the node would not respond.
   */
  probe(node: NodeId, name: string, body: JsonObject, timeoutMs: number): Json | Promise<Json>;
}
