/**
 * The part of the recovery audit (audit.ts) that makes the cluster depend on one follower. A healthy follower may
 * refuse every request, so a damaged follower goes unnoticed until the cluster needs it. The idea is that of the
 * liveness mode of TigerBeetle's simulator.
 *
 * The *necessary node* is the follower that faults have hit longest. The audit removes the leader, with as many other
 * nodes as the system can lose. The necessary node must then vote, and the remaining nodes must serve the old keys. A
 * *demand* is one of the run's own operations that the audit repeats to test that (phases/audit/demands.ts).
 *
 * If another node wins the election, a second removal takes that winner away, and the first minority returns. The
 * returning nodes have missed a term, so the necessary node wins, and the final reads show its data. Many correct
 * systems cannot fail over twice in a row, so the second removal gets little time, and never fails a run by a timeout.
 */
import type { Random } from '../../../base/random.ts';
import { NANOS_PER_MS } from '../../../base/time.ts';
import { findProgress } from '../../../history/progress.ts';
import { stallThresholdMs } from '../../../history/stalls.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Demand, Demands } from '../../phases/audit/demands.ts';
import { sparesSameNodes } from '../../phases/removal.ts';
import type { LiveRun } from '../live-run.ts';
import type { UnmetDemand } from './open-demands.ts';
import { chooseMinoritySize, chooseRemovalFamily, chooseRemovalOrder } from './removal-choices.ts';
import { Remover } from './remover.ts';
import type { Retries, RetryOptions } from './retries.ts';

/** The second failover may take this many times as long as the first. */
const SECOND_FAILOVER_FACTOR = 2;

export interface NecessityOptions {
  readonly run: LiveRun;
  /** The members that serve clients. */
  readonly nodes: readonly NodeId[];
  /** Lists the operations that can be repeated. */
  readonly demands: Demands;
  readonly retries: Retries;
  /** The recovery limit: how long a required operation may keep failing. */
  readonly limitMs: number;
  readonly random: Random;
}

export type RemovalOutcome =
  /** The other nodes have served without each of these minorities. */
  | { readonly kind: 'served'; readonly minorities: readonly (readonly NodeId[])[] }
  /** Required demands kept failing while the nodes in `away` were removed. */
  | { readonly kind: 'outage'; readonly away: readonly NodeId[]; readonly unmet: readonly UnmetDemand[] }
  /** No removal took effect, or only demands failed that the system does not have to meet. */
  | { readonly kind: 'inconclusive' };

const INCONCLUSIVE: RemovalOutcome = { kind: 'inconclusive' };

interface RemovalPlan {
  /** All nodes but the necessary node, with the leader first. */
  readonly removalOrder: readonly NodeId[];
  readonly minoritySize: number;
  readonly hasLeader: boolean;
  readonly reads: readonly Demand[];
  readonly writes: readonly Demand[];
  /** The operations, by their `f`, that must succeed on every key, because the target claims progress for them. */
  readonly claimedFunctions: readonly string[];
  /** Whether the nodes must serve at least one key, because they have replaced a lost leader earlier in this run. */
  readonly mustFailOver: boolean;
}

/** Performs the removals, and restores the cluster. Does nothing if a removal is impossible or would show nothing. */
export async function makeNodeNecessary(options: NecessityOptions): Promise<RemovalOutcome> {
  const { run, nodes, demands, random } = options;
  const minoritySize = chooseMinoritySize(run, nodes);
  const family = chooseRemovalFamily(run, random);
  // Such faults may have done lasting damage to their minority, so the cluster cannot lose any other node.
  const hasDamagedMinority = run.request.schedule.some(sparesSameNodes);
  if (minoritySize < 1 || family === undefined || hasDamagedMinority) return INCONCLUSIVE;

  const leaderships = run.failovers.listLeaders();
  const hasLeader = leaderships !== undefined;
  const claimedFunctions = listClaimedFunctions(run);
  // Without a leader, a removal can only test the operations for which the target claims progress.
  const isUseful = ({ invoke }: Demand): boolean => hasLeader || claimedFunctions.includes(invoke.f);
  const reads = demands.listFinalReads().filter(isUseful);
  const writes = demands.listWrites().filter(isUseful);
  if (reads.length === 0 && writes.length === 0) return INCONCLUSIVE;

  const leader = hasLeader ? (await run.failovers.leaders.find())?.node : undefined;
  const removalOrder = chooseRemovalOrder(run, nodes, leader, random);
  if (removalOrder === undefined) return INCONCLUSIVE;
  const hasFailedOverBefore = hasLeader && leaderships.length > 1;
  const removesOnlyLeader = minoritySize === 1 && leader !== undefined;
  const mustFailOver = removesOnlyLeader && hasFailedOverBefore;

  const plan = { removalOrder, minoritySize, hasLeader, reads, writes, claimedFunctions, mustFailOver };
  const remover = new Remover(run, family);
  try {
    return await new Removals(options, plan, remover).perform();
  } finally {
    await remover.restore();
  }
}

/** The operations, by their `f`, with which this run's progress phase has tested the target's claim of progress. */
function listClaimedFunctions(run: LiveRun): string[] {
  const progress = run.progress && findProgress(run.recorder.operations);
  return progress?.calls.map(({ invoke }) => invoke.f) ?? [];
}

/** Removes one minority after another, and sends demands to the remaining nodes. */
class Removals {
  readonly #options: NecessityOptions;
  readonly #plan: RemovalPlan;
  readonly #remover: Remover;

  constructor(options: NecessityOptions, plan: RemovalPlan, remover: Remover) {
    this.#options = options;
    this.#plan = plan;
    this.#remover = remover;
  }

  async perform(): Promise<RemovalOutcome> {
    const { run } = this.#options;
    const { removalOrder, minoritySize, hasLeader, reads, writes } = this.#plan;
    const away = removalOrder.slice(0, minoritySize);
    const begunNs = run.time.now();
    if (!(await this.#remover.remove(away))) return INCONCLUSIVE;
    const outcome = await this.#checkService(reads, away);
    if (outcome.kind !== 'served') return outcome;

    const mayRemoveSuccessor = hasLeader && reads.length > 0;
    const successor = mayRemoveSuccessor ? (await run.failovers.leaders.find())?.node : undefined;
    const nextAway = this.#chooseSecondMinority(successor);
    // Writes are repeated only if no second removal follows. The second removal's reads join the history, and would
    // return the values of writes that the history does not have.
    if (nextAway === undefined) return this.#checkService(writes, away);

    const firstFailoverMs = (run.time.now() - begunNs) / NANOS_PER_MS;
    const isServed =
      (await this.#remover.remove(nextAway)) &&
      (await this.#isServedSoon(reads, nextAway, SECOND_FAILOVER_FACTOR * firstFailoverMs));
    return { kind: 'served', minorities: isServed ? [away, nextAway] : [away] };
  }

  /** The new leader, and further nodes that have stayed so far. Undefined if the necessary node leads, or none does. */
  #chooseSecondMinority(successor: NodeId | undefined): NodeId[] | undefined {
    const { removalOrder, minoritySize } = this.#plan;
    const staying = removalOrder.slice(minoritySize);
    if (successor === undefined || !staying.includes(successor)) return undefined;
    return [successor, ...staying.filter((node) => node !== successor)].slice(0, minoritySize);
  }

  /**
   * Retries the demands that the system owes until the recovery limit, and the optional demands only briefly. A system
   * that owes no demand but must fail over has to meet any one of the optional demands.
   */
  async #checkService(demands: readonly Demand[], away: readonly NodeId[]): Promise<RemovalOutcome> {
    const { limitMs } = this.#options;
    const { claimedFunctions, mustFailOver } = this.#plan;
    const owed = demands.filter(({ invoke }) => claimedFunctions.includes(invoke.f));
    const optional = demands.filter(({ invoke }) => !claimedFunctions.includes(invoke.f));
    const needsOnlyOne = owed.length === 0 && mustFailOver;
    const limits = { limitMs, needsOnlyOne };
    const required = needsOnlyOne ? optional : owed;
    if ((await this.#retry(required, away, limits)).length > 0) {
      // The removal may have come before the system had copied its data again, or had promoted a standby.
      if (!(await this.#remover.removeAgainAfter(limitMs, away))) return INCONCLUSIVE;
      const unmet = await this.#retry(required, away, limits);
      if (unmet.length > 0) return { kind: 'outage', away, unmet };
    }
    return (await this.#isServedSoon(optional, away)) ? { kind: 'served', minorities: [away] } : INCONCLUSIVE;
  }

  /** Whether all demands succeed within the time that counts as a stall, or within `minWaitMs` if that is longer. */
  async #isServedSoon(demands: readonly Demand[], away: readonly NodeId[], minWaitMs = 0): Promise<boolean> {
    const { run, limitMs } = this.#options;
    // With no interval, the threshold of a stall is just over the timeout of one operation.
    const stallMs = stallThresholdMs({ ...run.request.plan, intervalMs: 0 });
    const briefMs = Math.min(limitMs, Math.max(stallMs, minWaitMs));
    // The failover may take `briefMs`, and the operations get as long again.
    const deadlineNs = run.time.now() + 2 * briefMs * NANOS_PER_MS;
    const unmet = await this.#retry(demands, away, { limitMs: briefMs, deadlineNs });
    return unmet.length === 0 && !run.clientsStopped.aborted;
  }

  #retry(
    demands: readonly Demand[],
    away: readonly NodeId[],
    limits: Pick<RetryOptions, 'limitMs' | 'needsOnlyOne' | 'deadlineNs'>,
  ): Promise<UnmetDemand[]> {
    const nodes = this.#options.nodes.filter((node) => !away.includes(node));
    // Without a leader, the remaining nodes may rightly return old data, so the checkers must not see their reads.
    const isRecorded = this.#plan.hasLeader && demands.every(({ isFinalRead }) => isFinalRead);
    return this.#options.retries.retry(demands, { ...limits, nodes, isRecorded });
  }
}
