/** The clients' part in a run in steps. chosen-load.ts and steady-load.ts implement it, and loop.ts calls it. */
import type { Random } from '../../../base/random.ts';
import type { Bell } from '../../../base/time.ts';
import type { Generator } from '../../../generator/generator.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Operation } from '../../../history/operation.ts';

/** One wait for a node that serves. */
export interface ServiceWait {
  /** The nodes that faults have taken from the others. A success there does not end the wait. */
  readonly victims: readonly NodeId[];
  /** The previous server, or a node that has just died at a crash point. */
  readonly firstAsked: NodeId | undefined;
  /** How long a failover of this system takes, as far as the run has shown. */
  readonly failoverMs: number;
  readonly random: Random;
  /** The load rings it when a node serves. The loop rings it when it stops waiting. */
  readonly ended: Bell;
  /** The node that has served. */
  server?: NodeId;
}

export interface Load {
  /** All operations of the main phase, with those of the nemesis. */
  readonly generator: Generator;
  /** Takes each entry of the history. */
  add?(entry: Operation): void;
  /** Tries each operation while no fault is active: before the first step, and after the last step. */
  exercise(server: NodeId): Promise<void>;
  /** Sends updates that the next fault may interrupt. */
  provoke?(node: NodeId, random: Random): void;
  /** Sends operations until the wait has ended. */
  seekServer(wait: ServiceWait): void;
  /** Called during a wait when a node has changed a file, as it does when it takes over. */
  noteActive?(node: NodeId): void;
  /** Updates a key at the node, and returns whether that succeeded. */
  addData?(node: NodeId): Promise<boolean>;
}
