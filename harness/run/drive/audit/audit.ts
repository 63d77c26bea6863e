/**
 * The recovery audit is the last phase of a run (drive.ts). It checks that everything that worked before the faults
 * works again, for each operation, node and key. One success of each operation would not show that, because the healthy
 * nodes and keys hide a stuck replica or shard. An operation that keeps failing until the recovery limit is an
 * *outage*. The audit has four parts:
 *
 * 1. It retries the workload's final operations on each key that has an acknowledged write and has not been read back.
 * 2. It repeats the final reads at the nodes that served such reads before (phases/audit/demands.ts).
 * 3. In some runs, it removes a minority of the nodes, so that the cluster depends on a follower (necessity.ts).
 * 4. It repeats writes and all other operations, without recording them in the history (retries.ts).
 *
 * The first part that finds an outage ends the audit. The result becomes an entry of the history, from which the
 * checker `recovery` gives its verdict.
 */
import { type Json, defined } from '../../../base/json.ts';
import { createRandom } from '../../../base/random.ts';
import { NANOS_PER_MS } from '../../../base/time.ts';
import { describeErrorKind, errorText } from '../../../history/errors.ts';
import type { Operation } from '../../../history/operation.ts';
import { AUDIT, type AuditResult, type NodeService, type Outage } from '../../../history/recovery.ts';
import type { NodeId } from '../../../node/program.ts';
import type { AuditPlan } from '../../../store/results.ts';
import { Demands } from '../../phases/audit/demands.ts';
import { plansRemoval } from '../../phases/audit/plan.ts';
import type { ServiceRecord, Tally } from '../../phases/audit/service-record.ts';
import type { UnreadKey } from '../../phases/final.ts';
import { isRead } from '../../phases/replica-reads.ts';
import { listNodesWithoutClients } from '../../target/target.ts';
import { UNRECORDED_INDEX } from '../interpreter.ts';
import type { LiveRun } from '../live-run.ts';
import { makeNodeNecessary } from './necessity.ts';
import { PAUSE_MS, Retries, type UnmetDemand } from './retries.ts';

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
  }

  async perform(): Promise<void> {
    const run = this.#run;
    const { limitMs } = this.#plan;
    // A run without faults has nothing to recover from, so it only retries the unread keys.
    const repeatsOperations = limitMs > 0 && run.nemesis.records.length > 0;
    if (!repeatsOperations && this.#listUnread().length === 0) return;
    run.request.observer.phase('checking that every node and every key serves again', 'routine');
    const beganNs = run.time.now();
    const faultsBefore = run.nemesis.records.length;
    let outages = await this.#retryFinalOperations();
    if (outages.length === 0 && repeatsOperations) outages = await this.#repeatOperations();
    const wasStopped = run.clientsStopped.aborted;
    if (wasStopped) outages = [];
    const { attempts, repeatedNs } = this.#retries;
    // Keys that the final operations have not reached are listed only if no outage or early stop explains them.
    const unread =
      wasStopped || outages.length > 0 ? [] : this.#listUnread().map(({ key }): Json => key ?? null);
    run.recordMarker(AUDIT, {
      beganNs,
      ...(wasStopped && { wasStopped }),
      limitMs,
      outages: outages.slice(0, LISTED_MAX),
      unread: unread.slice(0, LISTED_MAX),
      attempts,
      keyCount: new Set(this.#record.nodes.values().flatMap(({ readBack }) => readBack)).size,
      nodes: this.#describeNodes(),
      hadRemoval: run.nemesis.records.length > faultsBefore,
      servedWithout: this.#servedWithout,
      ...defined({ repeatedNs }),
    } satisfies AuditResult);
  }

  /**
   * The keys with an acknowledged write on which the final operations have neither succeeded nor been rightly refused.
   */
  #listUnread(): UnreadKey[] {
    const record = this.#record;
    // A refusal that is normal for the system does not excuse a read. A read of a key may be refused normally before
    // the key's first write, but the same refusal after a write means that the data is gone.
    const isExcused = (failure: Operation): boolean =>
      record.isServed(failure) || (!isRead(failure) && record.isNormalRefusal(failure));
    return this.#run.finalPhase
      .listUnread()
      .filter(({ key, failure }) => record.isWritten(key) && (failure === undefined || !isExcused(failure)));
  }

  /** Part 1 of the audit. Returns an outage for each key whose final operation still fails at the limit. */
  async #retryFinalOperations(): Promise<Outage[]> {
    const run = this.#run;
    const { target, plan } = run.request;
    const begunNs = run.time.now();
    const remainingMs = (): number => this.#plan.limitMs - (run.time.now() - begunNs) / NANOS_PER_MS;
    while (this.#listUnread().length > 0 && remainingMs() > 0 && !run.clientsStopped.aborted) {
      const retry = { keys: this.#listUnread().map(({ key }) => key), limitMs: remainingMs() };
      const withoutClients = listNodesWithoutClients(target, plan.variant);
      const final = run.finalPhase.begin(run.ledger.members(), run.time.now(), withoutClients, retry);
      if (final === undefined) break;
      await this.#retries.runAtAnyNode(final, this.#nodes);
      if (this.#listUnread().length > 0) await run.time.sleep(PAUSE_MS.max, run.clientsStopped);
    }
    if (this.#plan.limitMs === 0) return [];
    return this.#listUnread().flatMap(({ key, failure }) => {
      const hasFailedInRetry = failure !== undefined && failure.time >= begunNs;
      return hasFailedInRetry ? [this.#describeUnreadKey(key, failure)] : [];
    });
  }

  #describeUnreadKey(key: UnreadKey['key'], failure: Operation): Outage {
    const activity = this.#record.activities.find(
      (candidate) => candidate.f === failure.f && candidate.findKey(key)?.failing,
    );
    const tally = activity?.findKey(key);
    // The error at the node that should serve says more than a follower's refusal.
    const servingNode = activity && this.#retries.findServingNode(activity, this.#nodes);
    const failureAtServingNode = tally?.nodes.get(servingNode ?? '')?.failing?.last;
    return { ...describeFailure(failureAtServingNode ?? failure, tally), isUnread: true };
  }

  /** Parts 2 to 4 of the audit. Returns the outages of the first part that finds any. */
  async #repeatOperations(): Promise<Outage[]> {
    const run = this.#run;
    const { target, plan } = run.request;
    const { limitMs, sample } = this.#plan;
    const nodes = this.#nodes;
    const retries = this.#retries;
    const random = createRandom(plan.seed).fork('audit');
    const hasFixedRoles = target.hasNoElections === true || run.instances !== undefined;
    const demands = new Demands({ record: this.#record, nodes, hasFixedRoles, sample, random });
    const healedNs = run.nemesis.records.reduce((latest, { start, end = start }) => Math.max(latest, end), 0);
    const unproven = demands.listUnproven(healedNs);
    const reads = unproven.filter(({ isFinalRead }) => isFinalRead);
    const failedReads = await retries.retry(reads, { nodes, limitMs, isRecorded: true });
    if (failedReads.length > 0) return failedReads.map(describeOutage);
    if (this.#shouldRemoveMinority()) {
      const options = { run, nodes, demands, retries, limitMs, random };
      const { servedWithout, outage } = await makeNodeNecessary(options);
      this.#servedWithout = servedWithout;
      if (outage !== undefined)
        return outage.unmet.map((unmet) => ({ ...describeOutage(unmet), away: outage.away }));
      if (!run.isHealthy) return [];
    }
    // A repeated write could start a background job. The history would show that job, but not the write.
    if (run.request.workload.background !== undefined) return [];
    const otherDemands = unproven.filter(({ isFinalRead }) => !isFinalRead);
    return (await retries.retry(otherDemands, { nodes, limitMs, isRecorded: false })).map(describeOutage);
  }

  #shouldRemoveMinority(): boolean {
    const { request, needsRemoval, hasOriginalMembers } = this.#run;
    const isWanted = this.#plan.removalShare > 0 && (needsRemoval ?? plansRemoval(request.plan));
    // A removal takes one or two failovers, which do not fit into a search's budget once the work time is up.
    const hasTime = request.workUp?.aborted !== true;
    return isWanted && hasOriginalMembers && hasTime;
  }

  /** Summarises what each node has done for the clients, before and after the faults. */
  #describeNodes(): NodeService[] {
    const { cluster, failovers } = this.#run;
    const leaderships = failovers.listLeaders();
    const lastLeader = failovers.leaders.listLeading().at(0) ?? leaderships?.at(-1)?.node;
    // A node program may give some nodes a role without clients, so only the nodes that clients have used are listed.
    const nodes = this.#nodes.filter((node) => cluster.system !== undefined || this.#record.nodes.has(node));
    return nodes.map((node) => {
      const { before = 0, after = 0, readBack } = this.#record.nodes.get(node) ?? {};
      const led = leaderships?.some((leadership) => leadership.node === node);
      const isFollower = leaderships !== undefined && node !== lastLeader;
      return { node, before, after, ...defined({ led }), isFollower, readBack: readBack?.size ?? 0 };
    });
  }
}

function describeOutage({ demand: { tally, node }, failure }: UnmetDemand): Outage {
  return { ...describeFailure(failure, tally), ...defined({ node }) };
}

/** Describes an outage by its latest failure. The outage began with the first failure of the same kind. */
function describeFailure(last: Operation, tally: Tally | undefined): Outage {
  const first = tally?.failing?.firstByKind.get(describeErrorKind(last)) ?? last;
  return {
    f: last.f,
    error: errorText(last.error ?? null),
    failedNs: first.time,
    ...defined({ key: last.key, servedNs: tally?.served?.time }),
    ...(first.index !== UNRECORDED_INDEX && { operation: first.index }),
  };
}
