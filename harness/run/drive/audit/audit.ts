/**
 * The recovery audit is the last phase of a run (drive.ts). It checks that everything that worked before the faults
 * works again, for each operation, node and key. One success of each operation would not show that, because the healthy
 * nodes and keys hide a stuck replica or shard. An operation that keeps failing until the recovery limit is an
 * *outage*. The audit has four parts:
 *
 * 1. It retries the workload's final operations on each written key that they have not read (read-back.ts).
 * 2. It repeats the final reads at the nodes that served such reads before (phases/audit/demands.ts).
 * 3. In some runs, it removes a minority of the nodes, so that the cluster depends on a follower (necessity.ts).
 * 4. It repeats writes and all other operations, without recording them in the history (retries.ts).
 *
 * The first part that finds an outage ends the audit. The result becomes an entry of the history, from which the
 * checker `recovery` gives its verdict.
 */
import { type Json, defined } from '../../../base/json.ts';
import { createRandom } from '../../../base/random.ts';
import { AUDIT, type AuditResult, type NodeService, type Outage } from '../../../history/recovery.ts';
import type { NodeId } from '../../../node/program.ts';
import type { AuditPlan } from '../../../store/results.ts';
import { Demands } from '../../phases/audit/demands.ts';
import { plansRemoval } from '../../phases/audit/plan.ts';
import type { ServiceRecord } from '../../phases/audit/service-record.ts';
import { toKeyId } from '../../phases/key-id.ts';
import type { LiveRun } from '../live-run.ts';
import { makeNodeNecessary } from './necessity.ts';
import { describeOutage } from './outages.ts';
import { ReadBack } from './read-back.ts';
import { Retries } from './retries.ts';

/** The audit's entry lists at most this many outages, and as many unread keys, so that the entry stays small. */
const LISTED_MAX = 50;

export async function runAudit(run: LiveRun): Promise<void> {
  const { audit: plan } = run.request.plan;
  // If the system has not recovered, the run has failed already, and the audit would only wait a second time.
  const hasRecovered = run.isHealthy && run.problems.length === 0 && !run.recovery.hasGivenUp;
  if (plan !== undefined && run.serviceRecord !== undefined && hasRecovered)
    await new Audit(run, plan, run.serviceRecord).perform();
}

class Audit {
  readonly #run: LiveRun;
  readonly #plan: AuditPlan;
  readonly #record: ServiceRecord;
  readonly #retries: Retries;
  readonly #readBack: ReadBack;
  /** The members that serve clients. */
  readonly #nodes: readonly NodeId[];
  /** Each minority that the audit has removed, and without which the other nodes have served. */
  #servedWithout: AuditResult['servedWithout'] = [];

  constructor(run: LiveRun, plan: AuditPlan, record: ServiceRecord) {
    this.#run = run;
    this.#plan = plan;
    this.#record = record;
    this.#retries = new Retries(run, record);
    this.#nodes = run.cluster.system?.entries ?? run.ledger.members();
    this.#readBack = new ReadBack(run, record, this.#nodes);
  }

  async perform(): Promise<void> {
    const run = this.#run;
    const { limitMs } = this.#plan;
    // A run without faults has nothing to recover from, so it only retries the unread keys.
    const repeatsOperations = limitMs > 0 && run.nemesis.records.length > 0;
    if (!repeatsOperations && this.#readBack.listUnread().length === 0) return;
    run.request.observer.phase('checking that every node and every key serves again', 'routine');
    const beganNs = run.time.now();
    const faultsBefore = run.nemesis.records.length;
    let outages = await this.#readBack.retry(limitMs);
    if (outages.length === 0 && repeatsOperations) outages = await this.#repeatOperations();
    const hadRemoval = run.nemesis.records.length > faultsBefore;
    run.recordMarker(AUDIT, this.#describeResult(outages, { beganNs, hadRemoval }));
  }

  #describeResult(
    outages: readonly Outage[],
    { beganNs, hadRemoval }: Pick<AuditResult, 'beganNs' | 'hadRemoval'>,
  ): AuditResult {
    // An audit that was stopped has not waited for the recovery limit, so its failures prove nothing.
    const wasStopped = this.#run.clientsStopped.aborted;
    // Unread keys are listed only if no outage or early stop explains them.
    const unread = wasStopped || outages.length > 0 ? [] : this.#readBack.listUnread();
    const { attempts, firstUnrecordedNs } = this.#retries;
    const listed = wasStopped ? [] : outages.slice(0, LISTED_MAX);
    const otherKeyCount = this.#countOtherOpenKeys(listed);
    return {
      beganNs,
      ...(wasStopped && { wasStopped }),
      limitMs: this.#plan.limitMs,
      outages: listed,
      ...(otherKeyCount > 0 && { otherKeyCount }),
      unread: unread.slice(0, LISTED_MAX).map(({ key }): Json => key ?? null),
      attempts,
      keyCount: new Set(this.#record.nodes.values().flatMap(({ readBack }) => readBack)).size,
      nodes: this.#describeNodes(),
      hadRemoval,
      servedWithout: this.#servedWithout,
      ...defined({ repeatedNs: firstUnrecordedNs }),
    };
  }

  /** A round of retries ends after a few failures, so the outages may be only some of the keys that are stuck. */
  #countOtherOpenKeys(outages: readonly Outage[]): number {
    if (outages.length === 0) return 0;
    const open = [
      ...this.#readBack.listUnread(),
      ...this.#retries.abandoned.map(({ demand }) => demand.invoke),
    ];
    const toKeyIds = (all: readonly { readonly key?: Json | undefined }[]): Set<string> =>
      new Set(all.map(({ key }) => toKeyId(key)));
    return toKeyIds(open).difference(toKeyIds(outages)).size;
  }

  /** Parts 2 to 4 of the audit. Returns the outages of the first part that finds any. */
  async #repeatOperations(): Promise<Outage[]> {
    const run = this.#run;
    const { target, plan } = run.request;
    const { limitMs, sample } = this.#plan;
    const nodes = this.#nodes;
    const retries = this.#retries;
    const random = createRandom(plan.seed).fork('audit');
    const isApplication = run.instances !== undefined;
    const hasFixedRoles = target.hasNoElections === true || isApplication;
    const demands = new Demands({ record: this.#record, nodes, hasFixedRoles, sample, random });
    const unproven = demands.listUnproven(this.#findLastHealingNs());

    const reads = unproven.filter(({ isFinalRead }) => isFinalRead);
    const failedReads = await retries.retry(reads, { nodes, limitMs, isRecorded: true });
    if (failedReads.length > 0) return failedReads.map(describeOutage);

    if (this.#shouldRemoveMinority()) {
      const removal = await makeNodeNecessary({ run, nodes, demands, retries, limitMs, random });
      if (removal.kind === 'outage')
        return removal.unmet.map((unmet) => ({ ...describeOutage(unmet), away: removal.away }));
      if (removal.kind === 'served') this.#servedWithout = removal.minorities;
      // If the removed nodes have not come back, the healing has reported that already.
      if (!run.isHealthy) return [];
    }

    // A repeated write could start a background job. The history would show that job, but not the write.
    if (run.request.workload.background !== undefined) return [];
    const otherDemands = unproven.filter(({ isFinalRead }) => !isFinalRead);
    return (await retries.retry(otherDemands, { nodes, limitMs, isRecorded: false })).map(describeOutage);
  }

  /** When the last fault ended. A fault without an end counts with its start. */
  #findLastHealingNs(): number {
    return this.#run.nemesis.records.reduce((latest, { start, end = start }) => Math.max(latest, end), 0);
  }

  #shouldRemoveMinority(): boolean {
    const { request, auditRemoval, hasOriginalMembers } = this.#run;
    const isAllowed = this.#plan.removalShare > 0 && hasOriginalMembers;
    const isWanted =
      auditRemoval === 'chosen-by-seed' ? plansRemoval(request.plan) : auditRemoval === 'needed';
    // A removal takes one or two failovers, which a search cannot afford if even the main phase ran out of time.
    const hasTime = request.mainPhaseTimeUp?.aborted !== true;
    return isAllowed && isWanted && hasTime;
  }

  /** Summarises what each node has done for the clients, before and after the faults. */
  #describeNodes(): NodeService[] {
    const { cluster, failovers } = this.#run;
    const leaderships = failovers.listLeaders();
    const lastLeader = failovers.leaders.listLeading().at(0) ?? leaderships?.at(-1)?.node;
    const isExternal = cluster.system !== undefined;
    // A node program may give some nodes a role without clients, so only the nodes that clients have used are listed.
    const nodes = this.#nodes.filter((node) => isExternal || this.#record.nodes.has(node));
    return nodes.map((node) => {
      const { before = 0, after = 0, readBack } = this.#record.nodes.get(node) ?? {};
      const led = leaderships?.some((leadership) => leadership.node === node);
      const isFollower = leaderships !== undefined && node !== lastLeader;
      return { node, before, after, ...defined({ led }), isFollower, readBack: readBack?.size ?? 0 };
    });
  }
}
