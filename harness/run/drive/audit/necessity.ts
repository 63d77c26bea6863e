/**
 * Makes a node necessary. A follower may refuse every request, so a damaged follower looks like a healthy one until the
 * cluster needs it. The audit therefore picks the node that faults have hit most, and takes the leader away, with as
 * many other nodes as the system can miss. The node must then vote, and the rest must serve the old keys. The idea is
 * that of the liveness mode of TigerBeetle's simulator.
 *
 * If another node has won the election, that node goes next, and the first minority returns. The returning nodes have
 * missed a term, so the picked node wins, and the final reads show its data. Many correct systems cannot fail over
 * twice in a row, so this second removal gets little time, and its silence never fails a run.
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
import { countMinority, drawTaker, keepsToLast, listTakers, planRemoval } from '../../phases/removal.ts';
import type { Demand, Demands } from '../../phases/audit/demands.ts';
import type { Retries, RetryOptions, Unmet } from './retries.ts';

export interface NecessityOptions {
  readonly run: LiveRun;
  /** The members that serve clients. */
  readonly nodes: readonly NodeId[];
  readonly demands: Demands;
  readonly retries: Retries;
  readonly limitMs: number;
  readonly random: Random;
}

export interface Necessity {
  /** The minorities without which the other nodes have served. */
  readonly servedWithout: (readonly NodeId[])[];
  /** What the other nodes had to serve without the first minority, and did not. */
  readonly outage?: { readonly away: readonly NodeId[]; readonly unmet: readonly Unmet[] };
}

/** What the other nodes owe without the first minority. */
interface Obligation {
  /** The functions that must succeed on every key, because the target claims progress with them. */
  readonly functions: readonly string[];
  /** Whether the nodes must serve at least some key, because they have replaced a single leader in this run before. */
  readonly mustFailOver: boolean;
}

export async function makeNodeNecessary(options: NecessityOptions): Promise<Necessity> {
  const { run, nodes, demands, random } = options;
  const { target, schedule } = run.request;
  const leaderships = run.failovers.listLeaders();
  // Without a leader, each key may have its own few replicas, and two nodes may be most of them.
  const minority = Math.min(countMinority(target, nodes.length), leaderships ? nodes.length - 1 : 1);
  const taker = chooseTaker(run, random);
  if (minority < 1 || taker === undefined || schedule.some(keepsToLast)) return { servedWithout: [] };
  const progress = run.progress && findProgress(run.recorder.operations);
  const functions = progress?.calls.map(({ invoke }) => invoke.f) ?? [];
  // Without a leader, a removal could only show whether the claim of progress holds.
  const isTelling = ({ invoke }: Demand): boolean =>
    leaderships !== undefined || functions.includes(invoke.f);
  const work = {
    reads: demands.listFinalReads().filter(isTelling),
    writes: demands.listWrites().filter(isTelling),
  };
  if (work.reads.length + work.writes.length === 0) return { servedWithout: [] };
  const leader = leaderships && (await run.failovers.leaders.find())?.node;
  const followers = random.shuffle(nodes.filter((node) => node !== leader));
  const needed = followers.toSorted((a, b) => measureAbsence(run, b) - measureAbsence(run, a)).at(0);
  if (needed === undefined || measureAbsence(run, needed) === 0) return { servedWithout: [] };
  const others = [...nodes.filter((node) => node === leader), ...followers.filter((node) => node !== needed)];
  const mustFailOver = minority === 1 && leader !== undefined && (leaderships?.length ?? 0) > 1;
  const removals = new Removals(options, taker, { functions, mustFailOver });
  try {
    return await removals.perform(others, minority, work);
  } finally {
    await removals.restore();
  }
}

/** For how long faults have hit the node. The node that has missed most is the likeliest to have needed a snapshot. */
function measureAbsence({ nemesis }: LiveRun, node: NodeId): number {
  const hits = nemesis.records.filter((record) => record.confirmed && findVictims(record, []).includes(node));
  return sum(hits.map(({ start, end = start }) => end - start));
}

/**
 * A family that the run has used, so that the cluster is prepared for it, or else a pause, which needs no preparation.
 * A kill comes last, because the restart could cure what the rest of the audit looks for.
 */
function chooseTaker({ request }: LiveRun, random: Random): FaultFamily | undefined {
  const used = request.nemesis.map(({ family }) => family);
  const pauses =
    request.families?.filter(({ name }) => name === 'pause' && request.plan.audit?.mayPause) ?? [];
  const takers = listTakers([...used, ...pauses], request.target);
  const gentle = takers.filter(({ name }) => name !== 'kill');
  return drawTaker(gentle, random) ?? takers.at(0);
}

class Removals {
  readonly #options: NecessityOptions;
  readonly #taker: FaultFamily;
  readonly #obligation: Obligation;
  readonly #hasLeader: boolean;
  /** The id of the removal in force. */
  #active: number | undefined;

  constructor(options: NecessityOptions, taker: FaultFamily, obligation: Obligation) {
    this.#options = options;
    this.#taker = taker;
    this.#obligation = obligation;
    this.#hasLeader = options.run.failovers.listLeaders() !== undefined;
  }

  /** @param others all nodes but the needed node, with the leader first */
  async perform(
    others: readonly NodeId[],
    minority: number,
    { reads, writes }: Record<'reads' | 'writes', readonly Demand[]>,
  ): Promise<Necessity> {
    const { run } = this.#options;
    const away = others.slice(0, minority);
    const begunNs = run.time.now();
    if (!(await this.#remove(away))) return { servedWithout: [] };
    const outcome = await this.#ask(reads, away);
    if (outcome.servedWithout.length === 0) return outcome;
    const staying = others.slice(minority);
    const successor =
      this.#hasLeader && reads.length > 0 ? (await run.failovers.leaders.find())?.node : undefined;
    // No read may join the history after a repeated write, so a second removal takes the place of the writes.
    if (successor === undefined || !staying.includes(successor)) return this.#ask(writes, away);
    const next = [successor, ...staying.filter((node) => node !== successor)].slice(0, minority);
    const failoverMs = (run.time.now() - begunNs) / NANOS_PER_MS;
    const isServed = (await this.#remove(next)) && (await this.#isServedSoon(reads, next, 2 * failoverMs));
    return { servedWithout: isServed ? [away, next] : [away] };
  }

  /** Waits until the recovery limit for what the nodes owe, and only briefly for the other demands. */
  async #ask(demands: readonly Demand[], away: readonly NodeId[]): Promise<Necessity> {
    const { limitMs } = this.#options;
    const { functions, mustFailOver } = this.#obligation;
    const { owed = [], rest = [] } = Object.groupBy(demands, ({ invoke }) =>
      functions.includes(invoke.f) ? 'owed' : 'rest',
    );
    const needsOnlyOne = owed.length === 0 && mustFailOver;
    const limits = { limitMs, needsOnlyOne };
    const due = needsOnlyOne ? rest : owed;
    if ((await this.#retry(due, away, limits)).length > 0) {
      // The removal may have come before the system had copied its data again, or had promoted a standby.
      if (!(await this.#removeLater(away))) return { servedWithout: [] };
      const unmet = await this.#retry(due, away, limits);
      if (unmet.length > 0) return { servedWithout: [], outage: { away, unmet } };
    }
    return { servedWithout: (await this.#isServedSoon(rest, away, 0)) ? [away] : [] };
  }

  /** Retries for as long as a stall takes, or for that time if it is longer. */
  async #isServedSoon(
    demands: readonly Demand[],
    away: readonly NodeId[],
    leastMs: number,
  ): Promise<boolean> {
    const { run, limitMs } = this.#options;
    const stallMs = stallThresholdMs({ ...run.request.plan, intervalMs: 0 });
    const briefMs = Math.min(limitMs, Math.max(stallMs, leastMs));
    // The failover may take that time, and the reads get as long again.
    const lastNs = run.time.now() + 2 * briefMs * NANOS_PER_MS;
    const unmet = await this.#retry(demands, away, { limitMs: briefMs, lastNs });
    return unmet.length === 0 && !run.clientsStopped.aborted;
  }

  #retry(
    demands: readonly Demand[],
    away: readonly NodeId[],
    limits: Pick<RetryOptions, 'limitMs' | 'needsOnlyOne' | 'lastNs'>,
  ): Promise<Unmet[]> {
    const nodes = this.#options.nodes.filter((node) => !away.includes(node));
    // Without a leader, the nodes that are left may rightly respond with old data.
    const isRecorded = this.#hasLeader && demands.every(({ isFinalRead }) => isFinalRead);
    return this.#options.retries.retry(demands, { ...limits, nodes, isRecorded });
  }

  /** Leaves the cluster whole for the recovery limit, and then takes these nodes away once more. */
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

  /** Takes these nodes away in place of the previous minority. Returns whether a probe has confirmed that. */
  async #remove(away: readonly NodeId[]): Promise<boolean> {
    const { run } = this.#options;
    if (run.clientsStopped.aborted) return false;
    const alone = run.ledger.members().filter((node) => !away.includes(node));
    run.request.observer.phase(`checking that old keys are served without ${formatList(away)}`, 'routine');
    // Some systems lose their data if a majority is dead at once.
    if (this.#taker.name === 'kill') await this.#stop();
    const id = run.nemesis.add(planRemoval(this.#taker.name, away, alone));
    await run.nemesis.perform(PROGRESS_START, id);
    await this.#stop();
    this.#active = id;
    return run.nemesis.isConfirmed(id);
  }

  async restore(): Promise<void> {
    const { run } = this.#options;
    if (this.#active === undefined) return;
    await this.#stop();
    await heal(run);
  }

  async #stop(): Promise<void> {
    if (this.#active !== undefined) await this.#options.run.nemesis.perform(PROGRESS_STOP, this.#active);
    this.#active = undefined;
  }
}
