/**
 * The agent disturbs messages in a node's container if the kernel cannot. It runs next to the node with its own user,
 * as a link proxy (harness/cluster/links) for each disturbed link of the node. Packet filter rules redirect the node's
 * connections to it (platform/docker/rules.ts).
 */
import { serve } from '../../platform/agents/agent.ts';
import type { Address } from '../../node/config.ts';
import { createRandom } from '../../base/random.ts';
import type { LinkShape } from '../../cluster/cluster.ts';
import { LinkProxy } from '../../cluster/links/link-proxy.ts';

export interface AgentLink {
  /** The port to which packet filter rules redirect the node's connections. */
  readonly listen: number;
  readonly receiver: Address;
  readonly shape: LinkShape;
}

const proxies = new Map<number, LinkProxy>();

/** Disturbs exactly these links from now on. Connections of other links end. */
async function disturb(links: readonly AgentLink[], seed: string): Promise<void> {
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
}

export type LinkAgent = { disturb: typeof disturb };

await serve({ disturb });
