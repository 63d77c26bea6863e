/** What an operator does to an external system, through the functions of its target (external/operator.ts). */
import type { NodeId } from '../node/program.ts';

/** The name under which `Cluster.restart` knows the second version of an external system. */
export const UPGRADE = 'upgrade';

export interface Operator {
  listActions(node: NodeId): readonly string[];
  /** Resolves to false if the action had nothing to do on this node. */
  maintain(node: NodeId, action: string): Promise<boolean>;
  /** Undefined if the node cannot leave. */
  findGroup(node: NodeId): MemberGroup | undefined;
}

/** The nodes of one role, whose members can change. `at` is the node that gets the request. */
export interface MemberGroup {
  readonly nodes: readonly NodeId[];
  /** Whether a node must run before it can be added. */
  readonly startsFirst: boolean;
  list(at: NodeId): Promise<readonly NodeId[]>;
  change(how: 'add' | 'remove', at: NodeId, member: NodeId): Promise<unknown>;
  /** Gives a node that is down an empty disk, and the settings with which it joins a running cluster. */
  reset(node: NodeId): Promise<void>;
  isReady(node: NodeId): Promise<boolean>;
}
