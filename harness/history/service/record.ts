/**
 * The service record counts successes and failures by operation, node and key (tally.ts). The waits for a failover
 * or a recovery, the audit and the verdict all read it to decide whether the system serves. It is computed from the
 * history alone, so `splitbrain check` builds the same record from a stored run.
 *
 * A *streak* is a series of failures without a success. An *answer* is a failure that shows that the system works, such
 * as "sold out" (../errors.ts). A call is *served* if it succeeds, or is a refused `mayFail` operation.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import {
  Answers,
  describeErrorKind,
  describeErrorMessage,
  isError,
  isRefusal,
  isRefused,
} from '../errors.ts';
import { type Operation, type ProcessId, isClient } from '../operation.ts';
import { isRead } from '../reads.ts';
import { FaultState } from './fault-state.ts';
import { NormalRefusals } from './normal-refusals.ts';
import {
  Activity,
  type Call,
  KeyTally,
  NodeTally,
  type Streak,
  Tally,
  measureStreakNs,
  toKeyId,
} from './tally.ts';

/** Operations that even a healthy system may refuse in any workload, depending on what other clients did. */
const MAY_FAIL = ['cas', 'dequeue'];
/** Shorter streaks are never stalls. Under contention, keeping them would take more memory than the history. */
const KEPT_STREAK_NS_MIN = 100 * NANOS_PER_MS;

/** A streak of one activity, or of all operations together, with the time of the success that has ended it. */
export interface EndedStreak {
  readonly tally: Tally;
  readonly streak: Streak;
  readonly endedNs: number;
}

export class ServiceRecord {
  /** The operations, by their `f`, that even a healthy node may refuse. */
  readonly mayFail: readonly string[];
  readonly total = new Tally();
  readonly activities: Activity[] = [];
  /** The invocations that have not ended. */
  readonly open = new Map<ProcessId, Operation>();
  readonly endedStreaks: EndedStreak[] = [];
  /** Each node's successes before the first fault, and since a fault of the script was last healed. */
  readonly nodes = new Map<string, { before: number; after: number }>();
  readonly faults = new FaultState();
  readonly answers: Answers;
  firstSuccessNs = Infinity;
  readonly #normalRefusals = new NormalRefusals();
  readonly #windows = new Set<ServiceRecord>();
  #accepts: ((call: Call) => boolean) | undefined;

  constructor(mayFail: readonly string[] = [], answers = new Answers()) {
    this.mayFail = [...MAY_FAIL, ...mayFail];
    this.answers = answers;
  }

  /** Returns a *window*: a record of only the accepted calls that begin from now on. It grows until it is disposed. */
  openWindow(accepts?: (call: Call) => boolean): ServiceRecord & Disposable {
    const window = new ServiceRecord(this.mayFail, this.answers);
    window.#accepts = accepts;
    this.#windows.add(window);
    return Object.assign(window, { [Symbol.dispose]: () => void this.#windows.delete(window) });
  }

  findActivity(invoke: Pick<Operation, 'f' | 'value'>): Activity | undefined {
    const isReadOnly = isRead(invoke);
    return this.activities.find((activity) => activity.f === invoke.f && activity.isRead === isReadOnly);
  }

  listOnKey(key: Operation['key']): KeyTally[] {
    const keyId = toKeyId(key);
    return this.activities.flatMap(({ keys }) => keys.get(keyId) ?? []);
  }

  isServed(completion: Operation): boolean {
    return completion.type === 'ok' || (isRefused(completion) && this.mayFail.includes(completion.f));
  }

  /** Whether the refusal comes from the data and not from a fault, as when a shop is sold out. */
  isNormalRefusal(failure: Operation): boolean {
    const activities = this.activities.values().filter(({ f }) => f === failure.f);
    return this.#normalRefusals.has(
      failure,
      activities.flatMap(({ keys }) => keys.values()),
    );
  }

  /** Takes each entry of the history, and what the audit does outside the history. */
  add(entry: Operation): void {
    if (!isClient(entry)) {
      this.#addNemesisEntry(entry);
      return;
    }
    for (const window of this.#windows) window.add(entry);
    if (entry.type === 'invoke') {
      this.open.set(entry.process, entry);
      this.#getActivity(entry).invokedNs = entry.time;
      return;
    }
    const invoke = this.open.get(entry.process);
    if (invoke === undefined) return;
    this.open.delete(entry.process);
    const isFaultFree = invoke.time >= this.faults.changedNs && this.faults.isFaultFree;
    const call = { invoke, completion: entry, isFaultFree };
    if (this.#accepts?.(call) ?? true) this.#addCall(call);
  }

  #addNemesisEntry(entry: Operation): void {
    const { hasHadFault: hadFaultBefore, healedNs: healedNsBefore } = this.faults;
    this.answers.add(entry);
    this.faults.add(entry);
    if (this.faults.healedNs !== healedNsBefore) for (const counts of this.nodes.values()) counts.after = 0;
    // Roles are decided once, at the first fault, because later failures may come from faults and not from followers.
    if (this.faults.hasHadFault && !hadFaultBefore)
      for (const activity of this.activities)
        activity.hasRoles = activity.keys.values().some((key) => key.hasNodeThatOnlyFails);
  }

  #addCall(call: Call): void {
    const { invoke, completion } = call;
    const { node } = completion;
    const activity = this.#getActivity(invoke);
    const key = activity.keys.getOrInsertComputed(toKeyId(invoke.key), () => new KeyTally(invoke.key));
    const keyTallies: Tally[] = [key];
    const nodeTallies: NodeTally[] = [];
    if (node !== undefined) {
      keyTallies.push(key.nodes.getOrInsertComputed(node, () => new Tally()));
      nodeTallies.push(activity.nodes.getOrInsertComputed(node, () => new NodeTally()));
      this.nodes.getOrInsertComputed(node, () => ({ before: 0, after: 0 }));
    }
    activity.calls++;
    if (isRefusal(completion)) activity.refusals.push(completion);

    const isAnswer = this.answers.has(completion);
    const isServed = this.isServed(completion);
    const nodeWorks = isServed || isAnswer;
    for (const tally of nodeTallies) {
      tally.triedNs = completion.time;
      // A refusal that is not known to be normal says nothing about the node's health.
      if (nodeWorks || !isRefusal(completion)) tally.addAttempt(call, nodeWorks);
    }
    if (completion.type === 'ok') this.#addOk(call, activity, key);

    // Overall, an answer is a success. A refused `mayFail` operation counts as neither, for a follower refuses it too.
    const overall = [this.total, activity];
    if (completion.type === 'ok' || isAnswer) this.#addSuccess(call, overall, nodeTallies);
    else if (isError(completion) || !this.mayFail.includes(invoke.f)) this.#addFailure(call, overall);

    // For the key, only a served call ends a streak, because a key can be stuck behind an answer such as "locked".
    if (isServed) {
      if (key.failing !== undefined) this.#normalRefusals.addEndedSeries(key.failing);
      for (const tally of [activity, ...keyTallies, ...nodeTallies]) tally.served = invoke;
      for (const tally of [...keyTallies, ...nodeTallies]) tally.addResponse(call);
    } else {
      if (isRefused(completion) && this.#isUnrelatedToFaults(key)) this.#normalRefusals.add(completion);
      this.#addFailure(call, isAnswer ? keyTallies : [...keyTallies, ...nodeTallies]);
    }
  }

  #addOk({ completion: { node, time }, isFaultFree }: Call, activity: Activity, key: KeyTally): void {
    this.firstSuccessNs = Math.min(this.firstSuccessNs, time);
    key.firstServedNs ??= time;
    key.successes++;
    if (node === undefined) return;
    if (isFaultFree) activity.addFaultFreeSuccess(key, node, this.faults.changedNs);
    activity.servingNode = node;
    const counts = this.nodes.get(node);
    if (counts !== undefined) counts[this.faults.hasHadFault ? 'after' : 'before']++;
  }

  #addSuccess(call: Call, overall: readonly Tally[], nodeTallies: readonly Tally[]): void {
    for (const tally of overall)
      if (tally.failing && measureStreakNs(tally.failing) >= KEPT_STREAK_NS_MIN)
        this.endedStreaks.push({ tally, streak: tally.failing, endedNs: call.completion.time });
    for (const tally of [...overall, ...nodeTallies]) {
      tally.successes++;
      tally.addResponse(call);
    }
  }

  #addFailure(call: Call, tallies: readonly Tally[]): void {
    const { hasHadFault, changedNs } = this.faults;
    const error = {
      kind: describeErrorKind(call.completion),
      message: describeErrorMessage(call.completion),
    };
    const countsAsError = isError(call.completion);
    for (const tally of tallies) {
      if (countsAsError) tally.errors++;
      tally.addFailure(call, error, hasHadFault ? changedNs : 0);
    }
  }

  /**
   * Whether no fault can explain a refusal of this key: there was no fault yet, or the key has had only normal refusals
   * since its last success, and no fault has begun or ended since.
   */
  #isUnrelatedToFaults({ served, failing }: KeyTally): boolean {
    const { hasHadFault, changedNs, isFaultFree } = this.faults;
    if (!hasHadFault) return true;
    if (served === undefined || served.time < changedNs) return false;
    return failing === undefined || (isFaultFree && this.#normalRefusals.explains(failing));
  }

  #getActivity(invoke: Operation): Activity {
    const known = this.findActivity(invoke);
    if (known !== undefined) return known;
    const activity = new Activity(invoke.f, isRead(invoke));
    this.activities.push(activity);
    return activity;
  }
}
