/**
 * Probes links between pods, all in one round. The sender begins a connection, and the receiver's rules count what
 * arrives (agent.ts). So a probe sees one direction alone, and needs no listener. It calls a link cut only if packets
 * have arrived and were dropped.
 */
import { poll } from '../../base/polling.ts';
import { type Link, linkName } from '../../cluster/cluster.ts';
import type { NodeId } from '../../node/program.ts';
import type { Agent, Treatment } from './agent.ts';

/** Probes go to the discard port, where they disturb no program, unless a network policy keeps them from it. */
const DISCARD_PORT = 9;
const ARRIVAL = { withinMs: 1500, everyMs: 50 };

export interface Ends {
  /** Undefined if the node's pod cannot be reached. */
  readonly agentAt: (node: NodeId) => Agent | undefined;
  readonly ipsAt: (node: NodeId) => readonly string[];
  readonly ports: readonly number[];
}

/** Whether each link carries, by its name. A link is left out if no packet was seen on it. */
export async function probePods(
  links: readonly Link[],
  { agentAt, ipsAt, ports }: Ends,
): Promise<Map<string, boolean>> {
  const seen = new Map<string, boolean>();
  let undecided = links.filter(({ from, to }) => agentAt(from) && agentAt(to));
  const before = await countAt(undecided, agentAt);
  const compareCounts = async (): Promise<number> => {
    const now = await countAt(undecided, agentAt);
    for (const { from, to } of undecided) {
      // A rule that was not counted before the probe proves nothing.
      const hasCountGrown = (treatment: Treatment): boolean =>
        ipsAt(from)
          .map((ip) => `${treatment} ${ip}`)
          .some((rule) => (now.get(to)?.get(rule) ?? 0) > (before.get(to)?.get(rule) ?? Infinity));
      if (hasCountGrown('RETURN') || hasCountGrown('DROP'))
        seen.set(linkName({ from, to }), hasCountGrown('RETURN'));
    }
    undecided = undecided.filter((link) => !seen.has(linkName(link)));
    return undecided.length;
  };
  for (const port of [DISCARD_PORT, ...ports]) {
    const knocks = [...Map.groupBy(undecided, ({ from }) => from)].map(async ([from, outgoing]) => {
      const ips = outgoing.flatMap(({ to }) => ipsAt(to));
      await agentAt(from)?.knock(port, ips);
    });
    await Promise.allSettled(knocks);
    if ((await poll(compareCounts, (left) => left === 0, ARRIVAL)) === 0) break;
  }
  return seen;
}

/** The counts of each receiver that answers. */
async function countAt(
  links: readonly Link[],
  agentAt: Ends['agentAt'],
): Promise<Map<NodeId, Map<string, number>>> {
  const counts = new Map<NodeId, Map<string, number>>();
  const count = async (to: NodeId): Promise<void> => {
    const agent = agentAt(to);
    if (agent !== undefined) counts.set(to, await agent.count());
  };
  await Promise.allSettled([...new Set(links.map(({ to }) => to))].map(count));
  return counts;
}
