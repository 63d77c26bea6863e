/**
 * The links that each shape of partition cuts (Jepsen calls them grudges). These are pure functions of the nodes,
 * so a partition can be drawn from the seed, printed, and tested without a cluster.
 */
import { allLinks, linkName, type Link } from '../../harness/cluster/cluster.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';

export function split(groups: readonly (readonly NodeId[])[]): Link[] {
  const groupIndex = new Map(groups.flatMap((group, index) => group.map((node) => [node, index] as const)));
  return allLinks(groups.flat()).filter(({ from, to }) => groupIndex.get(from) !== groupIndex.get(to));
}

/** Two halves, in this order. The first is the smaller one if the number of nodes is odd. */
export function halves(nodes: readonly NodeId[]): Link[] {
  const middle = Math.floor(nodes.length / 2);
  return split([nodes.slice(0, middle), nodes.slice(middle)]);
}

export function isolate(node: NodeId, nodes: readonly NodeId[]): Link[] {
  return split([[node], nodes.filter((other) => other !== node)]);
}

/** Splits all nodes but the first into halves. The first node stays connected to both. */
export function bridge(nodes: readonly NodeId[]): Link[] {
  const [, ...rest] = nodes;
  return halves(rest);
}

const EXACT_RING_MAX = 5;
/** Attempts to draw a ring in which no two nodes see the same majority. */
const RINGS_MAX = 100;

/**
 * Every node sees a majority, and no two nodes see the same one. Up to five nodes form a ring, and each keeps just
 * enough neighbours for a majority. In larger clusters, each keeps random nodes, as in Jepsen's
 * majorities-ring-stochastic.
 */
export function majoritiesRing(nodes: readonly NodeId[], random: Random): Link[] {
  if (nodes.length <= EXACT_RING_MAX) return exactRing(nodes);
  for (let attempt = 0; ; attempt++) {
    const seen = drawMajorities(nodes, random);
    const views = new Set([...seen.values()].map((others) => [...others].sort().join(' ')));
    if (views.size === nodes.length || attempt === RINGS_MAX)
      return allLinks(nodes).filter(({ from, to }) => seen.get(from)?.has(to) !== true);
  }
}

function exactRing(nodes: readonly NodeId[]): Link[] {
  const count = nodes.length;
  // A node and this many neighbours on either side are a majority.
  const reach = Math.ceil(Math.floor(count / 2) / 2);
  const distance = (a: NodeId, b: NodeId): number => {
    const apart = Math.abs(nodes.indexOf(a) - nodes.indexOf(b));
    return Math.min(apart, count - apart);
  };
  return allLinks(nodes).filter(({ from, to }) => distance(from, to) > reach);
}

/**
 * The nodes that each node sees, itself included. Repeatedly connects the node with the fewest peers to another node
 * with few peers, until every node sees a majority.
 */
function drawMajorities(nodes: readonly NodeId[], random: Random): Map<NodeId, Set<NodeId>> {
  const seen = new Map(nodes.map((node) => [node, new Set([node])]));
  const majority = Math.floor(nodes.length / 2) + 1;
  const countSeen = (node: NodeId): number => seen.get(node)?.size ?? 0;
  for (;;) {
    const [leastConnected, ...rest] = random.shuffle(nodes).sort((a, b) => countSeen(a) - countSeen(b));
    if (countSeen(leastConnected) >= majority) return seen;
    const partner = rest.find((node) => seen.get(leastConnected)?.has(node) !== true) ?? leastConnected;
    seen.get(leastConnected)?.add(partner);
    seen.get(partner)?.add(leastConnected);
  }
}

/** The second half does not hear the first; the other direction works. */
export function oneWay(nodes: readonly NodeId[]): Link[] {
  const middle = Math.floor(nodes.length / 2);
  const deaf = nodes.slice(middle);
  return nodes.slice(0, middle).flatMap((from) => deaf.map((to) => ({ from, to })));
}

/** The groups into which these links split the nodes. Undefined if some nodes of two groups still hear each other. */
export function findSides(links: readonly Link[], nodes: readonly NodeId[]): NodeId[][] | undefined {
  const cut = new Set(links.map(linkName));
  const groups: NodeId[][] = [];
  for (const node of nodes) {
    const connected = groups.find((group) =>
      group.every((other) => !cut.has(`${node}>${other}`) && !cut.has(`${other}>${node}`)),
    );
    if (connected === undefined) groups.push([node]);
    else connected.push(node);
  }
  return split(groups).length === links.length ? groups : undefined;
}

/** Names each link once: `n1↮n2` if it is cut both ways, else `n1↛n2`. */
export function cutLinkNames(links: readonly Link[]): string[] {
  const cut = new Set(links.map(linkName));
  const both = links.filter(({ from, to }) => from < to && cut.has(`${to}>${from}`));
  const single = links.filter(({ from, to }) => !cut.has(`${to}>${from}`));
  return [...both.map(({ from, to }) => `${from}↮${to}`), ...single.map(({ from, to }) => `${from}↛${to}`)];
}

/** Describes links: `n1 n2 | n3 n4 n5 cut both ways` for a split, else `n1↛n2 n1↛n3 …`. */
export function describeLinks(links: readonly Link[], nodes: readonly NodeId[]): string {
  const sides = findSides(links, nodes);
  if (sides === undefined) return cutLinkNames(links).join(' ');
  return `${sides.map((group) => group.join(' ')).join(' | ')} cut both ways`;
}
