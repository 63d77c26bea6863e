/**
 * Chooses the operations that the recovery audit (drive/audit/audit.ts) repeats after the faults, from the record of
 * what has worked (service-record.ts). A *demand* is an operation of the run that must succeed once more: at a given
 * node if every node serves that operation, and otherwise at any node.
 *
 * The audit knows no workload, so it repeats the run's own invocations. Only two kinds must succeed a second time: the
 * *final reads*, with which the workload reads each key at the end, and the successful operations that the workload
 * calls `repeatable`. Any other invocation is demanded only if the clients' own attempts have kept failing, and it only
 * has to stop failing in that way. For example, a second `release` of a lock may be refused, but must not keep timing
 * out. A copy of a workload with another generator may have values that work only once, so the repeats of its inherited
 * `repeatable` operations are *tentative*: any response meets them, unless it says that the system is unavailable.
 */
import type { Random } from '../../../base/random.ts';
import { describeErrorKind, isRefused } from '../../../history/errors.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Activity, Failures, KeyRecord, Tally } from './activity.ts';
import type { ServiceRecord } from './service-record.ts';

/**
 * An operation that is not sure to succeed twice is demanded only after this many failures in a row while no fault was
 * active. `errorAfterSuccess` applies if the operation has succeeded before, and now ends in errors. Otherwise more are
 * needed: a few refusals in a row are normal, and a workload may send bad values on purpose.
 */
const SYMPTOM_FAILURES_MIN = { errorAfterSuccess: 3, otherwise: 10 };
/**
 * A demand is required after this many failures in a row while no fault was active. The failures at any node include
 * the refusals of followers, so more of them are needed.
 */
const SUSPECT_FAILURES_MIN = { atOneNode: 1, atAnyNode: 3 };

export interface Demand {
  /** The record of this kind of operation. */
  readonly activity: Activity;
  /** The outcomes so far, on the demand's key, at its node, or both. */
  readonly tally: Tally;
  /** The operation to repeat. */
  readonly invoke: Operation;
  /** Undefined if any node may serve the operation. */
  readonly node: NodeId | undefined;
  /** Whether the operation is a final read. Only such repeats may join the history. */
  readonly isFinalRead?: boolean;
  /** Whether any outcome meets the demand, except one that says that the system is unavailable. */
  readonly isTentative?: boolean;
  /** The kind of failure that the clients kept getting. If it is present, any other outcome meets the demand. */
  readonly symptom?: string;
  /**
   * An invocation that has succeeded. The audit alternates it with `invoke`, which may fail only because of its value.
   */
  readonly successfulInvoke?: Operation | undefined;
}

export interface DemandOptions {
  readonly record: ServiceRecord;
  /** The members that serve clients. */
  readonly nodes: readonly NodeId[];
  /** Whether the system has no elections, so that a node never hands its work to another node. */
  readonly hasFixedRoles: boolean;
  /** The size of each random sample of demands. */
  readonly sample: number;
  readonly random: Random;
}

/** One kind of operation, narrowed to one key, to one node, or to one key at one node. */
interface Scope {
  readonly activity: Activity;
  readonly tally: Tally | undefined;
  readonly node?: NodeId;
  readonly key?: KeyRecord;
}

/**
 * Why a scope gets a demand. `required` demands are always sent. The others fill a sample in this order: keys whose
 * latest attempt failed, which a fault may have left broken; other keys; and other keys at single nodes.
 */
type Priority = 'required' | 'failedKey' | 'key' | 'keyAtNode';

export class Demands {
  readonly #options: DemandOptions;

  constructor(options: DemandOptions) {
    this.#options = options;
  }

  /** The final reads that have succeeded, as demands that any node may serve. */
  listFinalReads(): Demand[] {
    return this.#listOnKeys().filter(({ isFinalRead }) => isFinalRead);
  }

  /** A random sample of the repeatable writes that have succeeded, as demands that any node may serve. */
  listWrites(): Demand[] {
    const { record, sample, random } = this.#options;
    const writes = this.#listOnKeys().filter(
      ({ activity, tally }) =>
        !activity.isRead && record.isRepeatable(activity) && tally.served !== undefined,
    );
    return random.shuffle(writes).slice(0, sample);
  }

  /** The demands for what keeps failing or has not succeeded since `sinceNs`: all required ones, and a sample. */
  listUnproven(sinceNs: number): Demand[] {
    const { record, sample, random } = this.#options;
    const groups: Record<Priority, Demand[]> = { required: [], failedKey: [], key: [], keyAtNode: [] };
    for (const scope of record.activities.flatMap((activity) => this.#listScopes(activity))) {
      const demand = this.#createDemand(scope);
      if (demand === undefined) continue;
      const priority = findPriority(scope, demand.tally, sinceNs);
      if (priority !== undefined) groups[priority].push(demand);
    }
    const optional = [groups.failedKey, groups.key, groups.keyAtNode].flatMap((group) =>
      random.shuffle(group),
    );
    return [...groups.required, ...optional.slice(0, sample)];
  }

  /** The demand for each kind of operation on each key, without a fixed node. */
  #listOnKeys(): Demand[] {
    return this.#options.record.activities.flatMap((activity) =>
      [...activity.keys.values()].flatMap((key) => this.#createDemand({ activity, key, tally: key }) ?? []),
    );
  }

  /** One scope for each key. If every node serves the operation, also one for each node, and for each key there. */
  #listScopes(activity: Activity): Scope[] {
    if (activity.total.served === undefined) return [];
    const { nodes, hasFixedRoles } = this.#options;
    const isServedByAll = nodes.length > 1 && (hasFixedRoles || activity.areNodesEqual);
    const keys = [...activity.keys.values()];
    const atNodes = (isServedByAll ? nodes : []).flatMap((node): Scope[] => [
      { activity, node, tally: activity.nodes.get(node) },
      ...keys.map((key) => ({ activity, node, key, tally: key.nodes.get(node) })),
    ]);
    // A node must serve only what it has served before, because each key may have its own nodes.
    return [
      ...keys.map((key) => ({ activity, key, tally: key })),
      ...atNodes.filter(({ tally }) => tally?.served !== undefined),
    ];
  }

  /** Chooses the invocation to repeat. Undefined if no invocation in this scope is sure to be valid a second time. */
  #createDemand({ activity, tally, node, key }: Scope): Demand | undefined {
    if (tally === undefined) return undefined;
    const { record } = this.#options;
    const { served, failing } = tally;
    const scope = { activity, tally, node };
    // A scope that has only a node uses the final read of the key that the node served last.
    const finalRead = (key ?? activity.findKey(served?.key))?.finalRead;
    if (finalRead !== undefined) return { ...scope, invoke: finalRead, isFinalRead: true };
    if (served !== undefined && record.isRepeatable(activity)) return { ...scope, invoke: served };
    if (failing !== undefined && this.#suggestsDamage(activity, failing, served)) {
      const symptom = describeErrorKind(failing.last);
      return { ...scope, invoke: failing.invoke, symptom, successfulInvoke: served };
    }
    const isTentative = served !== undefined && record.isTentativelyRepeatable(activity);
    return isTentative ? { ...scope, invoke: served, isTentative } : undefined;
  }

  /** Whether these failures of the clients' own attempts look like lasting damage. */
  #suggestsDamage(activity: Activity, failing: Failures, served: Operation | undefined): boolean {
    const { record } = this.#options;
    // A key that was never written may rightly be missing.
    if (activity.isRead && !record.isWritten(failing.invoke.key)) return false;
    const isErrorAfterSuccess = !isRefused(failing.last) && served !== undefined;
    const failuresMin = SYMPTOM_FAILURES_MIN[isErrorAfterSuccess ? 'errorAfterSuccess' : 'otherwise'];
    // A refusal that is normal for this system, such as "sold out", is no sign of damage.
    return failing.faultFreeCount >= failuresMin && !record.isNormalRefusal(failing.last);
  }
}

/** Undefined if the scope needs no demand, because it has succeeded since `sinceNs` and does not keep failing. */
function findPriority(
  { node, key }: Scope,
  { served, failing }: Tally,
  sinceNs: number,
): Priority | undefined {
  const failuresMin = node === undefined ? SUSPECT_FAILURES_MIN.atAnyNode : SUSPECT_FAILURES_MIN.atOneNode;
  if (failing !== undefined && failing.faultFreeCount >= failuresMin) return 'required';
  if (served !== undefined && served.time >= sinceNs) return undefined;
  const isWholeNode = key === undefined;
  if (isWholeNode) return 'required';
  if (failing !== undefined) return 'failedKey';
  return node === undefined ? 'key' : 'keyAtNode';
}
