/**
 * The contract between the loop of a simulated run in steps (loop.ts) and the *load*, which sends the clients'
 * operations. In each *step*, the loop injects a fault, and then waits until the load has found a node that *serves*,
 * which means that the node acknowledges updates. chosen-load.ts picks every operation itself, and steady-load.ts runs
 * the workload's own generator. A load omits the optional methods that do not suit it, and the loop skips them.
 */
import type { Random } from '../../../base/random.ts';
import type { Bell } from '../../../base/time.ts';
import type { Generator } from '../../../generator/generator.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Operation } from '../../../history/operation.ts';

/** One wait for a node that serves. */
export interface ServiceWait {
  /** The nodes that faults have stopped or cut off. A success at such a node does not end the wait. */
  readonly victims: readonly NodeId[];
  /** The node to poll first: the node that served last, or a node that has just died at a crash point. */
  readonly firstAsked: NodeId | undefined;
  /** How long a failover of this system takes, as far as the run has shown. */
  readonly failoverMs: number;
  readonly random: Random;
  /** The load rings this bell when a node serves. The loop rings it when the wait ends for any other reason. */
  readonly ended: Bell;
  /** The node that has served. The load sets it before it rings `ended`. */
  servingNode?: NodeId;
}

export interface Load {
  /** Yields all operations of the main phase, including the nemesis's. */
  readonly generator: Generator;
  /** Takes each entry of the history. Only a load that does not send the operations itself needs that. */
  add?(entry: Operation): void;
  /** Tries each operation while no fault is active: before the first step, and after the last step. */
  exercise(servingNode: NodeId): Promise<void>;
  /** Sends updates that the next fault may interrupt. */
  sendUpdates?(node: NodeId, random: Random): void;
  /** Sends operations until the wait has ended. */
  seekServingNode(wait: ServiceWait): void;
  /** Called during a wait when a node has synced a file, as it does when it takes over. */
  noteSync?(node: NodeId): void;
  /** Updates a key at the node, and returns whether that succeeded. */
  addData?(node: NodeId): Promise<boolean>;
}
