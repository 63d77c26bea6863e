/**
 * What a node knows about the cluster: the members, and how many rounds of transfers have ended (rounds.ts). Views
 * spread by gossip, as in section 4.8 of the paper: every message and every answer carries one. All numbers in a view
 * only grow, so the larger one wins a merge, and any member can take a change of members without asking the others.
 */
import { equal } from '../../harness/base/json.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { inOrder } from '../lib/node-order.ts';
import { HashRing } from '../lib/rings/ring.ts';

/** How often each node has joined or left. */
type Changes = Readonly<Record<NodeId, number>>;

export type View = {
  readonly changes: Changes;
  /** The changes whose keys have been handed over. */
  readonly settled: Changes;
  /** The number of rounds that have ended. */
  readonly era: number;
  /** Rounds go on until this era, because a node has something to forget. */
  readonly goal: number;
};

export const FIRST_VIEW: View = { changes: {}, settled: {}, era: 0, goal: 0 };

export function merged(a: View, b: View): View {
  return {
    changes: largest(a.changes, b.changes),
    settled: largest(a.settled, b.settled),
    era: Math.max(a.era, b.era),
    goal: Math.max(a.goal, b.goal),
  };
}

/** Whether no number in the view is lower than in the earlier one. */
export function hasGrown(earlier: View, view: View): boolean {
  const covers = (field: 'changes' | 'settled'): boolean =>
    Object.entries(earlier[field]).every(([node, count]) => countOf(view[field], node) >= count);
  return view.era >= earlier.era && view.goal >= earlier.goal && covers('changes') && covers('settled');
}

function largest(a: Changes, b: Changes): Changes {
  const later = Object.entries(b).filter(([node, count]) => count > countOf(a, node));
  return { ...a, ...Object.fromEntries(later) };
}

function countOf(changes: Changes, node: NodeId): number {
  return Object.hasOwn(changes, node) ? changes[node] : 0;
}

export function toggled(view: View, node: NodeId): View {
  return { ...view, changes: { ...view.changes, [node]: countOf(view.changes, node) + 1 } };
}

export function isSettled({ changes, settled }: View): boolean {
  return equal(changes, settled);
}

export function isSameRound(a: View, b: View): boolean {
  return a.era === b.era && equal(a.changes, b.changes);
}

/** The ring of the members. At first these are all nodes except the spares, and each change toggles one node. */
export function ringOf({ id, peers, spares }: NodeContext, { changes }: View): HashRing {
  const isMember = (node: NodeId): boolean => spares.includes(node) === (countOf(changes, node) % 2 === 1);
  return new HashRing([id, ...peers].filter(isMember));
}

/** Members that may not have their keys yet. */
export function joinersOf(view: View, ring: HashRing): NodeId[] {
  return unsettledIn(view).filter((node) => ring.nodes.includes(node));
}

/** Former members whose keys may not have reached the new owners yet. */
export function leaversOf(view: View, ring: HashRing): NodeId[] {
  return unsettledIn(view).filter((node) => !ring.nodes.includes(node));
}

function unsettledIn({ changes, settled }: View): NodeId[] {
  return Object.keys(changes)
    .filter((node) => changes[node] > countOf(settled, node))
    .toSorted(inOrder);
}
