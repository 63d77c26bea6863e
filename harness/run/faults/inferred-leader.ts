/**
 * Infers the leader of a system that has no `leads` function, from the clients' outcomes. leader-watch.ts feeds it the
 * history, and gets the results through callbacks.
 *
 * The leader is the node that acknowledges an operation while all other nodes refuse it. For example, if every node
 * serves `read`, but only n2 accepts `write`, then `write` needs a leader, and the node that accepts a `write` leads.
 * The outcomes are counted for each *function*, which is the `f` of an operation, because its name does not tell
 * whether it writes. A system whose nodes forward requests to the leader looks like a system without a leader.
 */
import { getOrInsert } from '../../base/collections.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';

/** A node counts as a follower after this many refusals in a row. A leader may refuse too, but rarely this often. */
const REFUSALS_MIN = 3;

interface Listener {
  readonly hasHadFault: () => boolean;
  /** Whether no fault is active. During a fault, any node may refuse. */
  readonly isFaultFree: () => boolean;
  /** Called whenever an outcome shows that a node leads, or that it does not lead. */
  readonly onRole: (node: NodeId, leads: boolean) => void;
  /** Withdraws all earlier calls of `onRole`: the system has no leader, and the other nodes were only slow to start. */
  readonly onRetract: () => void;
}

/** The outcomes of one function. */
interface Outcomes {
  /** The nodes at which the function has ever succeeded. */
  readonly acknowledgers: Set<NodeId>;
  /** The number of each node's refusals since that node's latest success. */
  readonly refusals: Map<NodeId, number>;
  /** Whether only a leader accepts the function. */
  needsLeader: boolean;
}

export class InferredLeader {
  readonly #nodes: readonly NodeId[];
  readonly #mayFail: readonly string[];
  readonly #listener: Listener;
  /** The outcomes of each function, by its name. */
  readonly #outcomes = new Map<string, Outcomes>();
  /** Whether some function has shown that the system has a leader. */
  #hasLeader = false;

  /**
   * @param nodes the nodes that clients send requests to
   * @param mayFail the functions whose refusals say nothing about a node
   */
  constructor(nodes: readonly NodeId[], mayFail: readonly string[], listener: Listener) {
    this.#nodes = nodes;
    this.#mayFail = mayFail;
    this.#listener = listener;
  }

  /** Whether a leader may still be inferred: some function has succeeded at only one node, and has been refused too. */
  get isUndecided(): boolean {
    return [...this.#outcomes.values()].some(
      ({ acknowledgers, refusals, needsLeader }) =>
        !needsLeader && acknowledgers.size === 1 && refusals.size > 0,
    );
  }

  /** Takes each entry of the history. */
  add(entry: Operation): void {
    const { type, f, node } = entry;
    if (!isClient(entry) || node === undefined || this.#mayFail.includes(f)) return;
    const outcomes = getOrInsert(this.#outcomes, f, () => ({
      acknowledgers: new Set<NodeId>(),
      refusals: new Map<NodeId, number>(),
      needsLeader: false,
    }));
    if (type === 'ok') this.#addSuccess(node, outcomes);
    else if (type === 'fail') this.#addRefusal(node, outcomes);
  }

  #addSuccess(node: NodeId, outcomes: Outcomes): void {
    const { acknowledgers, refusals } = outcomes;
    const isSecondAcknowledger = acknowledgers.size === 1 && !acknowledgers.has(node);
    // If the system is known to have a leader, and a function moves to a node that has refused it, that is a failover.
    const hasFailedOver = this.#hasLeader && isSecondAcknowledger && refusals.has(node);
    acknowledgers.add(node);
    refusals.delete(node);
    const isOnlyAcknowledger = acknowledgers.size === 1;
    if (hasFailedOver || (isOnlyAcknowledger && this.#doAllOthersRefuse(node, outcomes)))
      outcomes.needsLeader = true;
    if (!outcomes.needsLeader) return;

    if (isOnlyAcknowledger || this.#listener.hasHadFault()) {
      this.#hasLeader = true;
      this.#listener.onRole(node, true);
    } else {
      // A second node accepts the function although no fault has caused a failover, so the inference was wrong.
      outcomes.needsLeader = false;
      this.#hasLeader = false;
      this.#listener.onRetract();
    }
  }

  #doAllOthersRefuse(acknowledger: NodeId, { refusals }: Outcomes): boolean {
    const otherNodes = this.#nodes.filter((node) => node !== acknowledger);
    return (
      otherNodes.length > 0 && otherNodes.every((node) => refusals.has(node) && this.#keepsRefusing(node))
    );
  }

  /** Clients soon leave a node that refuses them, so its refusals of all functions count together. */
  #keepsRefusing(node: NodeId): boolean {
    const counts = [...this.#outcomes.values()].map(({ refusals }) => refusals.get(node) ?? 0);
    return counts.reduce((sum, count) => sum + count, 0) >= REFUSALS_MIN;
  }

  #addRefusal(node: NodeId, { refusals, needsLeader }: Outcomes): void {
    // A refusal during a fault is no evidence that the function needs a leader.
    if (!needsLeader && !this.#listener.isFaultFree()) return;
    const count = (refusals.get(node) ?? 0) + 1;
    refusals.set(node, count);
    if (needsLeader && count >= REFUSALS_MIN) this.#listener.onRole(node, false);
  }
}
