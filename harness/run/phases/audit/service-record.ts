/**
 * What has worked, and what keeps failing: by operation, node and key. It follows the history, and so knows only what
 * the system did. No status code and no name of a node tells it who may refuse.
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
 * Several nodes serve an operation side by side if a key's successes return to the previous node this often without
 * a fault in between, and in this share of all successes. A leadership does not change hands nearly as often.
 */
const RETURNS = { min: 3, share: 0.1 };

/** Failures in a row. */
interface Failures {
  /** The first failure of each kind. An outage begins with its own error, and not with the timeouts of a fault. */
  readonly firstByKind: Map<string, Operation>;
  last: Operation;
  /** The invocation of the last failure. */
  invoke: Operation;
  /** How many of the operations ran while no fault was active. */
  inCalm: number;
}

/** The outcomes of one operation: on one key, at one node, or on one key at one node. */
export class Tally {
  /** The invocation of the latest success. */
  served: Operation | undefined;
  /** The failures since then. */
  failing: Failures | undefined;

  addSuccess(invoke: Operation): void {
    this.served = invoke;
    this.failing = undefined;
  }

  addFailure(invoke: Operation, failure: Operation, kind: string, isCalm: boolean): void {
    const failing = (this.failing ??= { firstByKind: new Map(), last: failure, invoke, inCalm: 0 });
    if (!failing.firstByKind.has(kind)) failing.firstByKind.set(kind, failure);
    failing.last = failure;
    failing.invoke = invoke;
    if (isCalm) failing.inCalm++;
  }
}

export class KeyRecord extends Tally {
  readonly nodes = new Map<NodeId, Tally>();
  /** The two nodes that have served the key last, the latest first, in the time without faults that began then. */
  servers = { nodes: [] as readonly (NodeId | undefined)[], calmSinceNs: 0 };
  /** When the first success ended. */
  firstServedNs = Infinity;
  /** The invocation of the latest final read that succeeded. */
  finalRead: Operation | undefined;
}

/** One kind of operation. Transactions that only read are a kind of their own, because replicas may serve them. */
export class Activity {
  readonly f: string;
  readonly isRead: boolean;
  /** By the canonical form of the key. The operations without a key share one record. */
  readonly keys = new Map<string, KeyRecord>();
  readonly nodes = new Map<NodeId, Tally>();
  readonly whole = new Tally();
  /** The node of the latest success. */
  server: NodeId | undefined;
  /** Whether several nodes have served the same key side by side. */
  isShared = false;
  /** Whether, before any fault, a node only ever failed on a key that another node served. */
  hasRoles = false;
  #calmSuccesses = 0;
  #returns = 0;

  constructor(f: string, reads: boolean) {
    this.f = f;
    this.isRead = reads;
  }

  findKey(key: Json | undefined): KeyRecord | undefined {
    return this.keys.get(nameKey(key));
  }

  /**
   * Call before the tallies get the success.
   *
   * @param calmSinceNs when the last fault ended
   */
  addCalmSuccess(record: KeyRecord, node: NodeId, calmSinceNs: number): void {
    this.#calmSuccesses++;
    const [latest, previous] = record.servers.calmSinceNs === calmSinceNs ? record.servers.nodes : [];
    if (node === latest) return;
    record.servers = { nodes: [node, latest], calmSinceNs };
    // A leader that was deposed and elected again has refused operations meanwhile.
    if (node === previous && this.nodes.get(node)?.failing === undefined) this.#returns++;
    this.isShared ||= this.#returns >= Math.max(RETURNS.min, RETURNS.share * this.#calmSuccesses);
  }

  /** Call when the first fault begins. Failures before a key's first success only show that the system was starting. */
  findRoles(): void {
    this.hasRoles = [...this.keys.values()].some(({ firstServedNs, nodes }) =>
      [...nodes.values()].some(
        ({ served, failing }) => served === undefined && (failing?.invoke.time ?? 0) > firstServedNs,
      ),
    );
  }
}

interface NodeCounts {
  before: number;
  after: number;
  /** The keys whose final reads the node has served. */
  readonly readBack: Set<string>;
}

export interface FaultState {
  /** Whether no fault is in force. */
  readonly isCalm: () => boolean;
  /** Whether a fault has begun that could break something. */
  readonly hasHadFault: () => boolean;
}

export class ServiceRecord {
  /** The nodes that clients have turned to. */
  readonly nodes = new Map<NodeId, NodeCounts>();
  readonly #activities = new Map<string, Activity>();
  readonly #invoked = new Map<ProcessId, Operation>();
  /** The keys with an acknowledged write, by their canonical form. */
  readonly #written = new Set<string>();
  /** The kinds of refusal that come from the data, as when a shop is sold out. */
  readonly #answers = new Set<string>();
  readonly #mayFail: readonly string[];
  readonly #repeatable: readonly string[];
  readonly #faults: FaultState;
  /** When a fault last began or ended. */
  #changedNs = 0;
  #hasHadFault = false;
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

  isWritten(key: Json | undefined): boolean {
    return this.#written.has(nameKey(key));
  }

  isRepeatable({ f }: Activity): boolean {
    return this.#repeatable.includes(f);
  }

  /** Whether a function has worked, at that node or at any, and must work again although it is only refused. */
  isOwed(f: string, node?: NodeId): boolean {
    return this.activities.some((activity) => {
      const { served, failing } = (node === undefined ? activity.whole : activity.nodes.get(node)) ?? {};
      if (!this.#hasHadFault || activity.f !== f || served === undefined || failing === undefined)
        return false;
      return activity.isRead || this.isRepeatable(activity) || !this.isAnswer(failing.last);
    });
  }

  /** Whether the system has worked on the operation. A refusal shows that if the workload allows it. */
  isServed(completion: Operation): boolean {
    return completion.type === 'ok' || (isRefused(completion) && this.#mayFail.includes(completion.f));
  }

  /** Whether the system has refused in this way before any fault, or has begun to while no fault began or ended. */
  isAnswer(failure: Operation): boolean {
    return isRefused(failure) && this.#answers.has(describeErrorKind(failure));
  }

  /** Takes each entry of the history, and each operation that the audit repeats outside the history. */
  add(entry: Operation): void {
    if (!isClient(entry)) {
      if (/^(?:start|stop)-/.test(entry.f)) this.#addFault(entry);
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
    this.#changedNs = time;
    if (f.startsWith('stop-') && f !== PROGRESS_STOP)
      for (const counts of this.nodes.values()) counts.after = 0;
  }

  #addCompletion(invoke: Operation, completion: Operation): void {
    if (!this.#hasHadFault && this.#faults.hasHadFault()) {
      this.#hasHadFault = true;
      for (const activity of this.#activities.values()) activity.findRoles();
    }
    const { f } = invoke;
    const { node } = completion;
    const reads = isRead(invoke);
    const key = nameKey(invoke.key);
    const activity = getOrInsert(this.#activities, `${reads} ${f}`, () => new Activity(f, reads));
    const record = getOrInsert(activity.keys, key, () => new KeyRecord());
    const atNode = [record, activity].flatMap(({ nodes }) =>
      node === undefined ? [] : getOrInsert(nodes, node, () => new Tally()),
    );
    const counts =
      node === undefined
        ? undefined
        : getOrInsert(this.nodes, node, () => ({ before: 0, after: 0, readBack: new Set<string>() }));
    const isCalm = invoke.time >= this.#changedNs && this.#faults.isCalm();
    const tallies = [activity.whole, record, ...atNode];
    if (!this.isServed(completion)) {
      const beganInCalm = record.failing === undefined && (record.served?.time ?? -1) >= this.#changedNs;
      const kind = describeErrorKind(completion);
      if (isRefused(completion) && (!this.#hasHadFault || beganInCalm)) this.#answers.add(kind);
      for (const tally of tallies) tally.addFailure(invoke, completion, kind, isCalm);
      return;
    }
    // The final operations go to chosen nodes, one node after another.
    if (completion.type === 'ok' && node !== undefined && isCalm && !this.#isFinal)
      activity.addCalmSuccess(record, node, this.#changedNs);
    for (const tally of tallies) tally.addSuccess(invoke);
    if (completion.type !== 'ok') return;
    record.firstServedNs = Math.min(record.firstServedNs, completion.time);
    const isReadBack = reads && this.#isFinal && completion.index >= 0;
    if (isReadBack) record.finalRead = invoke;
    if (!reads && !this.#isFinal) this.#written.add(key);
    if (node === undefined || counts === undefined) return;
    activity.server = node;
    if (isReadBack) counts.readBack.add(key);
    counts[this.#hasHadFault ? 'after' : 'before']++;
  }
}

function nameKey(key: Json | undefined): string {
  return canonical(key ?? null);
}

export function toInvocation({ f, value, key }: Operation): Invocation {
  return { f, value, ...defined({ key }) };
}
