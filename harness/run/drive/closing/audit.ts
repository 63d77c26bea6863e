/**
 * The audit checks that everything that worked before the faults works again, for each operation, node and key. One
 * success of each operation would not show that, because the healthy nodes and keys hide a stuck replica or shard.
 * The audit has four parts:
 *
 * 1. It retries the workload's final operations on each written key that they have not read (final.ts).
 * 2. It repeats the final reads at the nodes that served such reads before (demands.ts).
 * 3. In some runs, it removes a minority of the nodes, so that the cluster depends on a follower (necessity.ts).
 * 4. It repeats writes and all other operations, without recording them in the history (retries.ts).
 *
 * The first part that finds an outage counts the keys that are stuck, and ends the audit. The result becomes an entry
 * of the history, from which the checker `recovery` gives its verdict.
 */
import { type Json, defined } from '../../../base/json.ts';
import { createRandom } from '../../../base/random.ts';
import { NANOS_PER_MS } from '../../../base/time.ts';
import { AUDIT, type AuditResult, type NodeService } from '../../../history/recovery.ts';
import { toKeyId } from '../../../history/service/tally.ts';
import type { NodeId } from '../../../node/program.ts';
import type { AuditPlan } from '../../../store/results.ts';
import type { LiveRun } from '../live-run.ts';
import { type Demand, Demands } from './demands.ts';
import type { FinalOperations } from './final.ts';
import { makeNodeNecessary } from './necessity.ts';
import { type Damage, NO_DAMAGE, dateOutages, describeUnmet, describeUnread } from './outages.ts';
import { plansRemoval } from './plan.ts';
import { Retries } from './retries.ts';

/** The audit's entry lists at most this many outages, and as many unread keys, so that the entry stays small. */
const LISTED_MAX = 50;

export class Audit {
  readonly #run: LiveRun;
  readonly #plan: AuditPlan;
  readonly #final: FinalOperations;
  readonly #demands: Demands;
  readonly #retries: Retries;
  readonly #nodes: readonly NodeId[];
  /** Each minority that the audit has removed, and without which the other nodes have served. */
  #servedWithout: AuditResult['servedWithout'] = [];

  /** Call before the final operations. They go to chosen nodes, and would distort the record of which nodes serve. */
  constructor(run: LiveRun, plan: AuditPlan, final: FinalOperations) {
    this.#run = run;
    this.#plan = plan;
    this.#final = final;
    this.#retries = new Retries(run);
    this.#nodes = run.cluster.system?.entries ?? run.ledger.members();
    this.#demands = new Demands(run, final, this.#nodes);
  }

  async perform(): Promise<void> {
    const run = this.#run;
    const { limitMs } = this.#plan;
    // If the system has not recovered, the run has failed already, and the audit would only wait a second time.
    if (!run.isHealthy || run.problems.length > 0 || run.hasGivenUp) return;
    const faultsBefore = run.nemesis.records.length;
    // A run without faults has nothing to recover from, so it only retries the unread keys.
    const repeatsOperations = limitMs > 0 && faultsBefore > 0;
    if (!repeatsOperations && this.#final.listUnread().length === 0) return;
    run.request.observer.phase('checking that every node and every key serves again', 'routine');
    const beganNs = run.time.now();
    await this.#final.readBack(limitMs, this.#nodes);
    // A failure at `beganNs` itself belongs to the final operations, because no simulated time has passed since them.
    const retriedSinceNs = beganNs + 1;
    const unread = this.#final.listUnread();
    let damage = limitMs === 0 ? NO_DAMAGE : describeUnread(run, unread, this.#nodes, retriedSinceNs);
    if (damage.outages.length === 0 && repeatsOperations) damage = await this.#repeatOperations();
    const hadRemoval = run.nemesis.records.length > faultsBefore;
    const result = this.#describeResult(damage);
    run.repeats = run.repeatLog.summarize({ hasOutage: result.outages.length > 0 });
    run.recordMarker(AUDIT, { beganNs, hadRemoval, ...result });
  }

  #describeResult(damage: Damage): Omit<AuditResult, 'beganNs' | 'hadRemoval'> {
    // An audit that was stopped has not waited for the recovery limit, so its failures prove nothing.
    const wasStopped = this.#run.clientsStopped.aborted;
    const { outages, untried } = wasStopped || damage.outages.length === 0 ? NO_DAMAGE : damage;
    const unread = this.#final.listUnread().map(({ key }): Json => key ?? null);
    const stuckKeys = new Set(outages.flatMap(({ key }) => (key === undefined ? [] : toKeyId(key))));
    const untriedKeyCount = new Set(untried.map(toKeyId)).difference(stuckKeys).size;
    const { attempts, firstUnrecordedNs } = this.#retries;
    const readKeys = this.#final.reads.values().map(({ invoke }) => toKeyId(invoke.key));
    return {
      ...(wasStopped && { wasStopped }),
      limitMs: this.#plan.limitMs,
      outages: dateOutages(this.#run, outages).slice(0, LISTED_MAX),
      ...(outages.length > LISTED_MAX && { stuckKeyCount: stuckKeys.size }),
      ...(untriedKeyCount > 0 && stuckKeys.size > 0 && { otherKeyCount: untriedKeyCount }),
      // Unread keys are listed only if no outage or early stop explains them.
      unread: wasStopped || outages.length > 0 ? [] : unread.slice(0, LISTED_MAX),
      attempts,
      keyCount: new Set([...readKeys, ...unread.map(toKeyId)]).size,
      nodes: this.#describeNodes(),
      servedWithout: this.#servedWithout,
      ...defined({ repeatedNs: firstUnrecordedNs }),
    };
  }

  /** Performs parts 2 to 4 of the audit, and stops at the first part that finds an outage. */
  async #repeatOperations(): Promise<Damage> {
    const run = this.#run;
    const { limitMs, sample } = this.#plan;
    const random = createRandom(run.request.plan.seed).fork('audit');
    const unproven = this.#demands.listUnproven(sample, random);
    const finalReads = unproven.filter(({ isFinalRead }) => isFinalRead);
    const damage = await this.#checkDemands(finalReads, { areFinalReads: true });
    if (damage.outages.length > 0) return damage;

    // A removal takes one or two failovers, which a search cannot afford if even the main phase ran out of time.
    const mayRemove =
      this.#plan.removalShare > 0 && run.hasOriginalMembers && !run.request.mainPhaseTimeUp?.aborted;
    if (mayRemove && (run.wantsRemoval ?? plansRemoval(run.request.plan))) {
      const reads = this.#demands.listFinalReads();
      const writes = random.shuffle(this.#demands.listWrites()).slice(0, sample);
      const options = { run, nodes: this.#nodes, reads, writes, retries: this.#retries, limitMs, random };
      const outcome = await makeNodeNecessary(options);
      if (outcome.kind === 'served') this.#servedWithout = outcome.minorities;
      if (outcome.kind === 'outage') {
        const { outages, untried } = describeUnmet(run, outcome.unmet);
        return { outages: outages.map((outage) => ({ ...outage, away: outcome.away })), untried };
      }
    }
    // If removed nodes have not come back, the healing has reported that already. A repeated write could start a
    // background job, and the history would show that job, but not the write.
    if (!run.isHealthy || run.request.workload.background !== undefined) return NO_DAMAGE;
    const otherDemands = unproven.filter(({ isFinalRead }) => !isFinalRead);
    return this.#checkDemands(otherDemands, { areFinalReads: false });
  }

  /** The demands are only a sample. If one stays unmet, its operation is tried on all keys, to count the stuck keys. */
  async #checkDemands(demands: readonly Demand[], group: { areFinalReads: boolean }): Promise<Damage> {
    const run = this.#run;
    const options = { nodes: this.#nodes, isRecorded: group.areFinalReads };
    const unmet = await this.#retries.retry(demands, { ...options, limitMs: this.#plan.limitMs });
    // An unmet demand without a failure was not tried in the last round, and so shows nothing.
    const failed = new Map(unmet.entries().filter(([, failure]) => failure !== undefined));
    if (failed.size === 0) return NO_DAMAGE;
    const onOtherKeys = this.#demands
      .listOnOtherKeys([...failed.keys()])
      .filter(({ isFinalRead = false }) => isFinalRead === group.areFinalReads);
    const deadlineNs = run.time.now() + run.pacing.countingMs * NANOS_PER_MS;
    const oneFullRound = { ...options, limitMs: 0, isExhaustive: true, deadlineNs };
    const unmetOnOtherKeys = await this.#retries.retry(onOtherKeys, oneFullRound);
    const { outages, untried } = describeUnmet(run, new Map([...failed, ...unmetOnOtherKeys]));
    // A key has no demand if the operation has never succeeded on it, but it may be stuck as well.
    return { outages, untried: [...untried, ...this.#demands.listFailingKeys([...failed.keys()])] };
  }

  #describeNodes(): NodeService[] {
    const { cluster, leaders, service } = this.#run;
    const leaderships = this.#run.listLeaders();
    const lastLeader = leaders.listLeading().at(0) ?? leaderships?.at(-1)?.node;
    const finalReads = this.#final.served.activities.flatMap(({ isRead, keys }) => (isRead ? [...keys] : []));
    // A node program may give some nodes a role without clients, so only the nodes that clients have used are listed.
    const nodes = this.#nodes.filter((node) => cluster.system !== undefined || service.nodes.has(node));
    return nodes.map((node) => {
      const { before = 0, after = 0 } = service.nodes.get(node) ?? {};
      const led = leaderships?.some((leadership) => leadership.node === node);
      const isFollower = leaderships !== undefined && node !== lastLeader;
      const servedKeys = finalReads.filter(([, tally]) => tally.nodes.get(node)?.served).map(([id]) => id);
      return { node, before, after, ...defined({ led }), isFollower, readBack: new Set(servedKeys).size };
    });
  }
}
