/**
 * Selects the nodes of a fault. They are drawn from the seed before the cluster exists, so that a seed always gives the
 * same faults. Only leaders and followers are looked up when the fault begins.
 *
 * If a node is named like a node spec, such as `primary`, the name means that node. A role stands for all its nodes:
 * `app` for `app-1` and `app-2`. `one-of-app` picks one of them.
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
type DrawnAim = z.infer<z.ZodObject<typeof AIMED>>;

/** Node specs that are drawn, each with a description for `splitbrain list`. */
export const AIMS: Readonly<Record<string, string>> = {
  one: 'affects one node, picked at random',
  minority: 'affects the largest minority of the nodes, such as 2 of 5, and at least one node',
  majority: 'affects the smallest majority of the nodes, such as 3 of 5',
  all: 'affects every node',
  leader: 'affects the node that is the leader when the fault starts',
};

/** Node specs that are used only on request. They are never drawn, because `AIMS` sometimes selects the same nodes. */
const EXPLICIT_AIMS: readonly string[] = [
  'minority-third',
  'follower',
  'primary',
  'same-one',
  'same-minority',
];

/** These specs are drawn twice as often, because most bugs of a target show when it loses its leader. */
export const FAVOURITE_AIMS: readonly string[] = ['leader'];

const NODE_COUNTS: Readonly<Partial<Record<string, (nodes: number) => number>>> = {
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
export function parseNodeNames(text: string, nodes: readonly NodeId[]): NodeId[] {
  if (!nodes.some((node) => node.includes('-'))) return text.split('-');
  if (nodes.includes(text)) return [text];
  const ofRole = listRoleNodes(text, nodes);
  if (ofRole.length > 0) return ofRole;
  const splits = nodes
    .filter((node) => text.startsWith(`${node}-`))
    .sort((a, b) => b.length - a.length)
    .map((first) => [first, ...parseNodeNames(text.slice(first.length + 1), nodes)]);
  const areDistinctNodes = (names: NodeId[]): boolean =>
    nodes.filter((node) => names.includes(node)).length === names.length;
  return splits.find(areDistinctNodes) ?? splits.at(0) ?? [text];
}

export function aimProblem(text: string, nodes: readonly NodeId[]): string | undefined {
  if (Object.hasOwn(AIMS, text) || EXPLICIT_AIMS.includes(text) || listChoices(text, nodes).length > 0)
    return undefined;
  const named = parseNodeNames(text, nodes);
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
  form: `${[...Object.keys(AIMS), ...EXPLICIT_AIMS].join(', ')}, or node names such as n1-n3`,
  problem: aimProblem,
};

/** For families whose kinds are node specs. */
export const AIMED_KINDS = {
  kinds: AIMS,
  favourites: FAVOURITE_AIMS,
  explicit: { form: `${EXPLICIT_AIMS.join(', ')}, or node names such as n1-n3`, problem: aimProblem },
} satisfies Partial<FaultFamily>;

/** Picks the nodes of this spec. `resolveNodes` finds leaders and followers later. */
export function drawNodes(aim: string, nodes: readonly NodeId[], random: Random): NodeId[] {
  if (nodes.includes(aim)) return [aim];
  if (isLeader(aim)) return [];
  const choices = listChoices(aim, nodes);
  if (choices.length > 0) return [random.pick(choices)];
  // `same-…` picks the same nodes for every fault of a run, so that lasting damage cannot add up to a majority.
  const countSame = aim.startsWith(SAME) ? NODE_COUNTS[aim.slice(SAME.length)] : undefined;
  if (countSame !== undefined) return nodes.slice(-countSame(nodes.length));
  const countNodes = NODE_COUNTS[aim];
  if (countNodes === undefined) return parseNodeNames(aim, nodes);
  return random.shuffle(nodes).slice(0, countNodes(nodes.length));
}

export function drawAim(nodes: readonly NodeId[], random: Random, given?: string): DrawnAim {
  const problem = given === undefined ? undefined : aimProblem(given, nodes);
  if (problem !== undefined) throw new UsageError(problem);
  const aim = given ?? random.pick(Object.keys(AIMS));
  return { aim, nodes: drawNodes(aim, nodes, random) };
}

/** Like `drawAim`, but mostly aims at the leader. `nodes` then has a substitute for a system without a leader. */
export function drawAimAtLeader(nodes: readonly NodeId[], random: Random, given?: string): DrawnAim {
  const drawn = drawAim(nodes, random, given);
  if (given !== undefined) return drawn;
  const keepsDrawnAim = drawn.aim !== 'leader' && random.chance(0.5);
  return keepsDrawnAim ? drawn : { aim: 'leader', nodes: [random.pick(nodes)] };
}

/** Resolves the result of `drawAimAtLeader` to running nodes. Takes the substitute if no node leads. */
export async function findVictims(
  { aim, nodes }: DrawnAim,
  ledger: FaultLedger,
): Promise<readonly NodeId[] | string> {
  const found = await resolveNodes(aim, nodes, ['running'], ledger);
  const needsSubstitute = typeof found === 'string' && aim === 'leader' && nodes.length > 0;
  return needsSubstitute ? resolveNodes('one', nodes, ['running'], ledger) : found;
}

export function linksAround(nodes: readonly NodeId[], allNodes: readonly NodeId[]): Link[] {
  return allLinks(allNodes).filter(({ from, to }) => nodes.includes(from) || nodes.includes(to));
}

/** The leader, or the drawn nodes that are now in one of these states. If there are none, returns the reason. */
export async function resolveNodes(
  aim: string,
  drawn: readonly NodeId[],
  states: readonly NodeState[],
  ledger: FaultLedger,
): Promise<readonly NodeId[] | string> {
  const isNodeName = drawn.length === 1 && drawn[0] === aim;
  const needsLeader = !isNodeName && (isLeader(aim) || aim === 'follower');
  const leader = needsLeader ? await ledger.leader() : undefined;
  if (needsLeader && isLeader(aim)) return leader === undefined ? NO_LEADER : [leader];
  // `follower` has drawn all nodes, and takes the first that does not lead.
  const candidates = drawn.filter((node) => node !== leader);
  // The runtime knows the state: a node may also have died by itself.
  const currentStates = await Promise.all(candidates.map((node) => ledger.cluster.state(node)));
  const nodes = candidates.filter((_, index) => states.includes(currentStates[index]));
  if (nodes.length === 0)
    return `${candidates.join(' ')} already ${states.includes('paused') ? 'down' : 'down or paused'}`;
  return aim === 'follower' ? nodes.slice(0, 1) : nodes;
}
