/**
 * The contract of an application: a system in which some nodes, its *instances*, depend on others, its *databases*. A
 * proxy in front of each database sees every statement. Faults and the search for races control those proxies through
 * this contract, which harness/external/app implements. A *poll* is a statement with which a worker looks for a job.
 */
import type { Reading, Reply, Statement, Traits } from '../history/external/statement.ts';
import type { NodeId } from '../node/program.ts';

/** A database as the harness reaches it, without faults. */
export interface DatabaseAddress {
  /** The name of the database's role in the target. */
  readonly name: string;
  /** The `protocol` of that role, such as `postgres`. */
  readonly wire: string;
  readonly address: string;
  /** Whether it is an `httpMock`, which keeps the requests that it receives. */
  readonly isMock?: boolean;
}

/** A fault between instances and databases. nemesis/application/statements.ts describes the kinds. */
export interface StatementTrouble {
  readonly kind: 'delay' | 'idle' | 'reply' | 'transaction' | 'commit';
  /** The instances whose connections it affects. */
  readonly from: readonly NodeId[];
  /** The share of opportunities that the fault takes, in addition to the first and to those that `turns` demands. */
  readonly share: number;
  /** For `commit`: how many replies are always lost for each type of transaction. Default: 1. */
  readonly turns?: number | undefined;
  /** The longest delay of a statement. */
  readonly delayMs: number;
}

/**
 * The commands (Redis) or functions (PostgreSQL) that a server lists as reading or writing, in lower case. Any other
 * may write. For MySQL, `writes` lists the stored functions, and all other functions only read.
 */
export interface Catalog {
  readonly reads: readonly string[];
  readonly writes: readonly string[];
}

export interface StatementTally {
  /** Statements or connections that were affected. */
  readonly affected: number;
  /** For `commit`: further statements that lost their reply, and may have been reads. */
  readonly doubtful?: number;
  /** Whether a statement that is known to write has been committed since the clients began. */
  readonly hasWrites?: boolean;
  /** Whether an instance has ever connected through the proxy. */
  readonly wasUsed: boolean;
}

/** Names one statement that is still to come, and says what its proxy does to it. */
export interface Breakpoint {
  readonly service: NodeId;
  readonly template: string;
  /** Which of the coming statements with this template is meant, counted from 1. */
  readonly occurrence: number;
  /** `hold` and `break` act before the statement reaches the database. `lose` breaks the connection at its reply. */
  readonly action: 'hold' | 'break' | 'lose';
  /** With `lose`: count only the polls that find a job, because idle workers send the same statement. */
  readonly isClaim?: boolean;
  /** Whether a broken connection ends with RST, or with FIN. Default: by chance. */
  readonly resets?: boolean | undefined;
}

/** Where a statement lies in the stream of its connection. */
export interface Position {
  /** The connection's two ports (links/connection-name.ts). */
  readonly ports: string;
  /** The number of bytes sent on the connection before and after the chunk in which the statement ends. */
  readonly bytes: readonly [number, number];
  /** The number of bytes received up to the chunk in which the reply ends. Absent unless that chunk was forwarded. */
  received?: number;
}

export interface TracedStatement extends Statement, Position {
  /** Unique in its proxy. */
  readonly id: number;
  /** The same as `traits.template`, except that a commit is named after the last write of its transaction. */
  readonly template: string;
  /** The name by which `Application.gate` selects this statement. */
  readonly pollName: string;
  readonly traits: Traits;
  readonly reading: Reading;
  readonly reply: Reply;
  /** A checksum of the reply's data. Absent until the reply has arrived. */
  readonly checksum?: number | undefined;
  /** The database that its connection has chosen within the service. Absent for the default of Redis. */
  readonly database?: string | undefined;
  /** The id that an SQL server has for the connection. */
  readonly backend?: number | undefined;
  readonly isAtBreakpoint: boolean;
  /** Whether it awaits its reply. */
  readonly isOpen: boolean;
  /** Whether it waits for `Application.admit`. */
  readonly isGated?: boolean;
  /** On the clock of `atMs`. */
  readonly endedMs?: number;
}

export interface Trace {
  /** The statements that await their reply, or have got it since the last trace. */
  readonly statements: readonly TracedStatement[];
  /** The id of the latest statement of each open transaction that has written. Some ORMs never end one that reads. */
  readonly uncommitted: readonly number[];
  /** The id of the latest statement of each open transaction, even if it has only read. */
  readonly unended: readonly number[];
  /** Whether more has been sent on the connection of a statement that is held. */
  readonly hasQueue: boolean;
}

export interface Application {
  /** The instances, including the workers. */
  readonly instances: readonly NodeId[];
  /** The services that are nodes. */
  readonly databases: readonly NodeId[];
  /** The databases and the mocks. Each has a proxy. */
  readonly services: readonly NodeId[];
  /** Starts the fault at every database. The returned function ends it, and may be called twice. */
  disturb(trouble: StatementTrouble): Promise<() => Promise<StatementTally>>;
  /**
   * Whether the active `commit` fault should last longer, because an open transaction's type has not lost a reply yet.
   * With `isPatient`, also if a type is about to lose another of its `turns`, or to be retried for the last time.
   */
  awaitsCommit(isPatient?: boolean): Promise<boolean>;
  /** The services to whose proxy an instance has connected. */
  listUsedServices(): Promise<NodeId[]>;
  /** Resets the instance's connections to all databases, and gives its drivers time to reconnect. Returns how many. */
  resetConnections(instance: NodeId): Promise<number>;
  /** Breaks the instance's open and new connections. The returned function ends that, and returns their number. */
  turnAway(instance: NodeId): Promise<() => Promise<number>>;
  /** Makes the proxy of a database accept or refuse connections. Ignores other nodes. */
  setReachable(node: NodeId, isUp: boolean): Promise<void>;
  /** Releases any held statement, and sets the next breakpoint. From the first call on, statements are not saved. */
  steer(breakpoint?: Breakpoint): Promise<void>;
  /** Makes the polls with these names wait at their proxies, and lets all others go. */
  gate(names: readonly string[]): Promise<void>;
  /** Lets one poll that `gate` has stopped go on. `id` is its `TracedStatement.id`. */
  admit(service: NodeId, id: number): Promise<void>;
  /** Discards the held and gated statements of an instance that has been killed. */
  drop(instance: NodeId): Promise<void>;
  /** The names of the statements with which instances had looked for jobs before the first `steer`. */
  listEarlyPolls(): Promise<string[]>;
  listCallers(): Promise<NodeId[]>;
  /** The statements since `steer`, as one trace for each of `services`. */
  takeTraces(): Promise<Trace[]>;
  hasSteps(): Promise<boolean>;
  /**
   * Holds the instance's next `step()` for `holdMs`, or until the returned function is called. Undefined if no step
   * comes within `waitMs`, or if the instance does not respond.
   */
  holdStep(instance: NodeId, waitMs: number, holdMs: number): Promise<(() => Promise<void>) | undefined>;
}
