/**
 * The agent disturbs messages in a node's container if the kernel cannot. It runs next to the node with its own user,
 * as a link proxy (harness/cluster/links) for each disturbed link of the node. Packet filter rules redirect the node's
 * connections to it (engine/docker/rules.ts).
 */
import type { Address } from '../../node/config.ts';
import { createRandom } from '../../base/random.ts';
import type { LinkShape } from '../../cluster/cluster.ts';
import { LinkProxy } from '../../cluster/links/link-proxy.ts';
import { takeOrders } from '../../engine/agents/agent.ts';

export interface AgentLink {
  /** The port to which packet filter rules redirect the node's connections. */
  readonly listen: number;
  readonly receiver: Address;
  readonly shape: LinkShape;
}

/** The complete desired state of the agent. */
export interface AgentOrder {
  readonly seed: string;
  readonly links: readonly AgentLink[];
}

const proxies = new Map<number, LinkProxy>();

/** Disturbs exactly these links from now on. Connections of other links end. */
async function obey({ seed, links }: AgentOrder): Promise<null> {
  for (const [port, proxy] of proxies) {
    if (links.some(({ listen }) => listen === port)) continue;
    proxies.delete(port);
    proxy.close();
  }
  for (const { listen, receiver, shape } of links) {
    const proxy =
      proxies.get(listen) ?? new LinkProxy(() => receiver, createRandom(seed).fork(receiver.host));
    proxy.shape(shape);
    if (proxies.has(listen)) continue;
    proxies.set(listen, proxy);
    await proxy.listen(listen);
  }
  return null;
}

await takeOrders(obey);
