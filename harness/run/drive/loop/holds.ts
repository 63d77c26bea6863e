/**
 * The waits around a held fault: before it, until there is a leader to attack, and after its injection, until the other
 * nodes have taken over.
 */
import { type Random, createRandom } from '../../../base/random.ts';
import { Bell, type Interruption, NANOS_PER_MS, whenAborted } from '../../../base/time.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Takeover } from '../../script/script.ts';
import { type ActiveFault, findVictims, takesNodesAway } from '../faults.ts';
import type { LiveRun } from '../live-run.ts';
import type { Load } from '../load.ts';
import { Failovers, PATIENCE_MS } from './failovers.ts';
import { type TakeoverProgress, TakeoverWatch } from './takeover.ts';

/**
 * A held fault begins only after this many successes, so that the system has data to lose. If no leader shows within
 * `leaderlessMs` after the first success, the fault begins without one. After `limitMs`, it begins in any case, or
 * after `limitAfterMissMs` if a failover has not come, because the system may then never have a leader again.
 */
const WARM_UP = { successes: 10, leaderlessMs: 1000, limitMs: 10_000, limitAfterMissMs: 3000 };
/** The default limit of a wait that may see no failover, as a multiple of the usual length of a failover. */
const LIMIT_FAILOVERS = 5;
/** The time between two polls of simulated node programs, whose roles can be read without a request. */
const PEEK_MS = 3;

export interface HoldRequest {
  readonly event: Takeover;
  readonly victims: readonly NodeId[];
  /** Absent in a plain wait for service. */
  readonly fault?: ActiveFault | undefined;
  /** Default: a limit that suits the failovers so far, and is at least `limitFailovers` times their usual length. */
  readonly limitMs?: number;
  readonly limitFailovers?: number;
  /** Whether the wait goes on although the system serves, because an unseen failover may still be under way. */
  readonly isPatient?: boolean;
  readonly firstAsked?: NodeId | undefined;
  readonly random?: Random;
  readonly ended?: Bell;
}

export interface HoldOutcome {
  readonly isReached: boolean;
  readonly limitMs: number;
  readonly waitedMs: number;
  readonly servingNode: NodeId | undefined;
  readonly successor: NodeId | undefined;
}

export class Holds {
  readonly failovers: Failovers;
  isHolding = false;
  readonly #run: LiveRun;
  readonly #load: Load;
  readonly #ended: Interruption;

  /** @param ended ends all waits */
  constructor(run: LiveRun, load: Load, ended: Interruption) {
    this.failovers = new Failovers(run.pacing);
    this.#run = run;
    this.#load = load;
    this.#ended = ended;
  }

  get pollMs(): number {
    return this.#run.cluster.peek === undefined ? this.#run.pacing.pollMs : PEEK_MS;
  }

  /** Waits for the warm-up. Unless a leader `isRequired`, a system that serves without one is ready too. */
  async awaitLeader({ isRequired }: { readonly isRequired: boolean }): Promise<void> {
    const { service, leaders, time } = this.#run;
    const isReady = (): boolean => {
      if (service.total.successes < WARM_UP.successes) return false;
      const { healedNs } = service.faults;
      // Until something succeeds after a healing, a leader from before that time may be deposed.
      const hasServed = service.total.succeededNs >= healedNs;
      if (leaders.listLeading(hasServed ? -Infinity : healedNs).length > 0) return true;
      const hadTimeToShowLeader = time.now() - service.firstSuccessNs >= WARM_UP.leaderlessMs * NANOS_PER_MS;
      return !isRequired && leaders.seemsLeaderless && hasServed && hadTimeToShowLeader;
    };
    const limitMs = this.failovers.misses > 0 ? WARM_UP.limitAfterMissMs : WARM_UP.limitMs;
    const poll = (): void => leaders.survey();
    await this.#run.until(isReady, this.#ended, { limitMs, pollMs: this.pollMs, poll });
  }

  async holdFault(id: number, event: Takeover): Promise<void> {
    const fault = this.#run.faults.active.get(id);
    if (fault?.logged === undefined) return;
    const victims = findVictims(fault.logged.record, this.#run.leaders.listLeading());
    await this.hold({ event, fault, victims });
  }

  /** Waits for the takeover. If a fault is held, the result goes into its record and into `failovers`. */
  async hold(request: HoldRequest): Promise<HoldOutcome> {
    const { event, victims, fault, firstAsked, ended = new Bell() } = request;
    const { leaders, time } = this.#run;
    const { failovers } = this;
    const logged = fault?.logged;
    const leader = this.#findHitLeader(request);
    const limitMs = request.limitMs ?? this.#chooseLimitMs(request, leader);
    const patienceMs = request.isPatient ? Math.max(PATIENCE_MS, failovers.findLearnedMs(0)) : 0;
    const awaited = { event, victims, leader, patienceMs, record: logged?.record };
    using watch = new TakeoverWatch(this.#run, this.#load, awaited);
    const { served } = watch;
    // Asking the nodes costs as much as an operation, and cannot end a wait that still lacks its first success.
    const poll = (): void => {
      if (event === 'new-leader' || (event === 'failover' && served.total.successes > 0)) leaders.survey();
    };
    let progress: TakeoverProgress = { isReached: false, isOver: false };
    const checkProgress = (): boolean => {
      progress = watch.assess();
      return progress.isOver;
    };

    this.isHolding = true;
    const random = request.random ?? createRandom(String(time.now()));
    this.#load.seekService({ victims, served, firstAsked, failoverMs: failovers.usualMs, random, ended });
    whenAborted(this.#ended, () => ended.ring());
    // An update is an entry of the history, and each entry tests the condition, so that wait needs no polls.
    const pollMs = event === 'update' ? limitMs : this.pollMs;
    await this.#run.until(checkProgress, ended, { limitMs, pollMs, poll });
    ended.ring();
    this.isHolding = false;

    const { isReached } = progress;
    const { waitedMs, successor } = watch;
    const servingNode = served.activities.findLast((activity) => activity.servingNode)?.servingNode;
    const outcome = { isReached, limitMs, waitedMs, servingNode, successor };
    if (logged === undefined || event === 'update' || this.#ended.aborted) return outcome;
    const isObserved = isReached && watch.hasFailedOver;
    const roundedMs = Math.round(waitedMs);
    logged.addHold({ event, isReached, waitedMs: roundedMs, leader, successor, victims, isObserved });
    // Without a known leader, the wait for a partition may have lasted longer than its failover, so it is no sample.
    if (isObserved && (leader !== undefined || logged.record.family !== 'partition'))
      failovers.addFailover(waitedMs);
    if (isReached) failovers.survivals++;
    else failovers.addMiss(limitMs);
    return outcome;
  }

  /** Returns the victim that was leading, or undefined if the fault has hit no known leader. */
  #findHitLeader({ fault, victims }: HoldRequest): NodeId | undefined {
    const newestFirst = [...this.#run.leaders.listLeading(), ...(fault?.leading ?? [])];
    // A fault of a follower may hit a deposed leader that still claims to lead, so only the newest leader counts.
    const candidates = fault?.scripted.plan.kind === 'follower' ? newestFirst.slice(0, 1) : newestFirst;
    return candidates.find((node) => victims.includes(node));
  }

  /** A failover that is *likely* gets the longest limit, a *plausible* one less, and any other the learned limit. */
  #chooseLimitMs(request: HoldRequest, leader: NodeId | undefined): number {
    const { event, fault, limitFailovers: failovers = LIMIT_FAILOVERS } = request;
    const { faults, leaders } = this.#run;
    const isFirstFailover = this.failovers.count === 0;
    const otherFaults = [...faults.active.values()].filter((other) => other !== fault);
    // A simulated step has no need to wait for a slow failover, once the run has seen how long they take.
    if (event === 'update') {
      const isLikely = leader !== undefined && otherFaults.length === 0 && isFirstFailover;
      return this.failovers.chooseLimitMs({ isLikely, isPlausible: this.failovers.misses === 0, failovers });
    }
    // While another node is away too, there may be no failover at all.
    const isOtherNodeAway = otherFaults.some(({ logged }) => logged && takesNodesAway(logged.record));
    const isPlausible = isFirstFailover || !isOtherNodeAway;
    // If no leader is known, the victim may still be a leader.
    const isLikely = isPlausible && (leader !== undefined || !leaders.hasSeenLeader);
    return this.failovers.chooseLimitMs({ isLikely, isPlausible, failovers });
  }
}
