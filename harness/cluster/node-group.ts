/** The base of clusters and deployments that have an object for each node. It forwards the calls for a node to it. */
import { HarnessError } from '../base/errors.ts';
import { settleAll } from '../base/settle.ts';
import type { NodeId } from '../node/program.ts';
import type { Link, NodeState, Reply } from './cluster.ts';

export interface GroupMember {
  state(): NodeState | Promise<NodeState>;
  kill(): void | Promise<void>;
  pause(): void | Promise<void>;
  resume(): void | Promise<void>;
}

export abstract class NodeGroup<Member extends GroupMember> {
  protected readonly members = new Map<NodeId, Member>();

  async state(node: NodeId): Promise<NodeState> {
    return this.member(node).state();
  }

  async kill(node: NodeId): Promise<void> {
    await this.member(node).kill();
  }

  async pause(node: NodeId): Promise<void> {
    await this.member(node).pause();
  }

  async resume(node: NodeId): Promise<void> {
    await this.member(node).resume();
  }

  protected member(node: NodeId): Member {
    return requireNode(this.members, node);
  }
}

export function requireNode<T>(byNode: ReadonlyMap<NodeId, T>, node: NodeId): T {
  const found = byNode.get(node);
  if (found !== undefined) return found;
  throw new HarnessError(
    `No node ${node} in this cluster; the nodes are ${[...byNode.keys()].join(', ') || 'none'}`,
  );
}

/** The reply to a request that was never sent. */
export function unreachable(error: string): Reply {
  return { kind: 'refused', error, details: {}, unreachable: true };
}

/** Works on the nodes at one end of these links, all at once. Each gets the nodes at the other ends of its links. */
export function forEachEnd(
  end: keyof Link,
  links: readonly Link[],
  work: (node: NodeId, peers: readonly NodeId[]) => Promise<void>,
): Promise<void> {
  const otherEnd = ({ from, to }: Link): NodeId => (end === 'to' ? from : to);
  const groups = [...Map.groupBy(links, (link) => link[end])];
  return settleAll(groups.map(async ([node, nodeLinks]) => work(node, nodeLinks.map(otherEnd))));
}
