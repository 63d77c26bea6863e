/**
 * The recovery audit, the last phase of a run on any kind of system: what worked before the faults must work again, by
 * operation, node and key. One success of each operation would not show that, because other nodes and other keys hide a
 * stuck replica or shard. Its steps are:
 *
 * 1. the final operations are retried on each key that has an acknowledged write, and that they have not read;
 * 2. the final reads are repeated at the nodes that owe them (phases/audit/demands.ts);
 * 3. in a share of the runs, a minority is taken away, so that a follower becomes necessary (necessity.ts);
 * 4. writes and all other operations are repeated, outside the history (retries.ts).
 *
 * The first step that finds an outage ends the audit. The checker `recovery` tells the outcome.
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
import type { LiveRun } from '../live-run.ts';
import { makeNodeNecessary } from './necessity.ts';
import { PAUSE_MS, Retries, type Unmet } from './retries.ts';

/** The history lists at most this many outages, and as many unread keys. */
const LISTED_MAX = 50;

export async function runAudit(run: LiveRun): Promise<void> {
  const { audit: plan } = run.request.plan;
  // A system that has not recovered has failed already, and has had its time.
  const mayServe = run.isHealthy && run.problems.length === 0 && !run.recovery.hasGivenUp;
  if (plan !== undefined && run.service !== undefined && mayServe)
    await new Audit(run, plan, run.service).perform();
}

class Audit {
  readonly #run: LiveRun;
  readonly #plan: AuditPlan;
  readonly #record: ServiceRecord;
  readonly #retries: Retries;
  /** The members that serve clients. */
  readonly #nodes: readonly NodeId[];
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
    const asksAll = limitMs > 0 && run.nemesis.records.length > 0;
    if (!asksAll && this.#listUnread().length === 0) return;
    run.request.observer.phase('checking that every node and every key serves again', 'routine');
    const beganNs = run.time.now();
    const { length: faultsBefore } = run.nemesis.records;
    let outages = await this.#retryFinalOperations();
    if (outages.length === 0 && asksAll) outages = await this.#repeatOperations();
    const wasStopped = run.clientsStopped.aborted;
    if (wasStopped) outages = [];
    const { attempts, repeatedNs } = this.#retries;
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

  #listUnread(): UnreadKey[] {
    const record = this.#record;
    // A read may be refused before its key's first write too, so that refusal is no excuse for a read.
    const isExcused = (failure: Operation): boolean =>
      record.isServed(failure) || (!isRead(failure) && record.isAnswer(failure));
    return this.#run.finalPhase
      .listUnread()
      .filter(({ key, failure }) => record.isWritten(key) && (failure === undefined || !isExcused(failure)));
  }

  async #retryFinalOperations(): Promise<Outage[]> {
    const run = this.#run;
    const { target, plan } = run.request;
    const begunNs = run.time.now();
    const findLeftMs = (): number => this.#plan.limitMs - (run.time.now() - begunNs) / NANOS_PER_MS;
    while (this.#listUnread().length > 0 && findLeftMs() > 0 && !run.clientsStopped.aborted) {
      const again = { keys: this.#listUnread().map(({ key }) => key), limitMs: findLeftMs() };
      const withoutClients = listNodesWithoutClients(target, plan.variant);
      const final = run.finalPhase.begin(run.ledger.members(), run.time.now(), withoutClients, again);
      if (final === undefined) break;
      await this.#retries.runAtAnyNode(final, this.#nodes);
      if (this.#listUnread().length > 0) await run.time.sleep(PAUSE_MS.most, run.clientsStopped);
    }
    return this.#listUnread().flatMap(({ key, failure }): Outage[] => {
      if (failure === undefined || failure.time < begunNs || this.#plan.limitMs === 0) return [];
      const activity = this.#record.activities.find(
        (each) => each.f === failure.f && each.findKey(key)?.failing,
      );
      const tally = activity?.findKey(key);
      const server = activity && this.#retries.findServer(activity, this.#nodes);
      const telling = tally?.nodes.get(server ?? '')?.failing?.last ?? failure;
      return [{ ...describeFailure(telling, tally), isUnread: true }];
    });
  }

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
    const isDue = this.#plan.removalShare > 0 && (run.needsRemoval ?? plansRemoval(plan));
    // A removal takes one or two failovers, for which a search has set no time aside.
    if (isDue && run.hasOriginalMembers && run.request.workUp?.aborted !== true) {
      const { servedWithout, outage } = await makeNodeNecessary({
        run,
        nodes,
        demands,
        retries,
        limitMs,
        random,
      });
      this.#servedWithout = servedWithout;
      if (outage !== undefined)
        return outage.unmet.map((unmet) => ({ ...describeOutage(unmet), away: outage.away }));
      if (!run.isHealthy) return [];
    }
    // What a repeat sets off in the background would join the history.
    if (run.request.workload.background !== undefined) return [];
    const others = unproven.filter(({ isFinalRead }) => !isFinalRead);
    return (await retries.retry(others, { nodes, limitMs, isRecorded: false })).map(describeOutage);
  }

  #describeNodes(): NodeService[] {
    const { cluster, failovers } = this.#run;
    const leaderships = failovers.listLeaders();
    const leading = failovers.leaders.listLeading().at(0) ?? leaderships?.at(-1)?.node;
    // Some nodes of a node program may have a role without clients.
    const nodes = this.#nodes.filter((node) => cluster.system !== undefined || this.#record.nodes.has(node));
    return nodes.map((node) => {
      const { before = 0, after = 0, readBack } = this.#record.nodes.get(node) ?? {};
      const led = leaderships?.some((leadership) => leadership.node === node);
      const isFollower = leaderships !== undefined && node !== leading;
      return { node, before, after, ...defined({ led }), isFollower, readBack: readBack?.size ?? 0 };
    });
  }
}

function describeOutage({ demand: { tally, node }, failure }: Unmet): Outage {
  return { ...describeFailure(failure, tally), ...defined({ node }) };
}

function describeFailure(last: Operation, tally: Tally | undefined): Outage {
  const first = tally?.failing?.firstByKind.get(describeErrorKind(last)) ?? last;
  return {
    f: last.f,
    error: errorText(last.error ?? null),
    failedNs: first.time,
    ...defined({ key: last.key, servedNs: tally?.served?.time }),
    ...(first.index >= 0 && { operation: first.index }),
  };
}
