/**
 * Chooses the demands of the audit from the record of service. The audit knows no workload, so it can only repeat the
 * run's own invocations, and what it may expect depends on the invocation:
 *
 * - A final read, or a successful operation that the workload calls `repeatable`, must succeed again.
 * - Any other invocation is repeated only if the clients' attempts kept failing, and must only stop failing in that
 *   way. For example, a second `release` of a lock may be refused, but must not keep timing out.
 * - A copy of a workload with another generator inherits `repeatable`, but its values may work only once. Its repeats
 *   are *tentative*: any response will do, unless it says that the system is unavailable.
 */
import type { Random } from '../../../base/random.ts';
import { describeErrorKind, isRefused, isUnavailable } from '../../../history/errors.ts';
import type { Operation } from '../../../history/operation.ts';
import {
  type Activity,
  type KeyTally,
  type Streak,
  type Tally,
  toKeyId,
} from '../../../history/service/tally.ts';
import type { NodeId } from '../../../node/program.ts';
import { listRepeatable } from '../../target/define-workload.ts';
import type { LiveRun } from '../live-run.ts';
import type { FinalOperations } from './final.ts';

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
  readonly activity: Activity;
  /** The outcomes so far, on the demand's key, at its node, or both. */
  readonly tally: Tally;
  readonly invoke: Operation;
  /** Undefined if any node may serve the operation. */
  readonly node: NodeId | undefined;
  /** Whether the operation is a final read. Only such repeats may join the history. */
  readonly isFinalRead?: boolean;
  /** Whether any outcome meets the demand, except one that says that the system is unavailable. */
  readonly isTentative?: boolean;
  /** The kind of failure that the clients kept getting. If it is present, any other outcome meets the demand. */
  readonly symptom?: string;
  /** An invocation that has succeeded. It alternates with `invoke`, which may fail only because of its value. */
  readonly successfulInvoke?: Operation | undefined;
  /** The reads that the same client sends first. A client may refuse to update a key whose version it has not seen. */
  readonly firstReads?: readonly Operation[];
}

/** One kind of operation, narrowed to one key, to one node, or to one key at one node. */
interface Scope {
  readonly activity: Activity;
  readonly tally: Tally | undefined;
  readonly node?: NodeId | undefined;
  readonly key?: KeyTally;
}

/**
 * Why a scope gets a demand. `required` demands are always sent. The others fill a sample in this order: keys whose
 * latest attempt failed, which a fault may have left broken; other keys; and other keys at single nodes.
 */
type Priority = 'required' | 'failedKey' | 'key' | 'keyAtNode';

export class Demands {
  readonly #run: LiveRun;
  readonly #final: FinalOperations;
  readonly #nodes: readonly NodeId[];
  readonly #servedByAllNodes: readonly Activity[];
  /** The operations, by their `f`, that must succeed again if they have succeeded once. */
  readonly #repeatable: readonly string[];

  constructor(run: LiveRun, final: FinalOperations, nodes: readonly NodeId[]) {
    this.#run = run;
    this.#final = final;
    this.#nodes = nodes;
    // Without elections, a node never hands its work to another node.
    const hasFixedRoles = run.request.target.hasNoElections === true || run.instances !== undefined;
    this.#servedByAllNodes = run.service.activities.filter(
      (activity) => nodes.length > 1 && (hasFixedRoles || activity.areNodesEqual),
    );
    this.#repeatable = listRepeatable(run.request.workload);
  }

  /** The final reads that have succeeded, as demands that any node may serve. */
  listFinalReads(): Demand[] {
    return this.#run.service.activities
      .flatMap((activity) => this.#createDemandsByKey(activity))
      .filter(({ isFinalRead }) => isFinalRead);
  }

  /** The repeatable writes that have succeeded, as demands that any node may serve. */
  listWrites(): Demand[] {
    return this.#run.service.activities
      .filter(({ f, isRead }) => !isRead && this.#repeatable.includes(f))
      .flatMap((activity) => this.#createDemandsByKey(activity))
      .filter(({ tally }) => tally.served !== undefined);
  }

  listOnOtherKeys(demands: readonly Demand[]): Demand[] {
    const known = new Set(demands.map(({ tally }) => tally));
    return listScopesOnAllKeys(demands)
      .flatMap((scope) => this.#createDemand(scope) ?? [])
      .filter(({ tally }) => !known.has(tally));
  }

  /** The keys on which the clients' latest attempt at these operations has failed, although no fault was active. */
  listFailingKeys(demands: readonly Demand[]): KeyTally['key'][] {
    return listScopesOnAllKeys(demands)
      .filter(({ tally }) => (tally?.failing?.faultFreeCount ?? 0) > 0)
      .map((scope) => scope.key?.key);
  }

  /** Demands for the operations that keep failing or have not succeeded since the faults. Optional ones are sampled. */
  listUnproven(sample: number, random: Random): Demand[] {
    const { service, nemesis } = this.#run;
    const healedNs = nemesis.records.reduce((latest, { start, end = start }) => Math.max(latest, end), 0);
    const groups: Record<Priority, Demand[]> = { required: [], failedKey: [], key: [], keyAtNode: [] };
    const scopes = service.activities
      .filter(({ served }) => served !== undefined)
      .flatMap((activity) => this.#listScopes(activity));
    for (const scope of scopes) {
      const demand = this.#createDemand(scope);
      if (demand === undefined) continue;
      const priority = findPriority(scope, demand.tally, healedNs);
      if (priority !== undefined) groups[priority].push(demand);
    }
    const { failedKey, key, keyAtNode } = groups;
    const optional = [failedKey, key, keyAtNode].flatMap((group) => random.shuffle(group));
    return [...groups.required, ...optional.slice(0, sample)];
  }

  /** Each key at any node and, if every node serves the operation, each node as a whole and each key at that node. */
  #listScopes(activity: Activity): Scope[] {
    const nodes = this.#servedByAllNodes.includes(activity) ? this.#nodes : [];
    const atSingleNodes = nodes.flatMap((node) => [
      { activity, node, tally: activity.nodes.get(node) },
      ...listKeyScopes(activity, node),
    ]);
    return [...listKeyScopes(activity, undefined), ...atSingleNodes];
  }

  #createDemandsByKey(activity: Activity): Demand[] {
    return listKeyScopes(activity, undefined).flatMap((scope) => this.#createDemand(scope) ?? []);
  }

  /** Chooses the invocation to repeat. Undefined if no invocation in this scope is sure to be valid a second time. */
  #createDemand({ activity, tally, node, key }: Scope): Demand | undefined {
    // A node must serve only what it has served before, because each key may have its own nodes.
    if (tally === undefined || (node !== undefined && tally.served === undefined)) return undefined;
    const { served, failing } = tally;
    const base = { activity, tally, node };
    // A scope that has only a node uses the final read of the key that the node served last.
    const finalRead = this.#findFinalRead(activity, key === undefined ? served?.key : key.key);
    if (finalRead !== undefined) return { ...base, invoke: finalRead, isFinalRead: true };
    if (served !== undefined && this.#repeatable.includes(activity.f)) return { ...base, invoke: served };
    if (failing !== undefined && this.#suggestsDamage(activity, failing, served)) {
      const { invoke, completion } = failing.latest;
      // If the system was unavailable, a read before the update cannot help, and would add a second timeout.
      const needsReads = !activity.isRead && !isUnavailable(completion);
      const firstReads = needsReads ? this.#listFinalReadsOfKey(invoke) : [];
      const symptom = describeErrorKind(completion);
      return { ...base, invoke, symptom, successfulInvoke: served, firstReads };
    }
    // An operation that the workload lists, but that `#repeatable` lacks, was inherited from another generator.
    const isInherited = this.#run.request.workload.repeatable?.includes(activity.f) === true;
    return served !== undefined && isInherited ? { ...base, invoke: served, isTentative: true } : undefined;
  }

  #findFinalRead({ f, isRead }: Activity, key: Operation['key']): Operation | undefined {
    if (!isRead) return undefined;
    const finalReads = this.#final.served.activities.find((other) => other.isRead && other.f === f);
    return finalReads?.keys.get(toKeyId(key))?.served;
  }

  #listFinalReadsOfKey({ key }: Operation): Operation[] {
    const reads = this.#final.served.activities.filter(({ isRead }) => isRead);
    return reads.flatMap(({ keys }) => keys.get(toKeyId(key))?.served ?? []);
  }

  /** Whether these failures of the clients' own attempts look like lasting damage. */
  #suggestsDamage(activity: Activity, failing: Streak, served: Operation | undefined): boolean {
    const { invoke, completion } = failing.latest;
    // A key that was never written may rightly be missing.
    if (activity.isRead && !this.#final.written.has(toKeyId(invoke.key))) return false;
    const isErrorAfterSuccess = !isRefused(completion) && served !== undefined;
    const failuresMin = SYMPTOM_FAILURES_MIN[isErrorAfterSuccess ? 'errorAfterSuccess' : 'otherwise'];
    // A refusal that is normal for this system, such as "sold out", is no sign of damage.
    return failing.faultFreeCount >= failuresMin && !this.#run.service.isNormalRefusal(completion);
  }
}

function listKeyScopes(activity: Activity, node: NodeId | undefined): Scope[] {
  const findTally = (key: KeyTally): Tally | undefined => (node ? key.nodes.get(node) : key);
  return [...activity.keys.values()].map((key) => ({ activity, node, key, tally: findTally(key) }));
}

/** Widens the demands to all keys, and keeps their operations and nodes. */
function listScopesOnAllKeys(demands: readonly Demand[]): Scope[] {
  const byScope = Map.groupBy(demands, ({ activity, node }) => `${activity.f} ${activity.isRead} ${node}`);
  return [...byScope.values()].flatMap(([{ activity, node }]) => listKeyScopes(activity, node));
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
