/**
 * Chooses the victim of each attack on real nodes, and how long the attack waits, from the outcomes of earlier attacks.
 */
import type { Random } from '../../../../base/random.ts';
import type { NodeId } from '../../../../node/program.ts';
import type { FaultRecord } from '../../../../store/results.ts';
import { hasTestedFailover } from '../../../checks/requirements.ts';
import { FAILOVER_LIMIT_MS, type PlannedWait } from '../../../faults/pace.ts';
import type { LiveRun } from '../../live-run.ts';

/** How long a victim that goes on serving stays cut off, unless failovers have shown longer timeouts. */
const PATIENCE_MS_MIN = 10_000;
/** Later waits are a multiple of the slowest failover, because an election may need several tries. */
const LEARNED = { factor: 2, leastMs: 4000 };
/** The nodes get time to rejoin before each attack, if more than this share of the attacks have had no failover. */
const MISSED_SHARE_MAX = 0.25;
/** They also get that time after slower failovers than this, because a wait in vain would cost more. */
const SLOW_FAILOVER_MS = 5000;

export class Rotation {
  readonly #run: LiveRun;
  /** The node that has been spared longest comes first. */
  #order: readonly NodeId[];
  /** The victims that the previous attack still holds. */
  #away: readonly NodeId[] = [];
  readonly #failoversMs: number[] = [];
  #attacks = 0;
  #missed = 0;
  /** Whether even a whole cluster has had no failover. Further waits of a minute would be in vain too. */
  #hasMissedWhenWhole = false;

  constructor(run: LiveRun, random: Random) {
    this.#run = run;
    this.#order = random.shuffle(run.cluster.nodes);
  }

  get away(): readonly NodeId[] {
    return this.#away;
  }

  /** 0 before the first failover. */
  get fastestMs(): number {
    return this.#failoversMs.length === 0 ? 0 : Math.min(...this.#failoversMs);
  }

  /** A primary's standby can take over only when it has caught up, while a Raft follower can vote at once. */
  get needsWholeCluster(): boolean {
    const { hasSeenLeader, hasManyLeaders } = this.#run.failovers.leaders;
    // The previous victim may be the only replica of the next victim.
    if (!hasSeenLeader) return true;
    const isSlow = this.fastestMs > SLOW_FAILOVER_MS && !hasManyLeaders;
    return isSlow || this.#missed > MISSED_SHARE_MAX * this.#attacks;
  }

  get hasMissedFailover(): boolean {
    return this.#missed > 0;
  }

  /** Whether there have been as many failovers as nodes, so that each node is likely to have been necessary. */
  get hasManyFailovers(): boolean {
    return this.#failoversMs.length >= this.#order.length;
  }

  get hasTestedFailover(): boolean {
    return hasTestedFailover(this.#run.nemesis.records, this.#run.cluster.nodes);
  }

  /** The leader. With several leaders or no known leader, the candidates take turns. */
  pickVictim(): NodeId {
    const { leaders } = this.#run.failovers;
    const leading = leaders.listLeading().filter((node) => !this.#away.includes(node));
    const candidates = leaders.hasManyLeaders ? leading : leading.slice(0, 1);
    return this.#order.find((node) => candidates.includes(node)) ?? this.#order[0];
  }

  /**
   * An attack on a whole cluster waits as long as the first attack of a test: a cut may take longer than a kill did.
   */
  planWait(): PlannedWait {
    const until = { event: 'failover' } as const;
    const learnedMs = Math.max(LEARNED.leastMs, LEARNED.factor * Math.max(...this.#failoversMs));
    const patienceMs = Math.max(PATIENCE_MS_MIN, learnedMs);
    if (this.#away.length > 0 && this.#failoversMs.length > 0)
      return { until, patienceMs, limitMs: learnedMs };
    return { until, patienceMs, limitMs: this.#hasMissedWhenWhole ? patienceMs : FAILOVER_LIMIT_MS };
  }

  add({ hold, family }: FaultRecord): void {
    if (hold === undefined) return;
    const { victims = [], isReached, isObserved, waitedMs, successor } = hold;
    this.#hasMissedWhenWhole ||= !isReached && this.#away.length === 0;
    this.#away = victims;
    // The successor's only replica may be the victim, which has to catch up first.
    const spared = [...victims, ...(successor === undefined ? [] : [successor])];
    this.#order = [...this.#order.filter((node) => !spared.includes(node)), ...spared];
    this.#attacks++;
    if (!isReached) this.#missed++;
    // Without a known leader, a cut may have been held for longer than its failover took.
    else if (isObserved === true && (hold.leader !== undefined || family !== 'partition'))
      this.#failoversMs.push(waitedMs);
  }

  noteRestored(): void {
    this.#away = [];
  }
}
