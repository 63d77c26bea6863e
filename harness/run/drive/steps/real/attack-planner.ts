/**
 * Plans the attacks of a run in steps on real nodes (loop.ts). An *attack* takes one node, the *victim*, away, and
 * waits for a failover. From the outcomes of earlier attacks, this class chooses the next victim, how long the attack
 * waits, and whether the previous victim must rejoin first. A wait without a failover costs real time, so the choices
 * aim at attacks that the system can survive.
 */
import type { Random } from '../../../../base/random.ts';
import type { NodeId } from '../../../../node/program.ts';
import type { FaultRecord } from '../../../../store/results.ts';
import { hasAttackedLeader } from '../../../checks/failovers.ts';
import { FAILOVER_LIMIT_MS, type PlannedWait } from '../../../faults/pace.ts';
import type { LiveRun } from '../../live-run.ts';

/**
 * Without a known leader, a failover may be under way that nothing shows, as while a node that is cut off goes on
 * serving. An attack then goes on for its *patience*, which is at least this long.
 */
const PATIENCE_MS_MIN = 10_000;
/** Later attacks wait `factor` times the slowest failover, because an election may need several tries. */
const LEARNED_LIMIT = { factor: 2, minMs: 4000 };
/** If more than this share of the attacks have had no failover, all nodes must rejoin before each attack. */
const MISSED_SHARE_MAX = 0.25;
/**
 * All nodes must also rejoin if failovers take longer than this, because an attack without a failover costs more then.
 */
const SLOW_FAILOVER_MS = 5000;

export class AttackPlanner {
  readonly #run: LiveRun;
  /** All nodes, in the order in which they should be attacked: the node that has been spared longest comes first. */
  #order: readonly NodeId[];
  /** The victims of the previous attack, while they are still away. */
  #away: readonly NodeId[] = [];
  /** The duration of each failover so far. */
  readonly #failoversMs: number[] = [];
  #attacks = 0;
  /** The number of attacks that have had no failover. */
  #missedFailovers = 0;
  /**
   * Whether an attack on a complete cluster has had no failover. Further waits of the full limit would be wasted too.
   */
  #hasMissedWithAllNodes = false;

  constructor(run: LiveRun, random: Random) {
    this.#run = run;
    this.#order = random.shuffle(run.cluster.nodes);
  }

  get away(): readonly NodeId[] {
    return this.#away;
  }

  /** The time that a failover is known to take at least: the fastest failover so far, or 0 before the first. */
  get fastestMs(): number {
    return this.#failoversMs.length === 0 ? 0 : Math.min(...this.#failoversMs);
  }

  /**
   * Whether the previous victim must rejoin before the next attack. That depends on the system: a Raft follower can
   * vote as soon as it is back, but a primary's standby can take over only when it has caught up.
   */
  get needsAllNodes(): boolean {
    const { hasSeenLeader, hasManyLeaders } = this.#run.failovers.leaders;
    // Without a leader, the previous victim may be the only other replica of the next victim's data.
    if (!hasSeenLeader) return true;
    const isSlow = this.fastestMs > SLOW_FAILOVER_MS && !hasManyLeaders;
    return isSlow || this.#missedFailovers > MISSED_SHARE_MAX * this.#attacks;
  }

  get hasMissedFailover(): boolean {
    return this.#missedFailovers > 0;
  }

  /** Whether there have been as many failovers as nodes, so that the cluster has probably depended on each node. */
  get hasManyFailovers(): boolean {
    return this.#failoversMs.length >= this.#order.length;
  }

  /** Whether the run's faults so far satisfy the requirement that a failover was tested. */
  get hasAttackedLeader(): boolean {
    return hasAttackedLeader(this.#run.nemesis.records, this.#run.cluster.nodes);
  }

  /** Picks the leader. With several leaders, or with no known leader, picks the candidate that was spared longest. */
  pickVictim(): NodeId {
    const { leaders } = this.#run.failovers;
    const leading = leaders.listLeading().filter((node) => !this.#away.includes(node));
    const candidates = leaders.hasManyLeaders ? leading : leading.slice(0, 1);
    return this.#order.find((node) => candidates.includes(node)) ?? this.#order[0];
  }

  /**
   * Plans the next attack's wait. An attack on a complete cluster gets the full limit, because the failover after a
   * partition may take much longer than the failover after a kill. An attack that begins while the previous victim is
   * away may have no failover at all, so its limit follows from the failovers so far.
   */
  planWait(): PlannedWait {
    const until = { event: 'failover' } as const;
    const slowestMs = Math.max(0, ...this.#failoversMs);
    const learnedMs = Math.max(LEARNED_LIMIT.minMs, LEARNED_LIMIT.factor * slowestMs);
    const patienceMs = Math.max(PATIENCE_MS_MIN, learnedMs);
    if (this.#away.length > 0 && this.#failoversMs.length > 0)
      return { until, patienceMs, limitMs: learnedMs };
    return { until, patienceMs, limitMs: this.#hasMissedWithAllNodes ? patienceMs : FAILOVER_LIMIT_MS };
  }

  /** Takes the record of each attack, after its wait has ended. The record's `hold` is the outcome of that wait. */
  add({ hold, family }: FaultRecord): void {
    if (hold === undefined) return;
    const { victims = [], isReached: hasFailedOver, isObserved, waitedMs, leader, successor } = hold;
    const hadAllNodes = this.#away.length === 0;
    this.#attacks++;
    if (hasFailedOver) {
      // The wait measures a failover only if one was observed: a new leader, or failing keys that were served again.
      // Without a known leader, a partition may have been kept for longer than its failover took.
      const isDurationExact = leader !== undefined || family !== 'partition';
      if (isObserved === true && isDurationExact) this.#failoversMs.push(waitedMs);
    } else {
      this.#missedFailovers++;
      if (hadAllNodes) this.#hasMissedWithAllNodes = true;
    }
    this.#away = victims;
    // The successor also goes to the end of the order, because its only replica may be the victim, which is behind.
    const attackedLast = successor === undefined ? victims : [...victims, successor];
    this.#order = [...this.#order.filter((node) => !attackedLast.includes(node)), ...attackedLast];
  }

  /** Call when all nodes are back. */
  noteRestored(): void {
    this.#away = [];
  }
}
