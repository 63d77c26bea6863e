/**
 * Records what has worked during a run and what keeps failing, by kind of operation, node and key. drive/live-run.ts
 * feeds it the history. After the faults, the recovery audit uses the record to choose what must work again
 * (demands.ts).
 *
 * The record has three levels: a `ServiceRecord` has an `Activity` for each kind of operation, such as `read`, an
 * `Activity` has a `KeyRecord` for each key, and both have a `Tally` for each node.
 *
 * A *refusal* is a response that declines a request, and it may be normal, as at a follower. The record does not
 * use status codes to decide that. It learns from the history which nodes serve what, and which refusals also occur
 * without faults.
 */
import { getOrInsert } from '../../../base/collections.ts';
import { type Json, canonical, defined } from '../../../base/json.ts';
import type { Invocation } from '../../../client/client.ts';
import { describeErrorKind, isRefused } from '../../../history/errors.ts';
import { type Operation, type ProcessId, isClient } from '../../../history/operation.ts';
import { PROGRESS_STOP } from '../../../history/progress.ts';
import { MAY_FAIL } from '../../../history/stalls.ts';
import type { NodeId } from '../../../node/program.ts';
import { isRead } from '../replica-reads.ts';
import type { Workload } from '../../target/workload.ts';

/**
 * Tells nodes that serve side by side from a leader that changes. A *return* is a key that n1, n2 and then n1 again
 * have served, without a fault in between. Nodes serve side by side if there are at least `min` returns, and if returns
 * make up this `share` of the successes. A leadership does not change nearly as often.
 */
const RETURNS = { min: 3, share: 0.1 };

/** A series of failures without a success in between. */
interface Failures {
  /**
   * The first failure of each kind of error. A report dates an outage from its own error, and not from a fault's
   * timeouts.
   */
  readonly firstByKind: Map<string, Operation>;
  last: Operation;
  /** The invocation of the last failure. */
  invoke: Operation;
  /** How many of the failed operations ran while no fault was active. */
  faultFreeCount: number;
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

  addFailure(invoke: Operation, failure: Operation, kind: string, isFaultFree: boolean): void {
    const failing = (this.failing ??= { firstByKind: new Map(), last: failure, invoke, faultFreeCount: 0 });
    if (!failing.firstByKind.has(kind)) failing.firstByKind.set(kind, failure);
    failing.last = failure;
    failing.invoke = invoke;
    if (isFaultFree) failing.faultFreeCount++;
  }
}

/** The outcomes of one kind of operation on one key. */
export class KeyRecord extends Tally {
  readonly nodes = new Map<NodeId, Tally>();
  /**
   * The last two different nodes that have served the key, in the period without faults that began at
   * `faultFreeSinceNs`.
   */
  lastServingNodes: { latest?: NodeId; previous?: NodeId | undefined; faultFreeSinceNs: number } = {
    faultFreeSinceNs: 0,
  };
  /** When the first success ended. */
  firstServedNs = Infinity;
  /** The invocation of the latest final read that succeeded. */
  finalRead: Operation | undefined;
}

/** One kind of operation. Transactions that only read are a kind of their own, because replicas may serve them. */
export class Activity {
  readonly f: string;
  readonly isRead: boolean;
  /** The record of each key, by the key's canonical JSON. The operations without a key share one record. */
  readonly keys = new Map<string, KeyRecord>();
  readonly nodes = new Map<NodeId, Tally>();
  readonly total = new Tally();
  /** The node of the latest success. */
  servingNode: NodeId | undefined;
  /** Whether several nodes have served the same key side by side. */
  isShared = false;
  /**
   * Whether the nodes have different roles: before any fault, some node only failed on a key that another node served.
   */
  hasRoles = false;
  #faultFreeSuccesses = 0;
  #returns = 0;

  constructor(f: string, isReadOnly: boolean) {
    this.f = f;
    this.isRead = isReadOnly;
  }

  findKey(key: Json | undefined): KeyRecord | undefined {
    return this.keys.get(toKeyId(key));
  }

  /**
   * Takes a success that ran while no fault was active. Call it before the tallies get the success.
   *
   * @param faultFreeSinceNs when the last fault ended
   */
  addFaultFreeSuccess(record: KeyRecord, node: NodeId, faultFreeSinceNs: number): void {
    this.#faultFreeSuccesses++;
    const isSamePeriod = record.lastServingNodes.faultFreeSinceNs === faultFreeSinceNs;
    const { latest, previous }: Partial<KeyRecord['lastServingNodes']> = isSamePeriod
      ? record.lastServingNodes
      : {};
    if (node === latest) return;
    record.lastServingNodes = { latest: node, previous: latest, faultFreeSinceNs };
    // A node that has failed in between does not count: it may be a leader that was deposed and elected again.
    if (node === previous && this.nodes.get(node)?.failing === undefined) this.#returns++;
    this.isShared ||= this.#returns >= Math.max(RETURNS.min, RETURNS.share * this.#faultFreeSuccesses);
  }

  /** Sets `hasRoles`. Call when the first fault has begun. */
  detectRoles(): void {
    this.hasRoles = [...this.keys.values()].some(({ firstServedNs, nodes }) => {
      // Failures before a key's first success only show that the system was starting.
      const hasOnlyFailed = ({ served, failing }: Tally): boolean =>
        served === undefined && (failing?.invoke.time ?? 0) > firstServedNs;
      return [...nodes.values()].some(hasOnlyFailed);
    });
  }
}

interface NodeCounts {
  /** The number of the node's successes before the first fault. */
  before: number;
  /** The number of the node's successes since a fault of the schedule was last healed. */
  after: number;
  /** The keys whose final reads the node has served. */
  readonly readBack: Set<string>;
}

export interface FaultState {
  /** Whether no fault is active. */
  readonly isFaultFree: () => boolean;
  /** Whether a fault has begun that could break something. */
  readonly hasHadFault: () => boolean;
}

export class ServiceRecord {
  /** The counts of each node that clients have sent requests to. */
  readonly nodes = new Map<NodeId, NodeCounts>();
  readonly #activities = new Map<string, Activity>();
  /** The open invocation of each process. */
  readonly #invoked = new Map<ProcessId, Operation>();
  /** The keys with an acknowledged write, by their canonical JSON. */
  readonly #written = new Set<string>();
  /** The kinds of refusal that come from the data and not from a fault, as when a shop is sold out. */
  readonly #normalRefusals = new Set<string>();
  readonly #mayFail: readonly string[];
  readonly #repeatable: readonly string[];
  readonly #faults: FaultState;
  /** When a fault last began or ended. */
  #faultChangedNs = 0;
  #hasHadFault = false;
  /** Whether the workload's final operations, which read every key at the end of the run, have begun. */
  #isFinal = false;

  constructor(
    { mayFail = [], repeatable = [] }: Pick<Workload, 'mayFail' | 'repeatable'>,
    faults: FaultState,
  ) {
    this.#repeatable = repeatable;
    this.#mayFail = [...MAY_FAIL, ...mayFail];
    this.#faults = faults;
  }

  get activities(): Activity[] {
    return [...this.#activities.values()];
  }

  /** Call before the workload's final operations. */
  beginFinal(): void {
    this.#isFinal = true;
  }

  /** Whether the key has had an acknowledged write before the final operations. */
  isWritten(key: Json | undefined): boolean {
    return this.#written.has(toKeyId(key));
  }

  /**
   * Whether the workload says that an operation of this kind, once it has succeeded, must succeed again if it is
   * repeated.
   */
  isRepeatable({ f }: Activity): boolean {
    return this.#repeatable.includes(f);
  }

  /**
   * Whether the operation `f` has worked, at this node or at any node, and has been failing since in a way that is not
   * normal. If so, even a refusal counts as a failure to recover.
   */
  isOwed(f: string, node?: NodeId): boolean {
    if (!this.#hasHadFault) return false;
    return this.activities.some((activity) => {
      if (activity.f !== f) return false;
      const { served, failing } = (node === undefined ? activity.total : activity.nodes.get(node)) ?? {};
      if (served === undefined || failing === undefined) return false;
      const mustAlwaysSucceed = activity.isRead || this.isRepeatable(activity);
      return mustAlwaysSucceed || !this.isNormalRefusal(failing.last);
    });
  }

  /**
   * Whether the system has processed the operation: it has succeeded, or it is a refused `mayFail` operation such as
   * `cas`.
   */
  isServed(completion: Operation): boolean {
    return completion.type === 'ok' || (isRefused(completion) && this.#mayFail.includes(completion.f));
  }

  /**
   * Whether this is a normal refusal. A kind of refusal is normal if it has occurred before any fault, or if it has
   * once followed a success on the same key without a fault beginning or ending in between.
   */
  isNormalRefusal(failure: Operation): boolean {
    return isRefused(failure) && this.#normalRefusals.has(describeErrorKind(failure));
  }

  /** Takes each entry of the history, and each operation that the audit repeats outside the history. */
  add(entry: Operation): void {
    if (!isClient(entry)) {
      if (entry.f.startsWith('start-') || entry.f.startsWith('stop-')) this.#addFault(entry);
      return;
    }
    const invoke = this.#invoked.get(entry.process);
    if (entry.type === 'invoke') this.#invoked.set(entry.process, entry);
    else if (invoke !== undefined) {
      this.#invoked.delete(entry.process);
      this.#addCompletion(invoke, entry);
    }
  }

  #addFault({ f, time }: Operation): void {
    this.#faultChangedNs = time;
    // `PROGRESS_STOP` ends the removal of a minority, which is not a fault of the schedule.
    if (f.startsWith('stop-') && f !== PROGRESS_STOP)
      for (const counts of this.nodes.values()) counts.after = 0;
  }

  #addCompletion(invoke: Operation, completion: Operation): void {
    if (!this.#hasHadFault && this.#faults.hasHadFault()) {
      this.#hasHadFault = true;
      for (const activity of this.#activities.values()) activity.detectRoles();
    }
    const { node } = completion;
    const activity = this.#getActivity(invoke);
    const record = getOrInsert(activity.keys, toKeyId(invoke.key), () => new KeyRecord());
    const tallies = [activity.total, record];
    if (node !== undefined) {
      tallies.push(getOrInsert(record.nodes, node, () => new Tally()));
      tallies.push(getOrInsert(activity.nodes, node, () => new Tally()));
      // A node is listed even if it only fails.
      this.#getCounts(node);
    }
    const isFaultFree = invoke.time >= this.#faultChangedNs && this.#faults.isFaultFree();
    if (!this.isServed(completion)) {
      const kind = describeErrorKind(completion);
      if (isRefused(completion) && this.#isUnrelatedToFaults(record)) this.#normalRefusals.add(kind);
      for (const tally of tallies) tally.addFailure(invoke, completion, kind, isFaultFree);
      return;
    }
    // The final operations go to one chosen node after another, so they say nothing about who normally serves.
    const showsNormalService = completion.type === 'ok' && isFaultFree && !this.#isFinal;
    if (showsNormalService && node !== undefined)
      activity.addFaultFreeSuccess(record, node, this.#faultChangedNs);
    for (const tally of tallies) tally.addSuccess(invoke);
    if (completion.type === 'ok') this.#addAcknowledgement(invoke, completion, activity, record);
  }

  /**
   * Whether no fault can explain a refusal of this key: there was no fault yet, or the key's previous operation has
   * succeeded, and no fault has begun or ended since.
   */
  #isUnrelatedToFaults({ served, failing }: KeyRecord): boolean {
    if (!this.#hasHadFault) return true;
    return failing === undefined && served !== undefined && served.time >= this.#faultChangedNs;
  }

  #addAcknowledgement(invoke: Operation, completion: Operation, activity: Activity, record: KeyRecord): void {
    const { node, time, index } = completion;
    const keyId = toKeyId(invoke.key);
    record.firstServedNs = Math.min(record.firstServedNs, time);
    // The audit's repeats outside the history have a negative index.
    const isInHistory = index >= 0;
    const isReadBack = activity.isRead && this.#isFinal && isInHistory;
    if (isReadBack) record.finalRead = invoke;
    if (!activity.isRead && !this.#isFinal) this.#written.add(keyId);
    if (node === undefined) return;
    activity.servingNode = node;
    const counts = this.#getCounts(node);
    if (isReadBack) counts.readBack.add(keyId);
    if (this.#hasHadFault) counts.after++;
    else counts.before++;
  }

  #getActivity(invoke: Operation): Activity {
    const isReadOnly = isRead(invoke);
    return getOrInsert(
      this.#activities,
      `${isReadOnly} ${invoke.f}`,
      () => new Activity(invoke.f, isReadOnly),
    );
  }

  #getCounts(node: NodeId): NodeCounts {
    return getOrInsert(this.nodes, node, () => ({ before: 0, after: 0, readBack: new Set<string>() }));
  }
}

function toKeyId(key: Json | undefined): string {
  return canonical(key ?? null);
}

export function toInvocation({ f, value, key }: Operation): Invocation {
  return { f, value, ...defined({ key }) };
}
