/** The list of cache servers: what it is at first, and how a request changes it. Only the store changes it. */
import type { JsonObject } from '../../harness/base/json.ts';
import { Refusal, type NodeContext, type NodeId } from '../../harness/node/program.ts';
import type { Members } from './messages.ts';

/** Call this on the store: all its peers are cache servers, except the spares. */
export function firstMembers({ peers, spares }: NodeContext): Members {
  return { epoch: 0, servers: peers.filter((node) => !spares.includes(node)) };
}

/** The servers after `{ add: node }`, `{ remove: node }` or `{}`. A change that is already made has no effect. */
export function changedServers(
  { id, peers }: NodeContext,
  servers: readonly NodeId[],
  { add = null, remove = null }: JsonObject,
): readonly NodeId[] {
  if (add === null && remove === null) return servers;
  const node = add ?? remove;
  if (typeof node !== 'string' || (add !== null && remove !== null)) {
    throw new Refusal('bad-request: one of "add" and "remove" must name a node');
  }
  if (node === id) throw new Refusal(`${node} is the store, and always a member`);
  if (!peers.includes(node)) throw new Refusal(`unknown node: ${node}`);
  const others = servers.filter((each) => each !== node);
  if (add !== null) return [...others, node];
  if (others.length === 0) throw new Refusal(`${node} is the last cache server`);
  return others;
}
