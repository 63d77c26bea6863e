/**
 * The hook through which `replay --debug` sees each turn, which is one call from the simulator into a program. Like a
 * debugger, a supervisor applies to the whole thread, so no other simulation may run beside a supervised one.
 */
import type { Json, JsonObject } from '../../base/json.ts';
import type { FunctionOutcome, NodeId } from '../../node/program.ts';

export type TurnCause =
  | { readonly what: 'start' | 'timer' | 'disk' | 'io' }
  | { readonly what: 'message'; readonly from: NodeId; readonly message: Json }
  /** This turn runs the client that receives the node's answer. */
  | { readonly what: 'answer'; readonly path: string }
  | { readonly what: 'request'; readonly path: string; readonly body: JsonObject };

interface SupervisedNode {
  readonly id: NodeId;
  readonly world: { readonly now: number; whenSettled(run: () => void): void };
}

export interface Supervisor {
  /** Whether a person may evaluate code in the middle of a turn. The guard cannot tell that code from a node's. */
  readonly isInteractive: boolean;
  /**
   * Must call `run` at once, which begins a turn of this node. A timer or a disk operation may belong to a probe, and
   * its turn then runs no code of the program.
   */
  turn<T>(node: SupervisedNode, cause: TurnCause, run: () => T): T;
  /** Runs one of the program's `functions`, perhaps with another deadline. */
  call(deadlineMs: number, run: (deadlineMs: number) => FunctionOutcome): FunctionOutcome;
}

export let supervisor: Supervisor | undefined;

export async function supervised<T>(by: Supervisor, simulate: () => Promise<T>): Promise<T> {
  supervisor = by;
  try {
    return await simulate();
  } finally {
    supervisor = undefined;
  }
}
