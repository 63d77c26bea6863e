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
  /** Whether the change to these members is not yet committed, and may fail. */
  readonly pending: boolean;
  /** Number of the change that led to these members. Later changes have higher numbers. */
  readonly epoch: number;
}

/** A request to add a node to the cluster or to remove one. */
export interface MembershipChange {
  /** Whether the node joins or leaves. */
  readonly change: 'add' | 'remove';
  /** The node to add or remove. */
  readonly node: NodeId;
  /** With `add`: a member that the target may remove in the same step. If it does not, a `remove` follows. */
  readonly inPlaceOf?: NodeId;
}

/** Reads and changes the members of a target. */
export interface Membership {
  /**
   * Members that never leave, because they decide on membership changes instead of an elected leader. Default: none.
   */
  readonly permanent?: readonly NodeId[];
  /** Asks a node for the current members. Returns undefined if the node does not report them. */
  view(cluster: FullCluster, node: NodeId): Promise<MembershipView | undefined>;
  /**
   * Requests a change from the node `at`. A response means that the node has accepted the request; only views show
   * whether the change succeeds. A rejection may name the node to ask instead, as `details.leader`.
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
