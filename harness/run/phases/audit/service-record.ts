/**
 * Records what has worked during a run and what keeps failing, with an `Activity` for each kind of operation
 * (activity.ts). drive/live-run.ts feeds it the history. After the faults, the recovery audit uses the record to choose
 * what must work again (demands.ts). Before the audit, the workload's *final operations* read every key.
 *
 * A *refusal* is a response that declines a request. A refusal may be normal, as when a shop is sold out. The record
 * does not use status codes to decide that: it learns from the history which refusals are normal (normal-refusals.ts).
 */
import { getOrInsert } from '../../../base/collections.ts';
import type { Json } from '../../../base/json.ts';
import { describeErrorKind, isRefused } from '../../../history/errors.ts';
import { type Operation, type ProcessId, isClient } from '../../../history/operation.ts';
import { PROGRESS_STOP } from '../../../history/progress.ts';
import { MAY_FAIL } from '../../../history/stalls.ts';
import type { NodeId } from '../../../node/program.ts';
import { toKeyId } from '../key-id.ts';
import { isRead } from '../../../history/reads.ts';
import type { Workload } from '../../target/workload.ts';
import { Activity, KeyRecord, Tally } from './activity.ts';
import { NormalRefusals } from './normal-refusals.ts';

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

interface RecordedWorkload extends Pick<Workload, 'mayFail' | 'repeatable'> {
  /** The operations that were `repeatable` in the workload from which this one was copied with another generator. */
  readonly inherited?: readonly string[] | undefined;
}

/** A completed operation, with the places in the record that it belongs to. */
interface Call {
  readonly invoke: Operation;
  readonly completion: Operation;
  readonly activity: Activity;
  readonly keyRecord: KeyRecord;
  /** The activity's total and the key's record and, if the node is known, the tally of that node in each. */
  readonly tallies: readonly Tally[];
  /** Whether no fault was active from the invocation to the completion. */
  readonly isFaultFree: boolean;
}

export class ServiceRecord {
  /** The counts of each node that clients have sent requests to. */
  readonly nodes = new Map<NodeId, NodeCounts>();
  readonly #activities = new Map<string, Activity>();
  /** The open invocation of each process. */
  readonly #invoked = new Map<ProcessId, Operation>();
  /** The keys with an acknowledged write, by `toKeyId`. */
  readonly #written = new Set<string>();
  readonly #normalRefusals = new NormalRefusals();
  readonly #mayFail: readonly string[];
  readonly #repeatable: readonly string[];
  readonly #inherited: readonly string[];
  readonly #faults: FaultState;
  /** When a fault last began or ended. */
  #faultChangedNs = 0;
  /** Follows `FaultState.hasHadFault`, but changes only when an operation completes. */
  #hasHadFault = false;
  /** Whether the workload's final operations have begun. */
  #isFinal = false;

  constructor({ mayFail = [], repeatable = [], inherited = [] }: RecordedWorkload, faults: FaultState) {
    this.#repeatable = repeatable;
    this.#inherited = inherited;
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

  /** Whether a repeat of this operation must get a response, although the system may reject it as a duplicate. */
  isTentativelyRepeatable({ f }: Activity): boolean {
    return this.#inherited.includes(f);
  }

  /**
   * Whether the operation `f` has worked, at this node or at any node, and has been failing since in a way that is not
   * normal. If so, even a refusal counts as a failure to recover.
   */
  hasStoppedWorking(f: string, node?: NodeId): boolean {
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

  /** Whether the refusal comes from the data and not from a fault, as when a shop is sold out. */
  isNormalRefusal(failure: Operation): boolean {
    const activities = this.#activities.values().filter(({ f }) => f === failure.f);
    return this.#normalRefusals.has(
      failure,
      activities.flatMap(({ keys }) => keys.values()),
    );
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
    // `PROGRESS_STOP` ends the progress phase, whose fault is not in the schedule.
    const healsScheduledFault = f.startsWith('stop-') && f !== PROGRESS_STOP;
    if (healsScheduledFault) for (const counts of this.nodes.values()) counts.after = 0;
  }

  #addCompletion(invoke: Operation, completion: Operation): void {
    if (!this.#hasHadFault && this.#faults.hasHadFault()) {
      this.#hasHadFault = true;
      for (const activity of this.#activities.values()) activity.detectRoles();
    }
    const call = this.#createCall(invoke, completion);
    if (this.isServed(completion)) this.#addServed(call);
    else this.#addFailure(call);
  }

  /** Looks up the records for this operation, and creates those that are missing. */
  #createCall(invoke: Operation, completion: Operation): Call {
    const { node } = completion;
    const activity = this.#getActivity(invoke);
    const keyRecord = getOrInsert(activity.keys, toKeyId(invoke.key), () => new KeyRecord());
    const tallies = [activity.total, keyRecord];
    if (node !== undefined) {
      tallies.push(getOrInsert(keyRecord.nodes, node, () => new Tally()));
      tallies.push(getOrInsert(activity.nodes, node, () => new Tally()));
      // The node gets its entry in `nodes` even if it only fails.
      this.#getCounts(node);
    }
    const isFaultFree = invoke.time >= this.#faultChangedNs && this.#faults.isFaultFree();
    return { invoke, completion, activity, keyRecord, tallies, isFaultFree };
  }

  #addFailure({ invoke, completion, keyRecord, tallies, isFaultFree }: Call): void {
    const kind = describeErrorKind(completion);
    if (isRefused(completion) && this.#isUnrelatedToFaults(keyRecord)) this.#normalRefusals.add(completion);
    const faultChangedNs = this.#hasHadFault ? this.#faultChangedNs : 0;
    for (const tally of tallies) tally.addFailure(invoke, completion, { kind, isFaultFree, faultChangedNs });
  }

  #addServed(call: Call): void {
    const { invoke, completion, activity, keyRecord, tallies, isFaultFree } = call;
    const isAcknowledged = completion.type === 'ok';
    // The final operations go to one chosen node after another, so they say nothing about who normally serves.
    const showsNormalService = isAcknowledged && isFaultFree && !this.#isFinal;
    if (showsNormalService && completion.node !== undefined)
      activity.addFaultFreeSuccess(keyRecord, completion.node, this.#faultChangedNs);
    if (keyRecord.failing !== undefined) this.#normalRefusals.addEndedSeries(keyRecord.failing);
    for (const tally of tallies) tally.addSuccess(invoke);
    if (isAcknowledged) this.#addAcknowledgement(call);
  }

  /**
   * Whether no fault can explain a refusal of this key: there was no fault yet, or the key has had only normal refusals
   * since its last success, and no fault has begun or ended since.
   */
  #isUnrelatedToFaults({ served, failing }: KeyRecord): boolean {
    if (!this.#hasHadFault) return true;
    if (served === undefined || served.time < this.#faultChangedNs) return false;
    return failing === undefined || (this.#faults.isFaultFree() && this.#normalRefusals.explains(failing));
  }

  #addAcknowledgement({ invoke, completion, activity, keyRecord }: Call): void {
    const { node, time, index } = completion;
    const keyId = toKeyId(invoke.key);
    keyRecord.firstServedNs = Math.min(keyRecord.firstServedNs ?? time, time);
    // The audit's repeats outside the history have a negative index.
    const isInHistory = index >= 0;
    const isReadBack = activity.isRead && this.#isFinal && isInHistory;
    if (isReadBack) keyRecord.finalRead = invoke;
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
