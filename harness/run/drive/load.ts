/**
 * The contract of a load. steady-load.ts runs the workload's generator, and the loads in harness/steps/run choose each
 * operation themselves. The script's conditions call these methods, and a load omits those that it does not need.
 */
import type { Random } from '../../base/random.ts';
import type { Interruption } from '../../base/time.ts';
import type { Operation } from '../../history/operation.ts';
import type { ServiceRecord } from '../../history/service/record.ts';
import type { NodeId } from '../../node/program.ts';

/** One wait for the nodes that a fault spares to serve. */
export interface ServiceWait {
  readonly victims: readonly NodeId[];
  /** What the other nodes have served since the wait began. */
  readonly served: ServiceRecord;
  /** The node to poll first: the node that served last, or a node that has just died at a crash point. */
  readonly firstAsked?: NodeId | undefined;
  readonly failoverMs: number;
  readonly random: Random;
  readonly ended: Interruption;
}

export interface Load {
  /** Starts the clients. If the load can run out of operations, the promise resolves when it has. */
  run?(): Promise<void> | undefined;
  /** Tries each operation while no fault is active. */
  exercise(servingNode: NodeId): Promise<void>;
  /** Sends operations that show whether the system serves, until the wait has ended. */
  seekService(wait: ServiceWait): void;
  /** Whether the success of this invocation shows that its node accepts updates. Absent if the load cannot tell. */
  isPoll?(invoke: Operation): boolean;
  /** Called when the wait has ended with a success, or a step goes on without a wait. */
  beginWork?(): void;
  /** Sends updates that the next fault may interrupt. */
  sendUpdates?(node: NodeId, random: Random): void;
  /** Called during a wait when a node has synced a file, as it does when it takes over. */
  noteSync?(node: NodeId): void;
  /** Updates a key at the node, and returns whether that succeeded. Calls with the same `slot` share their keys. */
  addData?(node: NodeId, slot: number): Promise<boolean>;
  /** Reads the keys of `addData` that the node has not returned since their update, or since its crash. */
  readData?(node: NodeId): Promise<void>;
  /** Called when the script has ended. The closing phase needs operations to see whether the system recovers. */
  keepTrying?(): void;
}
