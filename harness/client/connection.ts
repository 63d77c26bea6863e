/** Lets a program outside a test use a target's client, on a cluster that runs somewhere. */
import { randomInt, randomUUID } from 'node:crypto';
import { UsageError } from '../base/errors.ts';
import { createRandom } from '../base/random.ts';
import { sleep } from '../base/time.ts';
import type { ClientContext } from './client.ts';
import { callNode } from '../cluster/call.ts';
import type { NodeId } from '../node/program.ts';

/**
 * The addresses of a cluster's nodes, such as `http://127.0.0.1:41001`, as an object by node name or as a list. In a
 * list, the first address belongs to `n1`.
 */
export type Addresses = Readonly<Record<NodeId, string>> | readonly string[];

/** What a client needs to reach these nodes. It opens no connection yet, and idle ones do not keep a program alive. */
export function connect(addresses: Addresses): ClientContext {
  // A caller in JavaScript may pass anything, such as a single address.
  if (Object(addresses) !== addresses || Object.keys(addresses).length === 0)
    throw new UsageError("expected the nodes' addresses, such as { n1: 'http://127.0.0.1:41001' }");
  const origins = new Map(
    Object.entries<string>(addresses).map(([key, address], index) => {
      const node = Array.isArray(addresses) ? `n${index + 1}` : key;
      return [node, parseOrigin(node, address)];
    }),
  );
  const nodes = [...origins.keys()];
  const session = randomUUID();
  return {
    // Clients in different programs need different numbers, because Redlock derives its tokens from this one.
    process: randomInt(2 ** 40),
    session,
    node: nodes[0],
    nodes,
    random: createRandom(session),
    now: () => performance.now(),
    sleep: (ms) => sleep(ms),
    async call(node, path, body, timeoutMs) {
      const origin = origins.get(node);
      if (origin !== undefined) return callNode(origin, path, body, timeoutMs);
      return { kind: 'refused', error: `no address of ${node} was given`, details: {}, unreachable: true };
    },
  };
}

function parseOrigin(node: NodeId, address: string): string {
  const url = URL.parse(address);
  if (url?.protocol === 'http:') return url.origin;
  throw new UsageError(`the address of ${node} must be like http://127.0.0.1:41001, not "${address}"`);
}
