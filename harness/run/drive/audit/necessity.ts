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
import { sum } from '../../../base/collections.ts';
import type { Random } from '../../../base/random.ts';
import { NANOS_PER_MS, formatDuration } from '../../../base/time.ts';
import { formatList } from '../../../base/words.ts';
import type { FaultFamily } from '../../../cluster/fault.ts';
import { PROGRESS_START, PROGRESS_STOP, findProgress } from '../../../history/progress.ts';
import { stallThresholdMs } from '../../../history/stalls.ts';
import type { NodeId } from '../../../node/program.ts';
import { findVictims } from '../failovers.ts';
import type { LiveRun } from '../live-run.ts';
import { heal } from '../phases.ts';
import {
  countMinority,
  pickRemovalFamily,
  sparesSameNodes,
  listRemovalFamilies,
  planRemoval,
} from '../../phases/removal.ts';
import type { Demand, Demands } from '../../phases/audit/demands.ts';
import type { Retries, RetryOptions, UnmetDemand } from './retries.ts';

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

export interface RemovalOutcome {
  /** The minorities without which the other nodes have served. */
  readonly servedWithout: (readonly NodeId[])[];
  /** Present if required demands kept failing while the nodes in `away` were removed. */
  readonly outage?: { readonly away: readonly NodeId[]; readonly unmet: readonly UnmetDemand[] };
}

/** What the remaining nodes must do during the first removal. Anything else is tried briefly, and may fail. */
interface Obligation {
  /** The operations, by their `f`, that must succeed on every key, because the target claims progress for them. */
  readonly functions: readonly string[];
  /** Whether the nodes must serve at least one key, because they have replaced a lost leader earlier in this run. */
  readonly mustFailOver: boolean;
}

/** Performs the removals, and restores the cluster. Does nothing if a removal is impossible or would show nothing. */
export async function makeNodeNecessary(options: NecessityOptions): Promise<RemovalOutcome> {
  const { run, nodes, demands, random } = options;
  const { target, schedule } = run.request;
  const leaderships = run.failovers.listLeaders();
  // Without a leader, each key may have only a few replicas, and removing two nodes could remove their majority.
  const minoritySize = Math.min(countMinority(target, nodes.length), leaderships ? nodes.length - 1 : 1);
  const family = chooseRemovalFamily(run, random);
  if (minoritySize < 1 || family === undefined || schedule.some(sparesSameNodes))
    return { servedWithout: [] };
  const progress = run.progress && findProgress(run.recorder.operations);
  const functions = progress?.calls.map(({ invoke }) => invoke.f) ?? [];
  // Without a leader, a removal can only test the operations for which the target claims progress.
  const isUseful = ({ invoke }: Demand): boolean => leaderships !== undefined || functions.includes(invoke.f);
  const work = {
    reads: demands.listFinalReads().filter(isUseful),
    writes: demands.listWrites().filter(isUseful),
  };
  if (work.reads.length + work.writes.length === 0) return { servedWithout: [] };
  const leader = leaderships && (await run.failovers.leaders.find())?.node;
  const followers = random.shuffle(nodes.filter((node) => node !== leader));
  const necessaryNode = followers
    .toSorted((a, b) => measureAbsenceNs(run, b) - measureAbsenceNs(run, a))
    .at(0);
  if (necessaryNode === undefined || measureAbsenceNs(run, necessaryNode) === 0) return { servedWithout: [] };
  const removalOrder = [
    ...nodes.filter((node) => node === leader),
    ...followers.filter((node) => node !== necessaryNode),
  ];
  const hasFailedOverBefore = (leaderships?.length ?? 0) > 1;
  const removesOnlyLeader = minoritySize === 1 && leader !== undefined;
  const mustFailOver = removesOnlyLeader && hasFailedOverBefore;
  const removals = new Removals(options, family, { functions, mustFailOver });
  try {
    return await removals.perform(removalOrder, minoritySize, work);
  } finally {
    await removals.restore();
  }
}

/** The total time for which faults took the node away. After a long absence, a node is likely to need a snapshot. */
function measureAbsenceNs({ nemesis }: LiveRun, node: NodeId): number {
  const hits = nemesis.records.filter((record) => record.confirmed && findVictims(record, []).includes(node));
  return sum(hits.map(({ start, end = start }) => end - start));
}

/**
 * Chooses the fault type that removes the nodes. It must be a type that the run has used, so that the cluster is
 * prepared for it, or a pause, which needs no preparation. A kill is the last choice, because the restart could repair
 * the damage that the rest of the audit looks for.
 */
function chooseRemovalFamily({ request }: LiveRun, random: Random): FaultFamily | undefined {
  const usedFamilies = request.nemesis.map(({ family }) => family);
  const pauses =
    request.families?.filter(({ name }) => name === 'pause' && request.plan.audit?.mayPause) ?? [];
  const candidates = listRemovalFamilies([...usedFamilies, ...pauses], request.target);
  const withoutKill = candidates.filter(({ name }) => name !== 'kill');
  return pickRemovalFamily(withoutKill, random) ?? candidates.at(0);
}

/** Removes one minority after another, and sends demands to the remaining nodes. */
class Removals {
  readonly #options: NecessityOptions;
  readonly #family: FaultFamily;
  readonly #obligation: Obligation;
  readonly #hasLeader: boolean;
  /** The nemesis's id for the active removal. Undefined while no nodes are removed. */
  #activeFaultId: number | undefined;

  constructor(options: NecessityOptions, family: FaultFamily, obligation: Obligation) {
    this.#options = options;
    this.#family = family;
    this.#obligation = obligation;
    this.#hasLeader = options.run.failovers.listLeaders() !== undefined;
  }

  /** @param removalOrder all nodes but the necessary node, with the leader first */
  async perform(
    removalOrder: readonly NodeId[],
    minoritySize: number,
    { reads, writes }: Record<'reads' | 'writes', readonly Demand[]>,
  ): Promise<RemovalOutcome> {
    const { run } = this.#options;
    const away = removalOrder.slice(0, minoritySize);
    const begunNs = run.time.now();
    if (!(await this.#remove(away))) return { servedWithout: [] };
    const outcome = await this.#checkService(reads, away);
    if (outcome.servedWithout.length === 0) return outcome;
    const staying = removalOrder.slice(minoritySize);
    const successor =
      this.#hasLeader && reads.length > 0 ? (await run.failovers.leaders.find())?.node : undefined;
    // Writes are repeated only if no second removal follows. The second removal's reads join the history, and would
    // return the values of writes that the history does not have.
    if (successor === undefined || !staying.includes(successor)) return this.#checkService(writes, away);
    const nextAway = [successor, ...staying.filter((node) => node !== successor)].slice(0, minoritySize);
    const failoverMs = (run.time.now() - begunNs) / NANOS_PER_MS;
    // The second failover may take twice as long as the first.
    const isServed =
      (await this.#remove(nextAway)) && (await this.#isServedSoon(reads, nextAway, 2 * failoverMs));
    return { servedWithout: isServed ? [away, nextAway] : [away] };
  }

  /** Retries the required demands until the recovery limit, and the optional demands only briefly. */
  async #checkService(demands: readonly Demand[], away: readonly NodeId[]): Promise<RemovalOutcome> {
    const { limitMs } = this.#options;
    const { functions, mustFailOver } = this.#obligation;
    const owed = demands.filter(({ invoke }) => functions.includes(invoke.f));
    const optional = demands.filter(({ invoke }) => !functions.includes(invoke.f));
    const needsOnlyOne = owed.length === 0 && mustFailOver;
    const limits = { limitMs, needsOnlyOne };
    const required = needsOnlyOne ? optional : owed;
    if ((await this.#retry(required, away, limits)).length > 0) {
      // The removal may have come before the system had copied its data again, or had promoted a standby.
      if (!(await this.#removeLater(away))) return { servedWithout: [] };
      const unmet = await this.#retry(required, away, limits);
      if (unmet.length > 0) return { servedWithout: [], outage: { away, unmet } };
    }
    return { servedWithout: (await this.#isServedSoon(optional, away)) ? [away] : [] };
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
    const isRecorded = this.#hasLeader && demands.every(({ isFinalRead }) => isFinalRead);
    return this.#options.retries.retry(demands, { ...limits, nodes, isRecorded });
  }

  /** Restores the cluster, waits for the recovery limit, and removes the nodes again. Returns whether that worked. */
  async #removeLater(away: readonly NodeId[]): Promise<boolean> {
    const { run, limitMs } = this.#options;
    await this.restore();
    if (!run.isHealthy) return false;
    run.request.observer.phase(
      `giving the whole cluster ${formatDuration(limitMs)} to restore its redundancy`,
    );
    await run.time.sleep(limitMs, run.clientsStopped);
    return this.#remove(away);
  }

  /** Removes these nodes, and brings the previous minority back. Returns whether a probe has confirmed the removal. */
  async #remove(away: readonly NodeId[]): Promise<boolean> {
    const { run } = this.#options;
    if (run.clientsStopped.aborted) return false;
    const alone = run.ledger.members().filter((node) => !away.includes(node));
    run.request.observer.phase(`checking that old keys are served without ${formatList(away)}`, 'routine');
    // Two removals overlap, except for kills: some systems lose their data if a majority is dead at once.
    if (this.#family.name === 'kill') await this.#healRemoval();
    const id = run.nemesis.add(planRemoval(this.#family.name, away, alone));
    await run.nemesis.perform(PROGRESS_START, id);
    await this.#healRemoval();
    this.#activeFaultId = id;
    return run.nemesis.isConfirmed(id);
  }

  /** Brings the removed nodes back, and checks that the cluster is healthy. */
  async restore(): Promise<void> {
    const { run } = this.#options;
    if (this.#activeFaultId === undefined) return;
    await this.#healRemoval();
    await heal(run);
  }

  async #healRemoval(): Promise<void> {
    if (this.#activeFaultId !== undefined)
      await this.#options.run.nemesis.perform(PROGRESS_STOP, this.#activeFaultId);
    this.#activeFaultId = undefined;
  }
}
