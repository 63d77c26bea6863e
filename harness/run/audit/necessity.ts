/**
 * Makes a node necessary. A follower may refuse every request, so a damaged follower looks like a healthy one until the
 * cluster needs it. The audit therefore picks a node that a fault has hit, and takes the leader away, with as many
 * other nodes as the system can miss. The node must then vote, and the rest must serve the old keys. The idea is that
 * of the liveness mode of TigerBeetle's simulator.
 *
 * If another node has won the election, that node goes next, and the first minority returns. The returning nodes have
 * missed a term, so the picked node wins, and the final reads show its data. Many correct systems cannot fail over
 * twice in a row, so this second removal gets little time, and its silence never fails a run.
 */
import type { Random } from '../../base/random.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { formatList } from '../../base/words.ts';
import type { FaultFamily } from '../../cluster/fault.ts';
import { PROGRESS_START, PROGRESS_STOP } from '../../history/progress.ts';
import { stallThresholdMs } from '../../history/stalls.ts';
import type { NodeId } from '../../node/program.ts';
import type { LiveRun } from '../drive/live-run.ts';
import { heal } from '../drive/phases.ts';
import { countMinority, drawTaker, keepsToLast, listTakers, planRemoval } from '../faults/removal.ts';
import { claimsProgress } from '../phases/progress.ts';
import type { Demand, Demands } from './demands.ts';
import type { Retries, Unmet } from './retries.ts';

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
  readonly outage?: { readonly away: readonly NodeId[]; readonly unmet: readonly Required<Unmet>[] };
}

export async function makeNodeNecessary(options: NecessityOptions): Promise<Necessity> {
  const { run, nodes, demands, random } = options;
  const { target, schedule } = run.request;
  const hasLeader = run.failovers.listLeaders() !== undefined;
  const minority = Math.min(countMinority(target, nodes.length), nodes.length - 1);
  const taker = chooseTaker(run, random);
  const hasWork = demands.listFinalReads().length + demands.listWrites().length > 0;
  const mayRemove = (hasLeader || claimsProgress(target)) && minority > 0 && !schedule.some(keepsToLast);
  if (!mayRemove || !hasWork || taker === undefined) return { servedWithout: [] };
  const leader = hasLeader ? (await run.failovers.leaders.find())?.node : undefined;
  const followers = random.shuffle(nodes.filter((node) => node !== leader));
  const needed = followers.find((node) =>
    run.nemesis.records.some(
      ({ confirmed, nodes: hit, sides = [] }) => confirmed && [hit, ...sides].flat().includes(node),
    ),
  );
  if (needed === undefined) return { servedWithout: [] };
  const others = [...nodes.filter((node) => node === leader), ...followers.filter((node) => node !== needed)];
  const removals = new Removals(options, taker, hasLeader);
  try {
    return await removals.perform(needed, others, minority);
  } finally {
    await removals.restore();
  }
}

/**
 * A family that the run has used, so that the cluster is prepared for it. A kill comes last, because the restart could
 * cure what the rest of the audit looks for.
 */
function chooseTaker({ request }: LiveRun, random: Random): FaultFamily | undefined {
  const used = request.nemesis.map(({ family }) => family);
  const takers = listTakers(used, request.target);
  return (
    drawTaker(
      takers.filter(({ name }) => name !== 'kill'),
      random,
    ) ?? takers.at(0)
  );
}

class Removals {
  readonly #options: NecessityOptions;
  readonly #taker: FaultFamily;
  readonly #hasLeader: boolean;
  /** The id of the removal in force. */
  #active: number | undefined;

  constructor(options: NecessityOptions, taker: FaultFamily, hasLeader: boolean) {
    this.#options = options;
    this.#taker = taker;
    this.#hasLeader = hasLeader;
  }

  /** @param others the other nodes, with the leader first */
  async perform(needed: NodeId, others: readonly NodeId[], minority: number): Promise<Necessity> {
    const { run, demands } = this.#options;
    const away = others.slice(0, minority);
    const hadFailover = (run.failovers.listLeaders()?.length ?? 0) > 1;
    const begunNs = run.time.now();
    if (!(await this.#remove(away))) return { servedWithout: [] };
    const reads = demands.listFinalReads();
    let unmet = await this.#ask(reads, away, hadFailover);
    const successor = this.#hasLeader && unmet.length === 0 ? await run.failovers.leaders.find() : undefined;
    const rest = others.filter((node) => !away.includes(node) && node !== successor?.node);
    if (reads.length > 0 && successor !== undefined && others.slice(minority).includes(successor.node)) {
      const next = [successor.node, ...rest].slice(0, minority);
      const failoverMs = (run.time.now() - begunNs) / NANOS_PER_MS;
      const isServed =
        (await this.#remove(next)) && (await this.#try(reads, next, 2 * failoverMs)).length === 0;
      return { servedWithout: isServed ? [away, next] : [away] };
    }
    if (unmet.length === 0) unmet = await this.#ask(demands.listWrites(), away, hadFailover);
    if (unmet.length === 0) return { servedWithout: run.clientsStopped.aborted ? [] : [away] };
    return { servedWithout: [], ...(this.#isBound && { outage: { away, unmet } }) };
  }

  /** Whether the latest unmet demands were owed. */
  #isBound = false;

  /**
   * A target that claims progress must serve each demand. Another system must serve some demand, and only if it has
   * failed over in this run before.
   */
  async #ask(
    demands: readonly Demand[],
    away: readonly NodeId[],
    hadFailover: boolean,
  ): Promise<Required<Unmet>[]> {
    const { run, limitMs } = this.#options;
    const needsAll = claimsProgress(run.request.target);
    this.#isBound = needsAll || hadFailover;
    if (needsAll) return this.#retry(demands, away, limitMs, false);
    const unmet = hadFailover ? await this.#retry(demands, away, limitMs, true) : [];
    if (unmet.length > 0) return unmet;
    this.#isBound = false;
    return this.#try(demands, away, 0);
  }

  /** Retries for as long as a stall takes, or for that time if it is longer. */
  #try(demands: readonly Demand[], away: readonly NodeId[], leastMs: number): Promise<Required<Unmet>[]> {
    const { run, limitMs } = this.#options;
    const stallMs = stallThresholdMs({ ...run.request.plan, intervalMs: 0 });
    return this.#retry(demands, away, Math.min(limitMs, Math.max(stallMs, leastMs)), false);
  }

  #retry(
    demands: readonly Demand[],
    away: readonly NodeId[],
    limitMs: number,
    needsOnlyOne: boolean,
  ): Promise<Required<Unmet>[]> {
    const nodes = this.#options.nodes.filter((node) => !away.includes(node));
    // Without a leader, the nodes that are left may rightly respond with old data.
    const isRecorded = this.#hasLeader && demands.every(({ isFinalRead }) => isFinalRead);
    return this.#options.retries.retry(demands, { nodes, limitMs, isRecorded, needsOnlyOne });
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
    if (this.#active === undefined || run.cut !== undefined) return;
    await this.#stop();
    await heal(run);
  }

  async #stop(): Promise<void> {
    if (this.#active !== undefined) await this.#options.run.nemesis.perform(PROGRESS_STOP, this.#active);
    this.#active = undefined;
  }
}
