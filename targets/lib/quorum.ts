/** Requests to several replicas at once, for systems that need only a quorum of the answers. */
import type { JsonObject } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';

export type Answers = ReadonlyMap<NodeId, JsonObject>;

/**
 * Asks all nodes, and resolves with the answers so far as soon as they are enough. If too few nodes answer, it resolves
 * with undefined when the last one has given up.
 *
 * @param ask resolves with the node's answer, or with undefined if it gives none in time. A node can ask itself here.
 */
export function askUntil(
  nodes: readonly NodeId[],
  ask: (node: NodeId) => Promise<JsonObject | undefined>,
  isEnough: (answers: Answers) => boolean,
): Promise<Answers | undefined> {
  const answers = new Map<NodeId, JsonObject>();
  let pending = nodes.length;
  return new Promise((resolve) => {
    if (pending === 0) resolve(undefined);
    for (const node of nodes) {
      void ask(node).then((answer) => {
        pending -= 1;
        if (answer !== undefined) answers.set(node, answer);
        if (isEnough(answers)) resolve(new Map(answers));
        else if (pending === 0) resolve(undefined);
      });
    }
  });
}
