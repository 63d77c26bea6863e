/**
 * The contract of an application: a system in which some nodes, its *instances*, depend on others, its *databases*.
 * Faults and the phases of a run see it through this file. harness/external/app implements it.
 */
import type { Reading, Reply, Statement, Traits } from '../history/external/statement.ts';
import type { NodeId } from '../node/program.ts';

/** A database as the harness reaches it, without faults. */
export interface DatabaseAddress {
  /** The name of its role. */
  readonly name: string;
  /** Its `protocol`. */
  readonly wire: string;
  /** `host:port`. */
  readonly address: string;
  /** Whether it is an `httpMock`, which keeps the requests that it receives. */
  readonly isMock?: boolean;
}

/** A fault between instances and databases. nemesis/application/statements.ts describes the kinds. */
export interface StatementTrouble {
  readonly kind: 'delay' | 'idle' | 'reply' | 'transaction' | 'commit';
  /** The instances whose connections it affects. */
  readonly from: readonly NodeId[];
  /** The first occasion is always taken, as are the `turns` of each type of commit, and this share of the others. */
  readonly share: number;
  /** How many replies each type of commit loses without being left to chance; default: 1. */
  readonly turns?: number | undefined;
  /** The longest delay of a statement. */
  readonly delayMs: number;
}

/**
 * What a server says about its commands (Redis) or functions (PostgreSQL), in lower case. The rest is in doubt.
 * MySQL lists its stored functions as `writes`, and only those are in doubt.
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
  /** Whether a certain write has been committed since the clients began. */
  readonly hasWrites?: boolean;
  /** Whether an instance has ever connected through the proxy. */
  readonly wasUsed: boolean;
}

/** Names one statement that is still to come, and says what its proxy does to it. */
export interface Breakpoint {
  readonly service: NodeId;
  readonly template: string;
  /** Among the statements with this template from now on. The first is 1. */
  readonly occurrence: number;
  /** `hold` and `break` act before it arrives. `lose` breaks the connection in place of its reply. */
  readonly action: 'hold' | 'break' | 'lose';
  /** With `lose`: whether only the statements count that find something, because workers also send it while idle. */
  readonly isClaim?: boolean;
  /** Whether a broken connection ends with RST, or with FIN. Default: by chance. */
  readonly resets?: boolean | undefined;
}

/** Where a statement lies in the stream of its connection. */
export interface Position {
  /** The connection's two ports (links/connection-name.ts). */
  readonly ports: string;
  /** The bytes that the connection had carried before the chunk in which the statement ends, and with that chunk. */
  readonly bytes: readonly [number, number];
  /** The bytes that had come back with the chunk in which its reply ends. Absent unless that chunk was passed on. */
  received?: number;
}

export interface TracedStatement extends Statement, Position {
  /** Unique in its proxy. */
  readonly id: number;
  /** That of its traits. A commit is named after the last write of its transaction. */
  readonly template: string;
  /** See `Traits.pollName`. */
  readonly pollName: string;
  readonly traits: Traits;
  readonly reading: Reading;
  readonly reply: Reply;
  /** Equal for replies with equal data. Absent while it is open. */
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
  /** Those that are open, or have ended since the last trace. */
  readonly statements: readonly TracedStatement[];
  /** The id of the latest statement of each open transaction that has written. Some ORMs never end one that reads. */
  readonly uncommitted: readonly number[];
  /** The same for each open transaction, whatever it has done. */
  readonly unended: readonly number[];
  /** Whether more has been sent on the connection of a statement that is held. */
  readonly hasQueue: boolean;
}

export interface Application {
  /** With the workers. */
  readonly instances: readonly NodeId[];
  /** The services that are nodes. */
  readonly databases: readonly NodeId[];
  /** The databases and the mocks. Each has a proxy. */
  readonly services: readonly NodeId[];
  /** Starts the trouble at every database. The returned function ends it, and is safe to repeat. */
  disturb(trouble: StatementTrouble): Promise<() => Promise<StatementTally>>;
  /**
   * Whether a transaction is open whose type has not yet lost a reply to the active `commit` trouble. If the caller
   * `isPatient`, also whether a type is about to have a further turn, or its last retry.
   */
  awaitsCommit(isPatient?: boolean): Promise<boolean>;
  /** The services to which an instance has connected through their proxies. */
  listUsedServices(): Promise<NodeId[]>;
  /** Resets the instance's connections to all databases, and gives its drivers time to reconnect. Returns how many. */
  resetConnections(instance: NodeId): Promise<number>;
  /** Breaks the instance's connections, and each new one, until the returned function is called. That says how many. */
  turnAway(instance: NodeId): Promise<() => Promise<number>>;
  /** Makes the proxy of a database accept or refuse connections. Ignores other nodes. */
  setReachable(node: NodeId, isUp: boolean): Promise<void>;
  /** Releases any held statement, and sets the next breakpoint. From the first call on, statements are not saved. */
  steer(breakpoint?: Breakpoint): Promise<void>;
  /** Makes the polls with these names wait at their proxies, and lets all others go. */
  gate(names: readonly string[]): Promise<void>;
  /** Lets the poll with this id go on. */
  admit(service: NodeId, id: number): Promise<void>;
  /** Discards the held and gated statements of an instance that has been killed. */
  drop(instance: NodeId): Promise<void>;
  /** The names of the statements with which instances had looked for jobs before the first `steer`. */
  listEarlyPolls(): Promise<string[]>;
  /** Those who have connected to a service through its proxy. */
  listCallers(): Promise<NodeId[]>;
  /** What has passed since `steer`, for each of `services`. */
  takeTraces(): Promise<Trace[]>;
  /** Whether the code of any instance has called `step()` yet. */
  hasSteps(): Promise<boolean>;
  /**
   * Holds the instance's next `step()` for `holdMs`, or until the returned function is called. Undefined if no step
   * comes within `waitMs`, or if the instance does not respond.
   */
  holdStep(instance: NodeId, waitMs: number, holdMs: number): Promise<(() => Promise<void>) | undefined>;
}
