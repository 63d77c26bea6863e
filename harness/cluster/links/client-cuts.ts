/**
 * The part of the fault ledger that decides which client requests arrive. Faults can cut clients off from nodes that
 * still reach each other. A client may also be located beside a node, as in a data centre: a partition then cuts it off
 * as well.
 */
import type { JsonObject } from '../../base/json.ts';
import type { NodeId } from '../../node/program.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Cluster, Link, Reply } from '../cluster.ts';

/** Tracks the nodes that clients cannot reach. Probes still reach them. A cut is identified by its array object. */
export interface ClientCuts {
  cutClients(nodes: readonly NodeId[]): void;
  /** Ends the cut that was made with this same array object. */
  freeClients(nodes: readonly NodeId[]): void;
  /**
   * Sends a request as clients do. It is lost if clients are cut off from the node before it answers. Never rejects.
   *
   * @param beside the client's location. A cut link between this node and `node` loses the request or its answer.
   */
  callAsClient(
    node: NodeId,
    path: string,
    body: JsonObject,
    timeoutMs: number,
    beside?: NodeId,
  ): Promise<Reply>;
  /** Whether requests of a client beside the first node reach the second, and answers come back. */
  reaches(beside: NodeId, node: NodeId): boolean;
}

export function createClientCuts(cluster: Cluster, cutLinks: () => readonly Link[]): ClientCuts {
  const { time } = cluster;
  const cuts = new Set<readonly NodeId[]>();
  const areClientsCut = (node: NodeId): boolean =>
    cuts.size > 0 && [...cuts].some((nodes) => nodes.includes(node));
  const isLinkCut = (from: NodeId | undefined, to: NodeId | undefined): boolean =>
    from !== undefined && to !== undefined && cutLinks().some((link) => link.from === from && link.to === to);
  return {
    reaches: (beside, node) => !isLinkCut(beside, node) && !isLinkCut(node, beside),
    cutClients: (nodes) => void cuts.add(nodes),
    freeClients: (nodes) => void cuts.delete(nodes),
    async callAsClient(node, path, body, timeoutMs, beside) {
      const begun = time.now();
      if (!areClientsCut(node) && !isLinkCut(beside, node)) {
        const reply = await cluster.call(node, path, body, timeoutMs);
        if (!areClientsCut(node) && !isLinkCut(node, beside)) return reply;
      }
      await time.sleep(Math.max(0, timeoutMs - (time.now() - begun) / NANOS_PER_MS));
      return { kind: 'lost', error: `no answer within ${timeoutMs} ms` };
    },
  };
}
