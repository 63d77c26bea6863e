/**
 * Finds the leader of a system that has no `leads` function: the node that acknowledges an operation while all others
 * refuse it. No name tells which operation is a write. The outcomes show which operations only one node accepts.
 *
 * A system whose nodes forward requests to the leader looks like a system without a leader.
 */
import { getOrInsert } from '../../base/collections.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';

/** A leader may refuse too, as after a conflict, but rarely this often in a row. */
const REFUSALS_MIN = 3;

interface Listener {
  readonly hasHadFault: () => boolean;
  /** Whether no fault is in force. Under faults, any node may refuse. */
  readonly isCalm: () => boolean;
  readonly saw: (node: NodeId, leads: boolean) => void;
  /** Called if the other nodes were only slow to start. */
  readonly retract: () => void;
}

/** The outcomes of one function. */
interface Outcomes {
  readonly acknowledgers: Set<NodeId>;
  /** Since each node's latest success. */
  readonly refusals: Map<NodeId, number>;
  needsLeader: boolean;
}

export class InferredLeader {
  readonly #nodes: readonly NodeId[];
  readonly #mayFail: readonly string[];
  readonly #listener: Listener;
  readonly #outcomes = new Map<string, Outcomes>();
  #hasLeader = false;

  /**
   * @param nodes those that clients talk to
   * @param mayFail the functions whose refusals say nothing about a node
   */
  constructor(nodes: readonly NodeId[], mayFail: readonly string[], listener: Listener) {
    this.#nodes = nodes;
    this.#mayFail = mayFail;
    this.#listener = listener;
  }

  /** Whether only one node has acknowledged some function, which another has refused. More outcomes will decide. */
  get isUndecided(): boolean {
    return [...this.#outcomes.values()].some(
      ({ acknowledgers, refusals, needsLeader }) =>
        !needsLeader && acknowledgers.size === 1 && refusals.size > 0,
    );
  }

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
    // Once another function has shown that there is a leader, a single refusal is evidence enough for this function.
    if (this.#hasLeader && acknowledgers.size === 1 && !acknowledgers.has(node))
      outcomes.needsLeader ||= refusals.has(node);
    acknowledgers.add(node);
    refusals.delete(node);
    const others = this.#nodes.filter((other) => other !== node);
    const isAlone =
      others.length > 0 && others.every((other) => refusals.has(other) && this.#keepsRefusing(other));
    if (acknowledgers.size === 1) outcomes.needsLeader ||= isAlone;
    else if (outcomes.needsLeader && !this.#listener.hasHadFault()) {
      outcomes.needsLeader = this.#hasLeader = false;
      this.#listener.retract();
    }
    if (!outcomes.needsLeader) return;
    this.#hasLeader = true;
    this.#listener.saw(node, true);
  }

  /** Clients soon leave a node that refuses them, so its refusals of all functions count together. */
  #keepsRefusing(node: NodeId): boolean {
    const counts = [...this.#outcomes.values()].map(({ refusals }) => refusals.get(node) ?? 0);
    return counts.reduce((sum, count) => sum + count, 0) >= REFUSALS_MIN;
  }

  #addRefusal(node: NodeId, { refusals, needsLeader }: Outcomes): void {
    if (!needsLeader && !this.#listener.isCalm()) return;
    const count = (refusals.get(node) ?? 0) + 1;
    refusals.set(node, count);
    if (needsLeader && count >= REFUSALS_MIN) this.#listener.saw(node, false);
  }
}
