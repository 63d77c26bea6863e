/**
 * Lets faults wait for a failover instead of a fixed time, so that one schedule suits a system that fails over in
 * 400 ms and a system that needs 30 s. The schedule's generator asks `Pace` for the actual time of each planned time,
 * and drive/failovers.ts feeds it the history. A fault with `until` stops the schedule's clock twice:
 *
 * 1. Before the fault begins, until the system works and has a leader to attack.
 * 2. While the fault is *held*: from its injection until other nodes have taken over from the *victims*, which are the
 *    nodes that the fault has stopped or cut off. held-fault.ts decides when that has happened.
 *
 * For example, a kill is planned from 1 s to 3 s, and the failover takes 10 s. The kill then ends at 13 s, and all
 * later faults come 10 s late. A schedule without `until` keeps its planned times.
 *
 * A *chain* is a series of held faults with `until.unitMs`. If failovers are slower than that unit, the rest of the
 * chain is *stretched* in proportion. Searches do not generate chains, but stored repros contain them.
 */
import { z } from 'zod';
import { Bell, NANOS_PER_MS, type Time } from '../../base/time.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { Hold } from '../../store/results.ts';
import { ClientActivity } from './client-activity.ts';
import { FailoverTimes } from './failover-times.ts';
import { HeldFault } from './held-fault.ts';
import { RecentKeys } from './key-watch.ts';
import type { LeaderWatch } from './leader-watch.ts';
import { ScheduleClock } from './schedule-clock.ts';

export const untilEventShape = z.enum(['failover', 'new-leader']);

export const untilShape = z.strictObject({
  /**
   * `failover`: each common operation has succeeded at the nodes that the fault spares, and if the fault has hit the
   * leader, another node leads. `new-leader`: another node leads, but may not have served yet.
   */
  event: untilEventShape,
  /**
   * Present in a chain: the duration of a failover that the following planned times assume. If failovers are slower,
   * those times stretch by the same factor.
   */
  unitMs: z.number().positive().exactOptional(),
  /** Whether the fault begins only when all nodes are ready, so that some node can take over. */
  needsAllReady: z.boolean().exactOptional(),
});

export type Until = z.infer<typeof untilShape>;

/** The longest time for which a fault is held. It is generous, because some systems need half a minute to fail over. */
export const FAILOVER_LIMIT_MS = 60_000;
/** Once waits have prolonged a run by this time, the remaining faults of a chain are skipped. */
const PROLONGED_MS_MAX = 45_000;
/**
 * A held fault begins only after this many successes, so that the system has data to lose. If no leader shows within
 * `leaderlessMs` after the first success, the fault begins without one. After `limitMs`, it begins in any case.
 */
const WARM_UP = { successes: 10, leaderlessMs: 1000, limitMs: 10_000 };
/** Replaces `WARM_UP.limitMs` after a hold has timed out. The system may then never have a leader again. */
const WARM_UP_LIMIT_AFTER_TIMEOUT_MS = 3000;
/** The longest wait for all nodes to be ready before a fault. */
export const ALL_READY_LIMIT_MS = 30_000;
/** The gap between two polls grows to the time waited so far divided by this number, so a long wait has few polls. */
const POLL_GAP_DIVISOR = 20;

/** How long a fault is held. */
export interface PlannedWait {
  readonly until?: Until;
  /** The longest time to hold the fault. By default, the limit follows from the failovers so far. */
  readonly limitMs?: number;
  /**
   * How long to keep holding the fault if a failover may be under way that nothing shows. Without a known leader, that
   * can be the case while a node that is cut off goes on serving, or when the clients have abandoned failing keys.
   */
  readonly patienceMs?: number;
}

/** The fields of a `ScheduledFault` that the pace reads. A plain wait for service has none of them. */
interface PacedFault extends PlannedWait {
  readonly start?: number;
  readonly plan?: { readonly family?: string; readonly kind: string };
  readonly standIn?: number;
}

export interface PaceOptions {
  /** The test's clock. */
  readonly time: Time;
  readonly leaders: LeaderWatch;
  /** The operations, by their `f`, that even a healthy node may refuse, such as `cas`. A hold ignores them. */
  readonly mayFail: readonly string[];
  /** Whether a failover must also serve the recent keys. False in the simulator, where it would change stored runs. */
  readonly watchesKeys?: boolean;
  /** The shortest time between two polls of the leader. */
  readonly pollMs: number;
  /** A hold does not wait for a type of operation that no client has invoked for this long. */
  readonly idleMs: number;
  /** Resolves when all nodes are ready, or when the signal aborts. Never rejects. */
  readonly awaitReady?: ((signal: AbortSignal) => Promise<unknown>) | undefined;
  /** Returns the state of the waits for recovery (phases/recovery.ts), which also delay the schedule. */
  readonly recovery: () => { readonly isWaiting: boolean; readonly delayNs: number };
}

/** One stop of the schedule's clock. */
type Wait = WaitToBegin | WaitForFailover;

interface WaitBase {
  readonly fault: PacedFault;
  readonly sinceNs: number;
  readonly limitMs: number;
  readonly ended: Bell;
}

interface WaitToBegin extends WaitBase {
  readonly phase: 'before fault';
  /** Present if the fault begins only when all nodes are ready. Aborts when they are ready. */
  readonly allReady?: AbortSignal;
}

interface WaitForFailover extends WaitBase {
  readonly phase: 'hold';
  readonly held: HeldFault;
  readonly report: (outcome: Hold) => void;
}

/**
 * When an injection began, and which nodes led at that time. A real power failure can take longer to inject than the
 * election that it causes, so the leaders after the injection may already be the successors.
 */
export interface Injection {
  readonly begunNs: number;
  readonly leading: readonly NodeId[];
}

export class Pace {
  /** Grows whenever the result of `toActualNs` may have changed, so that callers can cache that result. */
  version = 0;
  readonly #options: PaceOptions;
  readonly #clock: ScheduleClock;
  readonly #activity = new ClientActivity();
  readonly #recentKeys = new RecentKeys();
  readonly #failoverTimes = new FailoverTimes(FAILOVER_LIMIT_MS);
  #wait: Wait | undefined;
  /** The fault whose wait to begin has ended. */
  #readyFault: PacedFault | undefined;
  /** When a fault was last healed, if nothing has succeeded since. A leader from before that time may be deposed. */
  #healedNs: number | undefined;
  #onWaitEnded: (() => void) | undefined;

  constructor(options: PaceOptions) {
    this.#options = options;
    this.#clock = new ScheduleClock(options.time);
  }

  /** The victims of the held fault. Undefined if no fault is held. */
  get victims(): readonly NodeId[] | undefined {
    return this.#wait?.phase === 'hold' ? this.#wait.held.victims : undefined;
  }

  /** Whether a fault is held, and an operation has succeeded at a node that the fault spares. */
  get hasServed(): boolean {
    return this.#wait?.phase === 'hold' && this.#wait.held.hasServed;
  }

  /** How many times slower than planned a chain runs. During a wait, the time waited so far is a lower bound. */
  get stretch(): number {
    const wait = this.#wait;
    if (wait?.fault.until?.unitMs === undefined) return this.#clock.stretch;
    return Math.max(this.#clock.stretch, this.#measureWaitedMs(wait) / wait.fault.until.unitMs);
  }

  /** The time of the test's clock at which a planned time comes. Undefined if that depends on the current wait. */
  toActualNs(plannedNs: number): number | undefined {
    return this.#findWaitBefore(plannedNs) === undefined ? this.#clock.toActualNs(plannedNs) : undefined;
  }

  /** Like `toActualNs`, but returns an upper bound if the time depends on the current wait. */
  toLatestNs(plannedNs: number): number {
    const wait = this.#findWaitBefore(plannedNs);
    if (wait === undefined) return this.#clock.toActualNs(plannedNs);
    return wait.sinceNs + toNs(wait.limitMs) + plannedNs;
  }

  /** Calls `wake` whenever a wait ends, until the next call of this method. */
  listen(wake: () => void): void {
    this.#onWaitEnded = wake;
  }

  /** Call when a fault with `until` is due. If the fault may not begin yet, the clock stops until it may. */
  mayBegin(fault: PacedFault): boolean {
    if (this.#readyFault === fault) return true;
    // The new wait ends at once if the system is ready, and the fault is then the ready fault.
    if (this.#wait === undefined) this.#waitToBegin(fault);
    return this.#readyFault === fault;
  }

  /** The reason why the nemesis should skip this fault. Undefined if it should inject the fault. */
  whySkip(fault: PacedFault): string | undefined {
    return this.#isOutOfTime(fault) ? 'the failovers so far have used up the time of the run' : undefined;
  }

  /** Call when a fault with `until` has been injected. The clock stops, and `report` later gets the outcome. */
  beginHold(
    fault: PacedFault,
    victims: readonly NodeId[],
    report: (outcome: Hold) => void,
    injection?: Injection,
  ): void {
    const { leaders, mayFail, watchesKeys, time, idleMs } = this.#options;
    const injectionBegunNs = injection?.begunNs ?? time.now();
    const leader = this.#findHitLeader(fault, victims, injection);
    const limitMs =
      fault.limitMs ??
      this.#failoverTimes.chooseLimitMs({
        // If no leader is known, the victim may still be a leader.
        mayHitLeader: leader !== undefined || !leaders.hasSeenLeader,
        isInChain: isInChain(fault),
      });
    // The successor of a single leader serves all keys, so the keys would show nothing more.
    const hasOneLeader = leaders.hasSeenLeader && !leaders.hasManyLeaders;
    const keys = watchesKeys && !hasOneLeader ? this.#recentKeys.watch(victims, time.now()) : undefined;
    const held = new HeldFault(
      {
        event: fault.until?.event ?? 'failover',
        victims,
        leader,
        injectionBegunNs,
        keys,
        isPartition: fault.plan?.family === 'partition',
        limitMs,
        patienceMs: fault.patienceMs ?? 0,
      },
      { time, leaders, activity: this.#activity, mayFail, idleNs: toNs(idleMs) },
    );
    this.#beginWait({ ...this.#createWait(fault, limitMs), phase: 'hold', held, report });
  }

  /** Takes each entry of the history. */
  add(entry: Operation): void {
    if (!isClient(entry)) return;
    this.#activity.add(entry);
    if (this.#wait?.phase === 'hold') this.#wait.held.add(entry, this.#wait.sinceNs);
    if (entry.type !== 'ok') return;
    if (this.#options.watchesKeys) this.#recentKeys.addSuccess(entry);
    this.#healedNs = undefined;
    this.#endWaitIfOver();
  }

  /** Resolves when the current wait has ended, or at once if there is no wait. */
  async awaitEnd(): Promise<void> {
    const ended = this.#wait?.ended;
    if (ended !== undefined) await new Promise<void>((resolve) => ended.addEventListener('abort', resolve));
  }

  /** Call when an injection is requested, and again when it has ended. The clock stops between the two calls. */
  toggleInjectionPause(): void {
    this.#clock.togglePause();
    this.version++;
  }

  /** Call when the healing of a fault begins. */
  onHealing(): void {
    this.#healedNs = this.#options.time.now();
  }

  /** Ends the current wait, as when the clients' work is over. A fault that is still held gets no outcome. */
  stop(): void {
    if (this.#wait !== undefined) this.#endWait(this.#wait);
  }

  /** Returns the current wait, if the schedule's clock has stopped before this planned time. */
  #findWaitBefore(plannedNs: number): Wait | undefined {
    const wait = this.#wait;
    return wait !== undefined && plannedNs > toPlannedStartNs(wait.fault) ? wait : undefined;
  }

  /** Returns the victim that was leading, or undefined if the fault has hit no known leader. */
  #findHitLeader(
    { plan }: PacedFault,
    victims: readonly NodeId[],
    injection?: Injection,
  ): NodeId | undefined {
    const newestFirst = [...this.#options.leaders.listLeading(), ...(injection?.leading ?? [])];
    // A fault of a follower may hit a deposed leader that still claims to lead, so only the newest leader counts.
    const candidates = plan?.kind === 'follower' ? newestFirst.slice(0, 1) : newestFirst;
    return candidates.find((node) => victims.includes(node));
  }

  /** Stops the clock until the fault may begin. */
  #waitToBegin(fault: PacedFault): void {
    const { awaitReady } = this.#options;
    if (fault.until?.needsAllReady !== true || awaitReady === undefined) {
      const limitMs = this.#failoverTimes.hasTimedOut ? WARM_UP_LIMIT_AFTER_TIMEOUT_MS : WARM_UP.limitMs;
      this.#beginWait({ ...this.#createWait(fault, limitMs), phase: 'before fault' });
      return;
    }
    const readiness = new AbortController();
    const allReady = readiness.signal;
    this.#beginWait({ ...this.#createWait(fault, ALL_READY_LIMIT_MS), phase: 'before fault', allReady });
    // The wait may have ended at once.
    if (this.#wait === undefined) return;
    this.#wait.ended.addEventListener('abort', () => readiness.abort());
    void awaitReady(allReady).finally(() => readiness.abort());
  }

  #createWait(fault: PacedFault, limitMs: number): WaitBase {
    return { fault, limitMs, sinceNs: this.#options.time.now(), ended: new Bell() };
  }

  #beginWait(wait: Wait): void {
    this.#wait = wait;
    this.version++;
    this.#endWaitIfOver();
    void this.#poll(wait);
  }

  /** Asks the nodes who leads, until the wait has ended. */
  async #poll(wait: Wait): Promise<void> {
    const { time, leaders, pollMs } = this.#options;
    while (!wait.ended.aborted) {
      // Asking the nodes costs as much as an operation, and cannot end a wait that still lacks its first success.
      if (!awaitsFirstSuccess(wait)) leaders.survey();
      this.#endWaitIfOver();
      await time.sleep(Math.max(pollMs, this.#measureWaitedMs(wait) / POLL_GAP_DIVISOR), wait.ended);
    }
  }

  #measureWaitedMs({ sinceNs }: Wait): number {
    return (this.#options.time.now() - sinceNs) / NANOS_PER_MS;
  }

  #endWaitIfOver(): void {
    const wait = this.#wait;
    if (wait === undefined || this.#options.recovery().isWaiting) return;
    if (wait.phase === 'hold') this.#endHoldIfOver(wait);
    else this.#endWaitToBeginIfOver(wait);
  }

  #endWaitToBeginIfOver(wait: WaitToBegin): void {
    const isAtLimit = this.#measureWaitedMs(wait) >= wait.limitMs;
    // The nemesis will skip a fault that is out of time, so the rest of its chain needs no stretching.
    if (this.#isOutOfTime(wait.fault)) this.#endWait(wait);
    else if (this.#isSystemReady(wait) || isAtLimit) this.#endWait(wait, this.#clock.stretch);
  }

  /** Whether the fault belongs to a chain that has fallen too far behind its planned times. */
  #isOutOfTime(fault: PacedFault): boolean {
    return isInChain(fault) && this.#options.time.now() - toPlannedStartNs(fault) > toNs(PROLONGED_MS_MAX);
  }

  /** Whether the system has data, and either has a leader or seems to work without one. */
  #isSystemReady({ fault, allReady }: WaitToBegin): boolean {
    if (allReady !== undefined && !allReady.aborted) return false;
    if (this.#activity.successes < WARM_UP.successes) return false;
    const hasLeader = this.#options.leaders.listLeading(this.#healedNs).length > 0;
    const needsLeader = fault.plan?.kind === 'leader' && fault.standIn === undefined;
    return hasLeader || (!needsLeader && this.#worksWithoutLeader());
  }

  #worksWithoutLeader(): boolean {
    const { leaders, time } = this.#options;
    const hasServedSinceHealing = this.#healedNs === undefined;
    const hadTimeToShowLeader = this.#activity.hadSuccessBy(time.now() - toNs(WARM_UP.leaderlessMs));
    return leaders.seemsLeaderless && hasServedSinceHealing && hadTimeToShowLeader;
  }

  #endHoldIfOver(wait: WaitForFailover): void {
    const { fault, held, report } = wait;
    const waitedMs = this.#measureWaitedMs(wait);
    const end = held.findEnd(waitedMs);
    if (end === undefined) return;
    this.#failoverTimes.add(end, waitedMs);
    const realNodeFields = this.#options.watchesKeys && { victims: held.victims, isObserved: end.isFailover };
    report({ ...end.outcome, ...realNodeFields });
    const unitMs = fault.until?.unitMs;
    this.#endWait(wait, unitMs === undefined ? 1 : this.#failoverTimes.chooseStretch(unitMs));
  }

  /**
   * Restarts the schedule's clock at the planned start of the fault.
   *
   * @param stretch how many times as slowly as planned the clock runs from now on
   */
  #endWait({ fault, phase, ended }: Wait, stretch = 1): void {
    const { time, recovery } = this.#options;
    // The schedule's generator adds the delay of the waits for recovery to each time, so it is taken out here.
    const actualNs = time.now() - recovery().delayNs;
    this.#clock.restart({ plannedNs: toPlannedStartNs(fault), actualNs }, stretch);
    this.#readyFault = phase === 'before fault' ? fault : undefined;
    this.#wait = undefined;
    this.version++;
    ended.ring();
    this.#onWaitEnded?.();
  }
}

function awaitsFirstSuccess(wait: Wait): boolean {
  return wait.phase === 'hold' && wait.fault.until?.event === 'failover' && !wait.held.hasServed;
}

const isInChain = ({ until }: PacedFault): boolean => until?.unitMs !== undefined;
const toPlannedStartNs = ({ start = 0 }: PacedFault): number => toNs(start);
const toNs = (ms: number): number => Math.round(ms * NANOS_PER_MS);
