/**
 * Membership changes, for targets that support them. The nemesis requests a change and then polls the nodes until they
 * report it, because a request may be refused, get lost, or stay pending while other faults last. The design follows
 * jepsen.nemesis.membership: each node reports its view, and the harness merges the views.
 */
import type { NodeId } from '../node/program.ts';
import type { Reply } from './cluster.ts';
import type { FullCluster } from './full-cluster.ts';

/** The members of the cluster as a node knows them. */
export interface MembershipView {
  /** The names of the members. */
  readonly members: readonly NodeId[];
  /** True if the change to these members is not committed yet, and may still fail. */
  readonly pending: boolean;
  /** The number of the change that produced these members. Later changes have higher numbers. */
  readonly epoch: number;
}

/** A request to add a node to the cluster or to remove one. */
export interface MembershipChange {
  /** Whether the node joins or leaves. */
  readonly change: 'add' | 'remove';
  /** The node to add or remove. */
  readonly node: NodeId;
  /**
   * With `add`: the member that the new node replaces. The target may remove that member in the same step. If the
   * member stays, the nemesis sends a `remove` for it later.
   */
  readonly inPlaceOf?: NodeId;
}

/** Reads and changes the members of a target. */
export interface Membership {
  /**
   * For a system without an elected leader: the members that decide who joins and who leaves. The nemesis never removes
   * these members. Default: none.
   */
  readonly permanent?: readonly NodeId[];
  /** Asks a node for the current members. Returns undefined if the node does not report them. */
  view(cluster: FullCluster, node: NodeId): Promise<MembershipView | undefined>;
  /**
   * Asks the node `at` for a change. A response means only that the node accepted the request, so the nemesis uses
   * `view` to see the result. A rejection may name a better node to ask, in `details.leader`.
   */
  request(cluster: FullCluster, at: NodeId, change: MembershipChange): Promise<Reply>;
}

/**
 * Merges the views of several nodes into the latest decided one, which is pending if a node reports a later change.
 * Undefined if no view is decided.
 */
export function mergeViews(views: readonly MembershipView[]): MembershipView | undefined {
  const decided = views
    .filter(({ pending }) => !pending)
    .sort((a, b) => b.epoch - a.epoch)
    .at(0);
  if (decided === undefined) return undefined;
  return { ...decided, pending: views.some(({ pending, epoch }) => pending && epoch > decided.epoch) };
}
