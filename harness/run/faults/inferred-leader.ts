/**
 * Infers the leader of a system that has no `leads` function, from the clients' outcomes.
 *
 * The leader is the node that acknowledges an operation while all other nodes refuse it. For example, if every node
 * serves `read`, but only n2 accepts `write`, then `write` needs a leader, and the node that accepts a `write` leads.
 * Each kind of operation is judged alone, because its name does not tell whether it writes. A system whose nodes
 * forward requests to the leader looks like a system without a leader.
 */
import { sum } from '../../base/collections.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { ServiceRecord } from '../../history/service/record.ts';
import type { Activity } from '../../history/service/tally.ts';
import type { NodeId } from '../../node/program.ts';

/** A node counts as a follower after this many refusals in a row. A leader may refuse too, but rarely this often. */
const REFUSALS_MIN = 3;

interface Listener {
  readonly onRole: (node: NodeId, leads: boolean) => void;
  /** Withdraws all earlier calls of `onRole`: the system has no leader, and the other nodes were only slow to start. */
  readonly onRetract: () => void;
}

export class InferredLeader {
  readonly #nodes: readonly NodeId[];
  readonly #service: ServiceRecord;
  readonly #listener: Listener;
  /** The operations that only a leader accepts. */
  readonly #needingLeader = new Set<Activity>();

  /** @param nodes the nodes that clients send requests to */
  constructor(nodes: readonly NodeId[], service: ServiceRecord, listener: Listener) {
    this.#nodes = nodes;
    this.#service = service;
    this.#listener = listener;
  }

  /** Whether a leader may still be inferred: some operation has succeeded at only one node, and was refused too. */
  get isUndecided(): boolean {
    return this.#listActivities().some(
      (activity) =>
        countServers(activity) === 1 && this.#nodes.some((node) => countRefusals(activity, node) > 0),
    );
  }

  /** Takes each entry of the history, after the record of service. */
  add(entry: Operation): void {
    const { type, f, node } = entry;
    const activity = this.#service.findActivity(entry);
    if (!isClient(entry) || node === undefined || activity === undefined || this.#service.mayFail.includes(f))
      return;
    const refusals = activity.nodes.get(node)?.failing?.count ?? 0;
    if (type === 'ok') this.#addSuccess(node, activity);
    else if (type === 'fail' && this.#needingLeader.has(activity) && refusals >= REFUSALS_MIN)
      this.#listener.onRole(node, false);
  }

  #addSuccess(node: NodeId, activity: Activity): void {
    const servers = countServers(activity);
    const { successes, faultFreeFailures = 0 } = activity.nodes.get(node) ?? {};
    // In a system with a leader, an operation that moves to a node that has refused it shows a failover.
    const hasFailedOver =
      this.#needingLeader.size > 0 && servers === 2 && successes === 1 && faultFreeFailures > 0;
    if (hasFailedOver || (servers === 1 && this.#doAllOthersRefuse(node, activity)))
      this.#needingLeader.add(activity);
    if (!this.#needingLeader.has(activity)) return;
    if (servers === 1 || this.#service.faults.hasHadFault) this.#listener.onRole(node, true);
    else {
      // A second node accepts the operation although no fault has caused a failover, so the inference was wrong.
      this.#needingLeader.delete(activity);
      this.#listener.onRetract();
    }
  }

  #doAllOthersRefuse(server: NodeId, activity: Activity): boolean {
    const otherNodes = this.#nodes.filter((node) => node !== server);
    // Clients soon leave a node that refuses them, so its refusals of all operations count together.
    const keepsRefusing = (node: NodeId): boolean =>
      sum(this.#listActivities().map((anyActivity) => countRefusals(anyActivity, node))) >= REFUSALS_MIN;
    return (
      otherNodes.length > 0 &&
      otherNodes.every((node) => countRefusals(activity, node) > 0 && keepsRefusing(node))
    );
  }

  #listActivities(): Activity[] {
    return this.#service.activities.filter(({ f }) => !this.#service.mayFail.includes(f));
  }
}

const countServers = ({ nodes }: Activity): number =>
  [...nodes.values()].filter(({ successes }) => successes > 0).length;

/** The refusals since the node's latest success. During a fault, any node may refuse, so those do not count. */
function countRefusals({ nodes }: Activity, node: NodeId): number {
  const failing = nodes.get(node)?.failing;
  return failing?.firstByMessage.values().some(({ type }) => type === 'fail') ? failing.faultFreeCount : 0;
}
