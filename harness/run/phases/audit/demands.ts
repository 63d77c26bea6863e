/**
 * Chooses the operations that the recovery audit (drive/audit/audit.ts) repeats after the faults, from the record of
 * what has worked (service-record.ts). A *demand* is an operation of the run that must succeed once more: at a given
 * node if every node serves that operation, and otherwise at any node.
 *
 * The audit knows no workload, so it repeats the run's own invocations. Only two kinds must succeed a second time: the
 * *final reads*, with which the workload reads each key at the end, and the successful operations that the workload
 * calls `repeatable`. Any other invocation is demanded only if the clients' own attempts have kept failing, and it only
 * has to stop failing in that way. For example, a second `release` of a lock may be refused, but must not keep timing
 * out.
 */
import type { Random } from '../../../base/random.ts';
import { describeErrorKind, isRefused } from '../../../history/errors.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Activity, KeyRecord, ServiceRecord, Tally } from './service-record.ts';

/**
 * How many failures in a row, while no fault is active, suggest lasting damage. The lower number applies to errors of
 * an operation that has succeeded before. Otherwise more failures are needed: a few refusals in a row are normal, and a
 * workload may send bad values on purpose.
 */
const SUSPECT_AFTER = { errors: 3, otherwise: 10 };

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
  /** The kind of failure that the clients kept getting. If it is present, any other outcome meets the demand. */
  readonly symptom?: string;
  /**
   * An invocation that has succeeded. The audit alternates it with `invoke`, which may fail only because of its value.
   */
  readonly control?: Operation | undefined;
}

export interface DemandOptions {
  readonly record: ServiceRecord;
  /** The members that serve clients. */
  readonly nodes: readonly NodeId[];
  /** Whether the system has no elections, so that a node never hands its work to another node. */
  readonly hasFixedRoles: boolean;
  /** The most demands that one list may have without any sign of lasting damage. */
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

  /**
   * The demands for whatever has not succeeded since `sinceNs`, or keeps failing. The list always has the demands for
   * whole nodes, and the demands with failures while no fault was active. Of the other demands it has a sample, which
   * prefers keys that failed during a fault, because the fault may have left them broken.
   */
  listUnproven(sinceNs: number): Demand[] {
    const { record, sample, random } = this.#options;
    const groups: Record<'required' | 'failed' | 'keys' | 'keysAtNodes', Demand[]> = {
      required: [],
      failed: [],
      keys: [],
      keysAtNodes: [],
    };
    for (const scope of record.activities.flatMap((activity) => this.#listScopes(activity))) {
      const demand = this.#createDemand(scope);
      if (demand === undefined) continue;
      const { served, failing } = demand.tally;
      // A key's tally includes the refusals of followers, so it needs more failures than a tally at one node.
      const failuresMin = scope.node === undefined ? SUSPECT_AFTER.errors : 1;
      const isSuspect = (failing?.faultFreeCount ?? 0) >= failuresMin;
      const hasSucceededSince = served !== undefined && served.time >= sinceNs;
      if (hasSucceededSince && !isSuspect) continue;
      if (isSuspect || scope.key === undefined) groups.required.push(demand);
      else if (failing !== undefined) groups.failed.push(demand);
      else if (scope.node === undefined) groups.keys.push(demand);
      else groups.keysAtNodes.push(demand);
    }
    const { required, failed, keys, keysAtNodes } = groups;
    const optional = [failed, keys, keysAtNodes].flatMap((group) => random.shuffle(group));
    return [...required, ...optional.slice(0, sample)];
  }

  /** The demand for each kind of operation on each key, without a fixed node. */
  #listOnKeys(): Demand[] {
    return this.#options.record.activities.flatMap((activity) =>
      [...activity.keys.values()].flatMap((key) => this.#createDemand({ activity, key, tally: key }) ?? []),
    );
  }

  #listScopes(activity: Activity): Scope[] {
    if (activity.total.served === undefined) return [];
    const { nodes, hasFixedRoles } = this.#options;
    const areNodesEqual = activity.isShared && !activity.hasRoles;
    const isServedByAll = nodes.length > 1 && (hasFixedRoles || areNodesEqual);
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
    const { finalRead } = key ?? activity.findKey(served?.key) ?? {};
    if (finalRead !== undefined) return { ...scope, invoke: finalRead, isFinalRead: true };
    if (served !== undefined && record.isRepeatable(activity)) return { ...scope, invoke: served };
    if (failing === undefined) return undefined;
    const { last, invoke, faultFreeCount } = failing;
    // A key that was never written may rightly be missing.
    if (activity.isRead && !record.isWritten(invoke.key)) return undefined;
    const isErrorAfterSuccess = !isRefused(last) && served !== undefined;
    const failuresMin = isErrorAfterSuccess ? SUSPECT_AFTER.errors : SUSPECT_AFTER.otherwise;
    if (faultFreeCount < failuresMin) return undefined;
    // A refusal that is normal for this system, such as "sold out", is no sign of damage.
    if (record.isNormalRefusal(last)) return undefined;
    return { ...scope, invoke, symptom: describeErrorKind(last), control: served };
  }
}
