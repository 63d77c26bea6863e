/**
 * Lets nodes notice that a peer has forgotten something in a restart, which the peer itself cannot know. A node notes
 * the numbers that its peers have called durable, and shows them in its status. An invariant compares them with the
 * peers' own statuses.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import type { NodeId, NodeStatus } from '../../harness/node/program.ts';

/** For each peer, the least values of some fields of its status. */
type Witnessed = Record<NodeId, Record<string, number>>;

export class Witness {
  readonly #witnessed: Witnessed = {};

  /** From now on, this field of the peer's status must never be below `least`. */
  note(peer: NodeId, field: string, least: number): void {
    const fields = (this.#witnessed[peer] ??= {});
    if (!(fields[field] >= least)) fields[field] = least;
  }

  /** The fields to add to this node's status. */
  status(): JsonObject {
    return { witnessed: this.#witnessed };
  }
}

/** The invariant: no node has fallen below what it told another one. */
export function noneForgets(statuses: Readonly<Record<NodeId, NodeStatus>>): boolean {
  for (const node in statuses) {
    const witnessed = (statuses[node]['witnessed'] ?? {}) as Witnessed;
    for (const peer in witnessed) {
      if (!(peer in statuses)) continue;
      for (const field in witnessed[peer])
        if (!(Number(statuses[peer][field]) >= witnessed[peer][field])) return false;
    }
  }
  return true;
}
