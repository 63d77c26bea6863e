/**
 * The outcomes of one kind of operation, such as `read`, in the record of what has worked (service-record.ts). An
 * `Activity` has a `KeyRecord` for each key, and both have a `Tally` for each node.
 *
 * An `Activity` also learns whether every node serves the operation, as in a leaderless store, or only one node at a
 * time, as with a leader. The recovery audit may demand a success at each node only in the first case (demands.ts).
 */
import type { Json } from '../../../base/json.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import { toKeyId } from '../key-id.ts';

/**
 * Tells nodes that serve side by side from a leader that changes. If n1, then n2 and then n1 again serve the same key
 * without a fault in between, that is a *switch back*. Nodes serve side by side if there are at least `min` such
 * switches, and if they make up this `share` of the successes. A leadership does not change nearly as often.
 */
const SWITCHES_BACK = { min: 3, share: 0.1 };

/** A series of failures without a success in between. */
export interface Failures {
  /**
   * The first failure with each kind of error. A report dates an outage from the first failure with the outage's error,
   * and not from the timeouts during a fault before it.
   */
  readonly firstByKind: Map<string, Operation>;
  last: Operation;
  /** The invocation of the last failure. */
  invoke: Operation;
  /** How many of the failed operations ran while no fault was active. */
  faultFreeCount: number;
  /** The same count for each kind of error. */
  readonly faultFreeByKind: Map<string, number>;
  /** How many of the failures no fault can explain, because none had begun or ended since the last success. */
  unprovokedCount: number;
}

/** The outcomes of one kind of operation: in total, on one key, at one node, or on one key at one node. */
export class Tally {
  /** The invocation of the latest success. */
  served: Operation | undefined;
  /** The failures since the latest success. Undefined if there are none. */
  failing: Failures | undefined;

  addSuccess(invoke: Operation): void {
    this.served = invoke;
    this.failing = undefined;
  }

  addFailure(invoke: Operation, failure: Operation, details: FailureDetails): void {
    const { kind, isFaultFree, faultChangedNs } = details;
    this.failing ??= {
      firstByKind: new Map(),
      last: failure,
      invoke,
      faultFreeCount: 0,
      faultFreeByKind: new Map(),
      unprovokedCount: 0,
    };
    const { failing } = this;
    if (!failing.firstByKind.has(kind)) failing.firstByKind.set(kind, failure);
    failing.last = failure;
    failing.invoke = invoke;
    if (isFaultFree) {
      failing.faultFreeCount++;
      failing.faultFreeByKind.set(kind, (failing.faultFreeByKind.get(kind) ?? 0) + 1);
    }
    if ((this.served?.time ?? 0) >= faultChangedNs) failing.unprovokedCount++;
  }
}

interface FailureDetails {
  /** The kind of the failure's error, from `describeErrorKind`. */
  readonly kind: string;
  /** Whether no fault was active while the operation ran. */
  readonly isFaultFree: boolean;
  /** When a fault last began or ended, or 0 before the first fault that could break something. */
  readonly faultChangedNs: number;
}

/** The last two different nodes that have served a key within one period without faults. */
interface ServingNodes {
  readonly periodStartNs: number;
  readonly latest: NodeId;
  readonly previous: NodeId | undefined;
}

/** The outcomes of one kind of operation on one key. */
export class KeyRecord extends Tally {
  readonly nodes = new Map<NodeId, Tally>();
  servingNodes: ServingNodes | undefined;
  /** When the first success ended. */
  firstServedNs: number | undefined;
  /** The invocation of the latest successful read among the workload's final operations. */
  finalRead: Operation | undefined;

  /** Whether some node has only failed on this key, even after another node had served the key. */
  get hasNodeThatOnlyFails(): boolean {
    const { firstServedNs } = this;
    if (firstServedNs === undefined) return false;
    // Failures before the key's first success only show that the system was starting.
    const failsLater = ({ failing }: Tally): boolean =>
      failing !== undefined && failing.invoke.time > firstServedNs;
    return [...this.nodes.values()].some((tally) => tally.served === undefined && failsLater(tally));
  }
}

/** One kind of operation. Transactions that only read are a kind of their own, because replicas may serve them. */
export class Activity {
  readonly f: string;
  readonly isRead: boolean;
  /** The record of each key, by `toKeyId`. */
  readonly keys = new Map<string, KeyRecord>();
  readonly nodes = new Map<NodeId, Tally>();
  readonly total = new Tally();
  /** The node of the latest success. */
  servingNode: NodeId | undefined;
  #isServedSideBySide = false;
  /** Whether some node only failed on a key before the first fault, as a follower does. */
  #hasRoles = false;
  #faultFreeSuccesses = 0;
  #switchesBack = 0;

  constructor(f: string, isReadOnly: boolean) {
    this.f = f;
    this.isRead = isReadOnly;
  }

  /** Whether the nodes have served this operation side by side, and none has behaved like a follower. */
  get areNodesEqual(): boolean {
    return this.#isServedSideBySide && !this.#hasRoles;
  }

  findKey(key: Json | undefined): KeyRecord | undefined {
    return this.keys.get(toKeyId(key));
  }

  /**
   * Takes a success that ran while no fault was active. Call it before the tallies get the success, because a success
   * erases the node's failures.
   *
   * @param periodStartNs when the last fault ended
   */
  addFaultFreeSuccess(record: KeyRecord, node: NodeId, periodStartNs: number): void {
    this.#faultFreeSuccesses++;
    const before = record.servingNodes?.periodStartNs === periodStartNs ? record.servingNodes : undefined;
    if (node === before?.latest) return;
    record.servingNodes = { periodStartNs, latest: node, previous: before?.latest };
    // A node that has failed in between may be a leader that was deposed and elected again.
    const hasFailedInBetween = this.nodes.get(node)?.failing !== undefined;
    if (node === before?.previous && !hasFailedInBetween) this.#switchesBack++;
    const switchesNeeded = Math.max(SWITCHES_BACK.min, SWITCHES_BACK.share * this.#faultFreeSuccesses);
    if (this.#switchesBack >= switchesNeeded) this.#isServedSideBySide = true;
  }

  /** Call when the first fault has begun. Later failures say nothing about the nodes' roles. */
  detectRoles(): void {
    this.#hasRoles = [...this.keys.values()].some((record) => record.hasNodeThatOnlyFails);
  }
}
