/**
 * Lets nodes notice that a peer has forgotten something in a restart, which the peer itself cannot know. A node notes
 * the numbers that its peers have called durable, and shows them in its status. An invariant compares them with the
 * peers' own statuses.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import type { NodeId, NodeStatus } from '../../harness/node/program.ts';

/** For each peer, lower bounds on some fields of its status. */
type Witnessed = Record<NodeId, Record<string, number>>;

export class Witness {
  readonly #witnessed: Witnessed = {};

  /** From now on, this field of the peer's status must never be below `least`. */
  note(peer: NodeId, field: string, least: number): void {
    const fields = (this.#witnessed[peer] ??= {});
    fields[field] = Math.max(fields[field] ?? least, least);
  }

  status(): JsonObject {
    return { witnessed: this.#witnessed };
  }
}

/** The invariant that no node's status is below a value that the node has reported as durable to a peer. */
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
