/**
 * Which nodes a fault strikes. A *node spec*, or aim, selects them: `one`, `majority`, `leader`, or names of nodes.
 * Nodes are drawn from the seed before the cluster exists, so that the same seed gives the same faults. Who leads or
 * follows is known only when the fault begins, and is looked up then.
 *
 * Users name the nodes of outside systems. If a node has the name of a spec, such as `primary`, the name means that
 * node. A role stands for all its nodes, which are named after it: `app` for `app-1` and `app-2`. `one-of-app` picks
 * one of them.
 */
import { z } from 'zod';
import { UsageError } from '../../harness/base/errors.ts';
import { allLinks, type Link, type NodeState } from '../../harness/cluster/cluster.ts';
import { type Aiming, type FaultFamily, type FaultLedger, NO_LEADER } from '../../harness/cluster/fault.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';

export const NODES = z.array(z.string()).readonly();

/** The parameters that select nodes, for families whose kinds name an action such as `loss`. */
export const AIMED = { aim: z.string(), nodes: NODES };

/** Node specs that are drawn, each with a description for `splitbrain list`. */
export const AIMS: Readonly<Record<string, string>> = {
  one: 'affects one node, picked at random',
  minority: 'affects the largest minority of the nodes, such as 2 of 5, and at least one node',
  majority: 'affects the smallest majority of the nodes, such as 3 of 5',
  all: 'affects every node',
  leader: 'affects the node that is the leader when the fault starts',
};

/** Node specs that are used only on request. They are never drawn, because `AIMS` sometimes selects the same nodes. */
const FURTHER_AIMS: readonly string[] = [
  'minority-third',
  'follower',
  'primary',
  'same-one',
  'same-minority',
];

/** These specs are drawn twice as often, because most bugs of a target show when it loses its leader. */
export const FAVOURITES: readonly string[] = ['leader'];

const SIZE: Readonly<Partial<Record<string, (nodes: number) => number>>> = {
  one: () => 1,
  minority: (nodes) => Math.max(1, Math.ceil(nodes / 2) - 1),
  'minority-third': (nodes) => Math.max(1, Math.ceil(nodes / 3) - 1),
  majority: (nodes) => Math.floor(nodes / 2) + 1,
  all: (nodes) => nodes,
  // All nodes, in the order in which a follower is chosen once the leader is known.
  follower: (nodes) => nodes,
};

export const SAME = 'same-';

const ONE_OF = 'one-of-';

function listRoleNodes(role: string, nodes: readonly NodeId[]): NodeId[] {
  return nodes.filter(
    (node) => node === role || (node.startsWith(role) && /^-\d+$/.test(node.slice(role.length))),
  );
}

/** The nodes from which `one-of-…` picks. Empty for any other text. */
function listChoices(text: string, nodes: readonly NodeId[]): NodeId[] {
  return text.startsWith(ONE_OF) ? listRoleNodes(text.slice(ONE_OF.length), nodes) : [];
}

const isLeader = (aim: string): boolean => aim === 'leader' || aim === 'primary';

/**
 * Splits `n1-n3` or `api-etcd-1` into node names. If several splits are possible, the longest first name wins. Text
 * that names no node stays in the result, for the caller to report.
 */
export function namesIn(text: string, nodes: readonly NodeId[]): NodeId[] {
  if (!nodes.some((node) => node.includes('-'))) return text.split('-');
  if (nodes.includes(text)) return [text];
  const ofRole = listRoleNodes(text, nodes);
  if (ofRole.length > 0) return ofRole;
  const readings = nodes
    .filter((node) => text.startsWith(`${node}-`))
    .sort((a, b) => b.length - a.length)
    .map((first) => [first, ...namesIn(text.slice(first.length + 1), nodes)]);
  const isSound = (names: NodeId[]): boolean =>
    nodes.filter((node) => names.includes(node)).length === names.length;
  return readings.find(isSound) ?? readings.at(0) ?? [text];
}

/** Returns what is wrong with this text as a node spec; undefined when nothing is. */
export function aimProblem(text: string, nodes: readonly NodeId[]): string | undefined {
  if (Object.hasOwn(AIMS, text) || FURTHER_AIMS.includes(text) || listChoices(text, nodes).length > 0)
    return undefined;
  const named = namesIn(text, nodes);
  const unknown = named.find((name) => !nodes.includes(name));
  if (unknown !== undefined)
    return named.length === 1
      ? `"${text}" is not a node selector (such as leader or minority) or a node name (${nodes.join(' ')})`
      : `there is no node "${unknown}"; the nodes are ${nodes.join(' ')}`;
  const twice = named.find((name, index) => named.indexOf(name) !== index);
  return twice === undefined ? undefined : `node ${twice} is named twice; list each node only once`;
}

/** For families whose kinds name an action: a node spec follows the `@`. */
export const AIMING: Aiming = {
  form: `${[...Object.keys(AIMS), ...FURTHER_AIMS].join(', ')}, or node names such as n1-n3`,
  problem: aimProblem,
};

/** For families whose kinds are node specs. */
export const AIMED_KINDS = {
  kinds: AIMS,
  favourites: FAVOURITES,
  explicit: { form: `${FURTHER_AIMS.join(', ')}, or node names such as n1-n3`, problem: aimProblem },
} satisfies Partial<FaultFamily>;

/** Returns the nodes of this spec, drawn where it leaves a choice. `strikeable` finds leaders and followers later. */
export function drawNodes(aim: string, nodes: readonly NodeId[], random: Random): NodeId[] {
  if (nodes.includes(aim)) return [aim];
  if (isLeader(aim)) return [];
  const choices = listChoices(aim, nodes);
  if (choices.length > 0) return [random.pick(choices)];
  // Not drawn, so that all faults of a run agree. Lasting damage would otherwise add up to a majority.
  const fixed = aim.startsWith(SAME) ? SIZE[aim.slice(SAME.length)] : undefined;
  if (fixed !== undefined) return nodes.slice(-fixed(nodes.length));
  const size = SIZE[aim];
  return size === undefined ? namesIn(aim, nodes) : random.shuffle(nodes).slice(0, size(nodes.length));
}

/** Draws a node spec, unless one is given, and its nodes. Throws a UsageError when the given spec is invalid. */
export function drawAim(
  nodes: readonly NodeId[],
  random: Random,
  given?: string,
): { aim: string; nodes: readonly NodeId[] } {
  const problem = given === undefined ? undefined : aimProblem(given, nodes);
  if (problem !== undefined) throw new UsageError(problem);
  const aim = given ?? random.pick(Object.keys(AIMS));
  return { aim, nodes: drawNodes(aim, nodes, random) };
}

/** As `drawAim`, but picks the leader more often than not, with a node that stands in for it (`findVictims`). */
export function drawAimAtLeader(
  nodes: readonly NodeId[],
  random: Random,
  given?: string,
): ReturnType<typeof drawAim> {
  const drawn = drawAim(nodes, random, given);
  if (given !== undefined || (drawn.aim !== 'leader' && random.chance(0.5))) return drawn;
  return { aim: 'leader', nodes: [random.pick(nodes)] };
}

/** The running nodes for the result of `drawAimAtLeader`. A system without a leader gets its share of faults too. */
export async function findVictims(
  { aim, nodes }: ReturnType<typeof drawAim>,
  ledger: FaultLedger,
): Promise<readonly NodeId[] | string> {
  const found = await strikeable(aim, nodes, ['running'], ledger);
  const needsStandIn = typeof found === 'string' && aim === 'leader' && nodes.length > 0;
  return needsStandIn ? strikeable('one', nodes, ['running'], ledger) : found;
}

export function linksAround(nodes: readonly NodeId[], all: readonly NodeId[]): Link[] {
  return allLinks(all).filter(({ from, to }) => nodes.includes(from) || nodes.includes(to));
}

/**
 * Returns the nodes to strike now: the leader, or the drawn nodes that are in one of these states. If there are none,
 * returns the reason as text.
 */
export async function strikeable(
  aim: string,
  drawn: readonly NodeId[],
  states: readonly NodeState[],
  ledger: FaultLedger,
): Promise<readonly NodeId[] | string> {
  const isName = drawn.length === 1 && drawn[0] === aim;
  const isRole = !isName && (isLeader(aim) || aim === 'follower');
  const leader = isRole ? await ledger.leader() : undefined;
  if (isRole && isLeader(aim)) return leader === undefined ? NO_LEADER : [leader];
  const meant = drawn.filter((node) => node !== leader);
  // The runtime knows the state: a node may also have died by itself.
  const found = await Promise.all(meant.map((node) => ledger.cluster.state(node)));
  const nodes = meant.filter((_, index) => states.includes(found[index]));
  if (nodes.length === 0)
    return `${meant.join(' ')} already ${states.includes('paused') ? 'down' : 'down or paused'}`;
  return aim === 'follower' ? nodes.slice(0, 1) : nodes;
}
