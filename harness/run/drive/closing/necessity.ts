/**
 * The part of the audit (audit.ts) that makes the cluster depend on one follower. A healthy follower may
 * refuse every request, so a damaged follower goes unnoticed until the cluster needs it. The idea is that of the
 * liveness mode of TigerBeetle's simulator.
 *
 * The *necessary node* is the follower that faults have hit longest. The audit removes the leader, with as many other
 * nodes as the system can lose. The necessary node must then vote, and the remaining nodes must serve the old keys.
 *
 * If another node wins the election, a second removal takes that winner away, and the first minority returns. The
 * returning nodes have missed a term, so the necessary node wins, and the final reads show its data. Many correct
 * systems cannot fail over twice in a row, so the second removal gets little time, and never fails a run by a timeout.
 *
 * The history gets no entries for these faults, because checkers expect the final reads after the nemesis's last entry.
 */
import { sum } from '../../../base/collections.ts';
import type { Random } from '../../../base/random.ts';
import { NANOS_PER_MS, formatDuration } from '../../../base/time.ts';
import { formatList } from '../../../base/words.ts';
import type { FaultFamily } from '../../../cluster/fault.ts';
import { findProgress } from '../../../history/progress.ts';
import { stallThresholdMs } from '../../../history/service/stalls.ts';
import type { NodeId } from '../../../node/program.ts';
import {
  countMinority,
  listRemovalFamilies,
  pickRemovalFamily,
  planRemoval,
  sparesSameNodes,
} from './removal.ts';
import { findVictims } from '../faults.ts';
import type { LiveRun } from '../live-run.ts';
import type { Demand } from './demands.ts';
import { heal, whileRemoved } from './heal.ts';
import type { Retries, RetryOptions, Unmet } from './retries.ts';

/** The second failover may take this many times as long as the first. */
const SECOND_FAILOVER_FACTOR = 2;

export interface NecessityOptions {
  readonly run: LiveRun;
  readonly nodes: readonly NodeId[];
  readonly reads: readonly Demand[];
  readonly writes: readonly Demand[];
  readonly retries: Retries;
  /** The recovery limit: how long a required operation may keep failing. */
  readonly limitMs: number;
  readonly random: Random;
}

export type RemovalOutcome =
  /** The other nodes have served without each of these minorities. */
  | { readonly kind: 'served'; readonly minorities: readonly (readonly NodeId[])[] }
  /** Required demands kept failing while the nodes in `away` were removed. */
  | { readonly kind: 'outage'; readonly away: readonly NodeId[]; readonly unmet: Unmet }
  /** No removal took effect, or only demands failed that the system does not have to meet. */
  | { readonly kind: 'inconclusive' };

const INCONCLUSIVE: RemovalOutcome = { kind: 'inconclusive' };

interface RemovalPlan extends NecessityOptions {
  readonly family: FaultFamily;
  /** The nodes of the first removal, with the leader first. */
  readonly minority: readonly NodeId[];
  /** The nodes that a second removal may take: all others but the necessary node. */
  readonly spared: readonly NodeId[];
  readonly hasLeader: boolean;
  /** Whether the demand must succeed, because the target claims progress for its operation. */
  readonly isOwed: (demand: Demand) => boolean;
  /** Whether the nodes must serve at least one key, because they have replaced a lost leader earlier in this run. */
  readonly mustFailOver: boolean;
}

/** Performs the removals, and restores the cluster. Does nothing if a removal is impossible or would show nothing. */
export async function makeNodeNecessary(options: NecessityOptions): Promise<RemovalOutcome> {
  const { run, nodes, random, limitMs } = options;
  const leaderships = run.listLeaders();
  const hasLeader = leaderships !== undefined;
  // Without a leader, each key may have only a few replicas, and removing two nodes could remove their majority.
  const sizeMax = hasLeader ? nodes.length - 1 : 1;
  const minoritySize = Math.min(countMinority(run.request.target, nodes.length), sizeMax);
  const family = chooseRemovalFamily(run, random);
  // Faults that always hit the same nodes may have damaged those for good, so the cluster cannot lose any other node.
  const hasDamagedMinority = run.request.schedule.some(sparesSameNodes);
  if (minoritySize < 1 || family === undefined || hasDamagedMinority) return INCONCLUSIVE;

  const claimed = findProgress(run.recorder.operations)?.calls.map(({ invoke }) => invoke.f) ?? [];
  const isOwed = ({ invoke }: Demand): boolean => claimed.includes(invoke.f);
  // Without a leader, a removal can only test the operations for which the target claims progress.
  const reads = options.reads.filter((demand) => hasLeader || isOwed(demand));
  const writes = options.writes.filter((demand) => hasLeader || isOwed(demand));
  if (reads.length === 0 && writes.length === 0) return INCONCLUSIVE;

  const leader = hasLeader ? (await run.leaders.find())?.node : undefined;
  const followers = random.shuffle(nodes.filter((node) => node !== leader));
  // The follower that faults have taken away for longest is most likely to be damaged, or to need a snapshot.
  const necessaryNode = followers
    .toSorted((a, b) => measureAbsenceNs(run, b) - measureAbsenceNs(run, a))
    .at(0);
  if (necessaryNode === undefined || measureAbsenceNs(run, necessaryNode) === 0) return INCONCLUSIVE;
  const otherFollowers = followers.filter((node) => node !== necessaryNode);
  const removalOrder = [...nodes.filter((node) => node === leader), ...otherFollowers];
  const minority = removalOrder.slice(0, minoritySize);
  const spared = removalOrder.slice(minoritySize);
  const hasFailedOverBefore = hasLeader && leaderships.length > 1;
  const mustFailOver = minoritySize === 1 && leader !== undefined && hasFailedOverBefore;

  const plan = { ...options, family, minority, spared, hasLeader, reads, writes, isOwed, mustFailOver };
  const outcome = await removeMinorities(plan);
  if (outcome.kind !== 'outage') return outcome;
  // The removal may have come before the system had copied its data again, or had promoted a standby.
  if (!run.isHealthy) return INCONCLUSIVE;
  run.request.observer.phase(`giving the whole cluster ${formatDuration(limitMs)} to restore its redundancy`);
  await run.time.sleep(limitMs, run.clientsStopped);
  return removeMinorities(plan);
}

/**
 * The fault type must be one that the run has used, so that the cluster is prepared for it, or a pause, which needs no
 * preparation. A kill is the last choice, because the restart could repair the damage that the audit looks for.
 */
function chooseRemovalFamily({ request }: LiveRun, random: Random): FaultFamily | undefined {
  const usedFamilies = request.nemesis.map(({ family }) => family);
  const mayPause = request.plan.audit?.mayPause === true;
  const pauses = mayPause ? (request.families ?? []).filter(({ name }) => name === 'pause') : [];
  const candidates = listRemovalFamilies([...usedFamilies, ...pauses], request.target);
  const withoutKill = candidates.filter(({ name }) => name !== 'kill');
  return pickRemovalFamily(withoutKill, random) ?? candidates.at(0);
}

function measureAbsenceNs({ nemesis }: LiveRun, node: NodeId): number {
  const hits = nemesis.records.filter((record) => record.confirmed && findVictims(record, []).includes(node));
  return sum(hits.map(({ start, end = start }) => end - start));
}

async function removeMinorities(plan: RemovalPlan): Promise<RemovalOutcome> {
  const begunNs = plan.run.time.now();
  const outcome = await testWithout(plan, plan.minority, (id) => testFirstRemoval(plan, id, begunNs));
  await heal(plan.run);
  return outcome;
}

async function testWithout(
  { run, family }: RemovalPlan,
  away: readonly NodeId[],
  test: (removalId: number) => Promise<RemovalOutcome>,
): Promise<RemovalOutcome> {
  run.request.observer.phase(`checking that old keys are served without ${formatList(away)}`, 'routine');
  const remaining = run.ledger.members().filter((node) => !away.includes(node));
  const removal = planRemoval(family.name, away, remaining);
  const outcome = await whileRemoved(run, removal, async ({ id, isConfirmed }) =>
    isConfirmed ? test(id) : undefined,
  );
  return outcome ?? INCONCLUSIVE;
}

/** Tests the reads. Then it tests the writes or, if a spared node has won the election, removes that node next. */
async function testFirstRemoval(plan: RemovalPlan, id: number, begunNs: number): Promise<RemovalOutcome> {
  const { run, family, minority, spared, hasLeader, reads, writes, retries } = plan;
  const first = await checkService(plan, reads, minority);
  if (first.kind !== 'served') return first;
  // The second removal's reads join the history, and would return the values of writes that the history lacks.
  const mayRemoveSuccessor = hasLeader && reads.length > 0 && retries.firstUnrecordedNs === undefined;
  const successor = mayRemoveSuccessor ? (await run.leaders.find())?.node : undefined;
  if (successor === undefined || !spared.includes(successor)) return checkService(plan, writes, minority);

  const minWaitMs = (SECOND_FAILOVER_FACTOR * (run.time.now() - begunNs)) / NANOS_PER_MS;
  const nextMinority = [successor, ...spared.filter((node) => node !== successor)].slice(0, minority.length);
  // Two removals overlap, except for kills: some systems lose their data if a majority is dead at once.
  if (family.name === 'kill') await run.faults.heal(id);
  const second = await testWithout(plan, nextMinority, async () => {
    await run.faults.heal(id);
    return checkBriefly(plan, reads, nextMinority, minWaitMs);
  });
  return { kind: 'served', minorities: second.kind === 'served' ? [minority, nextMinority] : [minority] };
}

/**
 * Retries the demands that the system owes until the recovery limit, and the optional demands only briefly. A system
 * that owes no demand but must fail over has to meet any one of the optional demands.
 */
async function checkService(
  plan: RemovalPlan,
  demands: readonly Demand[],
  away: readonly NodeId[],
): Promise<RemovalOutcome> {
  const owed = demands.filter(plan.isOwed);
  const optional = demands.filter((demand) => !plan.isOwed(demand));
  const needsOnlyOne = owed.length === 0 && plan.mustFailOver;
  const required = needsOnlyOne ? optional : owed;
  const unmet = await retry(plan, required, away, { limitMs: plan.limitMs, needsOnlyOne });
  return unmet.size > 0 ? { kind: 'outage', away, unmet } : checkBriefly(plan, optional, away);
}

/** The demands get the time that counts as a stall, or `minWaitMs` if that is longer. */
async function checkBriefly(
  plan: RemovalPlan,
  demands: readonly Demand[],
  away: readonly NodeId[],
  minWaitMs = 0,
): Promise<RemovalOutcome> {
  const { run } = plan;
  // With no interval, the threshold of a stall is just over the timeout of one operation.
  const stallMs = stallThresholdMs({ ...run.request.plan, intervalMs: 0 });
  const limitMs = Math.min(plan.limitMs, Math.max(stallMs, minWaitMs));
  // The failover may take `limitMs`, and the operations get as long again. In the simulator, waiting is free.
  const deadlineNs = run.isSimulated ? Infinity : run.time.now() + 2 * limitMs * NANOS_PER_MS;
  const unmet = await retry(plan, demands, away, { limitMs, deadlineNs });
  return unmet.size === 0 && !run.clientsStopped.aborted
    ? { kind: 'served', minorities: [away] }
    : INCONCLUSIVE;
}

function retry(
  { nodes, hasLeader, retries }: RemovalPlan,
  demands: readonly Demand[],
  away: readonly NodeId[],
  limits: Pick<RetryOptions, 'limitMs' | 'needsOnlyOne' | 'deadlineNs'>,
): Promise<Unmet> {
  // Without a leader, the remaining nodes may rightly return old data, so the checkers must not see their reads. Nor
  // may they see a read that follows an unrecorded write.
  const isRecorded =
    hasLeader && retries.firstUnrecordedNs === undefined && demands.every(({ isFinalRead }) => isFinalRead);
  const remaining = nodes.filter((node) => !away.includes(node));
  return retries.retry(demands, { ...limits, nodes: remaining, isRecorded });
}
