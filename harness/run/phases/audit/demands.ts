/**
 * Chooses what the audit asks of the system. A *demand* is an operation of the run that must succeed once more: at a
 * given node if every node serves that operation, and otherwise at any node.
 *
 * The audit knows no workload, so it repeats the run's own invocations. Only some invocations must succeed a second
 * time: the final reads, and the successes of what the workload calls `repeatable`. Any other invocation is demanded
 * only if the clients' own attempts have kept failing. It may then end in any other way, as a second `release` of a
 * lock does.
 */
import type { Random } from '../../../base/random.ts';
import { describeErrorKind, isRefused } from '../../../history/errors.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Activity, KeyRecord, ServiceRecord, Tally } from './service-record.ts';

/**
 * The failures in a row, while no fault is active, that make a suspect. A few refusals in a row are normal. So are a
 * few errors where nothing has succeeded yet, because a workload may send bad values on purpose.
 */
const SUSPECT_AFTER = { errors: 3, otherwise: 10 };

export interface Demand {
  readonly activity: Activity;
  readonly tally: Tally;
  /** The operation to repeat. */
  readonly invoke: Operation;
  /** Undefined if any node may serve the operation. */
  readonly node: NodeId | undefined;
  /** Whether the operation is a final read, which may join the history. */
  readonly isFinalRead?: boolean;
  /** The kind of failure that the clients have met. Present if any other outcome meets the demand. */
  readonly symptom?: string;
  /** An invocation that has succeeded. It takes turns with `invoke`, whose own value may be what fails. */
  readonly control?: Operation | undefined;
}

export interface DemandOptions {
  readonly record: ServiceRecord;
  /** The members that serve clients. */
  readonly nodes: readonly NodeId[];
  /** Whether the system has no elections, so that a node never hands its work to another node. */
  readonly hasFixedRoles: boolean;
  /** The most demands of one list for which nothing hints at a lasting failure. */
  readonly sample: number;
  readonly random: Random;
}

/** An operation on one key, at one node, or on one key at one node. */
interface Place {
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

  /** The final reads that succeeded, each at any node. */
  listFinalReads(): Demand[] {
    return this.#listOnKeys().filter(({ isFinalRead }) => isFinalRead);
  }

  /** A sample of the repeatable writes that succeeded, each at any node. */
  listWrites(): Demand[] {
    const { record, sample, random } = this.#options;
    const writes = this.#listOnKeys().filter(
      ({ activity, tally }) =>
        !activity.isRead && record.isRepeatable(activity) && tally.served !== undefined,
    );
    return random.shuffle(writes).slice(0, sample);
  }

  /**
   * What has not succeeded since that time. The list has each node, and whatever has failed while no fault was active.
   * Of the rest it has a sample, which prefers what failed during a fault, because a fault may have left that broken.
   */
  listUnproven(sinceNs: number): Demand[] {
    const { record, sample, random } = this.#options;
    const groups: Record<'required' | 'failed' | 'keys' | 'keysAtNodes', Demand[]> = {
      required: [],
      failed: [],
      keys: [],
      keysAtNodes: [],
    };
    for (const place of record.activities.flatMap((activity) => this.#listPlaces(activity))) {
      const demand = this.#createDemand(place);
      if (demand === undefined) continue;
      const { served, failing } = demand.tally;
      // Followers add some refusals to any key.
      const isSuspect = (failing?.inCalm ?? 0) >= (place.node === undefined ? SUSPECT_AFTER.errors : 1);
      if (!isSuspect && served !== undefined && served.time >= sinceNs) continue;
      if (isSuspect || place.key === undefined) groups.required.push(demand);
      else if (failing !== undefined) groups.failed.push(demand);
      else groups[place.node === undefined ? 'keys' : 'keysAtNodes'].push(demand);
    }
    const { required, failed, keys, keysAtNodes } = groups;
    return [
      ...required,
      ...[failed, keys, keysAtNodes].flatMap((all) => random.shuffle(all)).slice(0, sample),
    ];
  }

  #listOnKeys(): Demand[] {
    return this.#options.record.activities.flatMap((activity) =>
      [...activity.keys.values()].flatMap((key) => this.#createDemand({ activity, key, tally: key }) ?? []),
    );
  }

  #listPlaces(activity: Activity): Place[] {
    if (activity.whole.served === undefined) return [];
    const { nodes, hasFixedRoles } = this.#options;
    const isServedByAll = nodes.length > 1 && (hasFixedRoles || (activity.isShared && !activity.hasRoles));
    const keys = [...activity.keys.values()];
    const atNodes = (isServedByAll ? nodes : []).flatMap((node): Place[] => [
      { activity, node, tally: activity.nodes.get(node) },
      ...keys.map((key) => ({ activity, node, key, tally: key.nodes.get(node) })),
    ]);
    // A node owes only what it has served before, because each key may have its own nodes.
    return [
      ...keys.map((key) => ({ activity, key, tally: key })),
      ...atNodes.filter(({ tally }) => tally?.served !== undefined),
    ];
  }

  #createDemand({ activity, tally, node, key }: Place): Demand | undefined {
    if (tally === undefined) return undefined;
    const { record } = this.#options;
    const { served, failing } = tally;
    const place = { activity, tally, node };
    const { finalRead } = key ?? activity.findKey(served?.key) ?? {};
    if (finalRead !== undefined) return { ...place, invoke: finalRead, isFinalRead: true };
    if (served !== undefined && record.isRepeatable(activity)) return { ...place, invoke: served };
    if (failing === undefined) return undefined;
    const { last, invoke, inCalm } = failing;
    // A key that was never written may rightly be missing.
    if (activity.isRead && !record.isWritten(invoke.key)) return undefined;
    const hasErred = !isRefused(last) && served !== undefined;
    if (inCalm < SUSPECT_AFTER[hasErred ? 'errors' : 'otherwise']) return undefined;
    return record.isAnswer(last)
      ? undefined
      : { ...place, invoke, symptom: describeErrorKind(last), control: served };
  }
}
