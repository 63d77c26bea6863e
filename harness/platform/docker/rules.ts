/**
 * Packet filter rules of one node, derived from all faults in force. On every change the whole set is written again, in
 * one atomic restore of chains that belong to splitbrain. So healing one fault cannot remove another's rules, and other
 * chains are never touched.
 *
 * A link A->B is the connection that A dialled to B's peer port. Only packets towards that port are dropped, so
 * messages from B to A, on the connection that B dialled, still arrive. The rule stands at both ends: in the sender's
 * OUTPUT chain and in the receiver's INPUT chain, which both jump to the common chain.
 */
import type { NodeId } from '../../node/program.ts';
import type { Link } from '../../cluster/cluster.ts';
import { AGENT_USER, PEER_PORT } from './layout.ts';

const CHAIN = 'SPLITBRAIN';

/** Reads a rule set on stdin and leaves other chains alone. Waits up to 5 s for the lock. */
export const RESTORE = 'iptables-restore -w 5 -n';

export type Addresses = ReadonlyMap<NodeId, string>;

/** A connection that the receiver has forgotten, while its sender must not learn of that. */
export interface HalfOpen {
  readonly link: Link;
  readonly port: number;
}

/** A link that is redirected through the agent of its sender. */
export interface Redirect {
  readonly to: NodeId;
  /** The agent's port. */
  readonly listen: number;
}

/**
 * The input of `iptables-restore -n` that replaces splitbrain's chain with rules for this node's cuts and half-open
 * connections. Pass `fresh` once per network namespace, to add the jumps to the chain.
 */
export function createFilterRules(
  node: NodeId,
  cuts: Iterable<Link>,
  addresses: Addresses,
  fresh: boolean,
  halfOpen: Iterable<HalfOpen> = [],
): string {
  const lines = ['*filter', `:${CHAIN} - [0:0]`];
  // A node's packets to itself belong to no link.
  if (fresh) lines.push(`-A INPUT ! -i lo -j ${CHAIN}`, `-A OUTPUT ! -o lo -j ${CHAIN}`);
  for (const { from, to } of cuts) {
    if (from !== node && to !== node) continue;
    const source = addressOf(from, addresses);
    const destination = addressOf(to, addresses);
    lines.push(`-A ${CHAIN} -s ${source} -d ${destination} -p tcp --dport ${PEER_PORT} -j DROP`);
  }
  for (const { link, port } of halfOpen) {
    if (link.to !== node) continue;
    const sender = addressOf(link.from, addresses);
    const receiver = addressOf(link.to, addresses);
    const back = `-s ${receiver} -d ${sender} -p tcp --sport ${PEER_PORT} --dport ${port}`;
    lines.push(`-A ${CHAIN} ${back} --tcp-flags RST RST -j DROP`);
  }
  return [...lines, 'COMMIT', ''].join('\n');
}

/** Redirects the node's connections to these peers to its agent. The agent's own connections are exempt. */
export function createRedirectRules(
  redirects: readonly Redirect[],
  addresses: Addresses,
  fresh: boolean,
): string {
  const lines = ['*nat', `:${CHAIN} - [0:0]`];
  if (fresh) lines.push(`-A OUTPUT -j ${CHAIN}`);
  for (const { to, listen } of redirects) {
    const exceptAgent = `-m owner ! --uid-owner ${AGENT_USER}`;
    const towards = `-d ${addressOf(to, addresses)} -p tcp --dport ${PEER_PORT}`;
    lines.push(`-A ${CHAIN} ${towards} ${exceptAgent} -j REDIRECT --to-ports ${listen}`);
  }
  return [...lines, 'COMMIT', ''].join('\n');
}

function addressOf(node: NodeId, addresses: Addresses): string {
  const ip = addresses.get(node);
  if (ip === undefined) throw new RangeError(`no node "${node}" in this cluster`);
  return ip;
}
