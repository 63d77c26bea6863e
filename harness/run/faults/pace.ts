/**
 * Lets faults wait for a failover instead of a fixed time, so that one schedule suits a system that fails over in
 * 400 ms and a system that needs 30 s. The schedule's generator asks `Pace` for the actual time of each planned time,
 * and drive/failovers.ts feeds it the history. A fault with `until` stops the schedule's clock twice:
 *
 * 1. Before the fault begins, until the system works and has a leader to attack.
 * 2. While the fault is *held*: from its injection until other nodes have taken over from the *victims*, which are the
 *    nodes that the fault has stopped or cut off.
 *
 * For example, a kill is planned from 1 s to 3 s, and the failover takes 10 s. The kill then ends at 13 s, and all
 * later faults come 10 s late. A schedule without `until` keeps its planned times.
 *
 * A *function* is the `f` of an operation, such as `read`. A *chain* is a series of held faults with `until.unitMs`.
 * Searches do not generate chains, but stored repros contain them.
 */
import { z } from 'zod';
import { getOrInsert } from '../../base/collections.ts';
import { Bell, NANOS_PER_MS, type Time } from '../../base/time.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { Hold } from '../../store/results.ts';
import { type KeyService, RecentKeys } from './key-service.ts';
import type { LeaderWatch } from './leader-watch.ts';

export const untilEventShape = z.enum(['failover', 'new-leader']);

export const untilShape = z.strictObject({
  /**
   * `failover`: each common function has succeeded at the nodes that the fault spares, and if the fault has hit the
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
/** Where a failover is in doubt, a hold lasts only `factor` times the slowest failover so far, and at least `minMs`. */
const LEARNED_LIMIT = { factor: 5, minMs: 3000 };
/** Once waits have prolonged a run by this time, the remaining faults of a chain are skipped. */
const PROLONGED_MS_MAX = 45_000;
/**
 * A held fault begins only after this many successes, so that the system has data to lose. If no leader shows within
 * `leaderlessMs` after the first success, the fault begins without one. After `limitMs`, it begins in any case.
 */
const WARM_UP = { successes: 10, leaderlessMs: 1000, limitMs: 10_000 };
/** The longest wait for all nodes to be ready before a fault. */
export const ALL_READY_LIMIT_MS = 30_000;
/** The longest wait for some keys while other keys are served. Their shard may have no replica that could take over. */
const KEYS_LIMIT_MS = 30_000;
/** A function is *common* if it has at least this share of all successes. A hold does not wait for rarer functions. */
const COMMON_SHARE = 0.05;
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
  /** The functions that even a healthy node may refuse, such as `cas`. A hold does not wait for them. */
  readonly mayFail: readonly string[];
  /** Whether a failover must also serve the recent keys. False in the simulator, where it would change stored runs. */
  readonly watchesKeys?: boolean;
  /** The shortest time between two polls of the leader. */
  readonly pollMs: number;
  /** A function that no client has invoked for this long has gone out of use. */
  readonly idleMs: number;
  /** Resolves when all nodes are ready, or when the signal aborts. Never rejects. */
  readonly awaitReady?: ((signal: AbortSignal) => Promise<unknown>) | undefined;
  /** Returns the state of the waits for recovery (phases/recovery.ts), which also delay the schedule. */
  readonly recovery: () => { readonly isWaiting: boolean; readonly delayNs: number };
}

/** One stop of the schedule's clock: before a fault begins, or while the fault is held. */
interface Wait {
  readonly fault: PacedFault;
  readonly sinceNs: number;
  readonly limitMs: number;
  readonly ended: Bell;
  /** Present if the fault begins only when all nodes are ready. Aborts when they are ready. */
  readonly readiness?: AbortSignal;
  /** Present while the fault is held. Absent while the fault waits to begin. */
  readonly held?: HeldFault;
}

/**
 * When an injection began, and which nodes led at that time. A real power failure can take longer to inject than the
 * election that it causes, so the leaders after the injection may already be the successors.
 */
export interface Injection {
  readonly begunNs: number;
  readonly leading: readonly NodeId[];
}

/** The state of a fault that is being held. */
interface HeldFault {
  readonly begunNs: number;
  readonly victims: readonly NodeId[];
  /** The victim that was leading. Undefined if the fault has hit no known leader. */
  readonly leader: NodeId | undefined;
  /** The common functions that have not yet succeeded at a node that the fault spares. */
  readonly unserved: Set<string>;
  /** Whether any operation that began during the hold has succeeded at a node that the fault spares. */
  hasServed: boolean;
  /** Undefined if keys are not watched, or if the system has a single leader, whose successor serves all keys. */
  readonly keys: KeyService | undefined;
  readonly report: (hold: Hold) => void;
}

export class Pace {
  /** Grows whenever the result of `toActualNs` may have changed, so that callers can cache that result. */
  version = 0;
  readonly #options: PaceOptions;
  /** For each function, its number of successes and the time of its latest invocation. */
  readonly #functions = new Map<string, { successes: number; invokedNs: number }>();
  /** When each process has invoked its latest operation. */
  readonly #invokedNs = new Map<number, number>();
  readonly #recentKeys = new RecentKeys();
  /** The durations of the slowest and of the fastest failover so far. */
  #slowestMs = 0;
  #fastestMs = Infinity;
  /** The planned time `plannedNs` came at `actualNs`. Later planned times pass `stretch` times as slowly. */
  #clock = { plannedNs: 0, actualNs: 0, stretch: 1 };
  #wait: Wait | undefined;
  /** The fault whose wait to begin has ended. */
  #readyFault: PacedFault | undefined;
  #successes = 0;
  #firstSuccessNs = Infinity;
  /** Whether any hold has reached its limit. */
  #hasTimedOut = false;
  /** When a fault was last healed, if nothing has succeeded since. A leader from before that time may be deposed. */
  #healedNs: number | undefined;
  /** When the running injection began. Undefined unless `noteInjection` has stopped the clock. */
  #injectingSinceNs: number | undefined;
  #wake: (() => void) | undefined;

  constructor(options: PaceOptions) {
    this.#options = options;
  }

  /** The victims of the held fault. Undefined if no fault is held. */
  get victims(): readonly NodeId[] | undefined {
    return this.#wait?.held?.victims;
  }

  /** Whether a fault is held, and an operation has succeeded at a node that the fault spares. */
  get hasServed(): boolean {
    return this.#wait?.held?.hasServed === true;
  }

  /** How many times slower than planned a chain runs. During a wait, the time waited so far is a lower bound. */
  get stretch(): number {
    const { fault, sinceNs = 0 } = this.#wait ?? {};
    const waitedMs = (this.#options.time.now() - sinceNs) / NANOS_PER_MS;
    return Math.max(this.#clock.stretch, waitedMs / (fault?.until?.unitMs ?? Infinity));
  }

  /**
   * The time of the test's clock at which a planned time comes. Undefined while the schedule stands before that time.
   */
  toActualNs(plannedNs: number): number | undefined {
    if (this.#wait !== undefined && plannedNs > toNs(this.#wait.fault.start ?? 0)) return undefined;
    const { plannedNs: fromNs, actualNs, stretch } = this.#clock;
    const factor = plannedNs > fromNs ? stretch : 1;
    return actualNs + this.#injectingNs + Math.round((plannedNs - fromNs) * factor);
  }

  /** Like `toActualNs`, but assumes that the current wait lasts until its limit. */
  toLatestNs(plannedNs: number): number {
    const { sinceNs = 0, limitMs = 0 } = this.#wait ?? {};
    return this.toActualNs(plannedNs) ?? sinceNs + toNs(limitMs) + plannedNs;
  }

  /** Calls `wake` whenever a wait ends, until the next call of this method. */
  listen(wake: () => void): void {
    this.#wake = wake;
  }

  /** Call when a fault with `until` is due. If the fault may not begin yet, the clock stops until it may. */
  mayBegin(fault: PacedFault): boolean {
    if (this.#readyFault === fault) return true;
    if (this.#wait === undefined) this.#awaitBegin(fault);
    return this.#readyFault === fault;
  }

  /** The reason why the nemesis should skip this fault. Undefined if it should inject the fault. */
  whySkip(fault: PacedFault): string | undefined {
    return this.#isOutOfTime(fault) ? 'the failovers so far have used up the time of the run' : undefined;
  }

  /** Call when a fault with `until` has been injected. The clock stops, and `report` later gets the outcome. */
  hold(
    fault: PacedFault,
    victims: readonly NodeId[],
    report: HeldFault['report'],
    injection?: Injection,
  ): void {
    const { leaders, mayFail, watchesKeys, time } = this.#options;
    const { leading = [], begunNs = time.now() } = injection ?? {};
    const knownLeaders = [...leaders.listLeading(), ...leading];
    // A fault of a follower may hit a deposed leader that still claims to lead, so only the newest leader counts.
    const candidates = fault.plan?.kind === 'follower' ? knownLeaders.slice(0, 1) : knownLeaders;
    const leader = candidates.find((node) => victims.includes(node));
    const common = [...this.#functions]
      .filter(([f, { successes }]) => successes >= COMMON_SHARE * this.#successes && !mayFail.includes(f))
      .map(([f]) => f);
    const hasOneLeader = leaders.hasSeenLeader && !leaders.hasManyLeaders;
    const keys = watchesKeys && !hasOneLeader ? this.#recentKeys.watch(victims, time.now()) : undefined;
    const held = { victims, leader, begunNs, unserved: new Set(common), hasServed: false, keys, report };
    this.#beginWait({ fault, limitMs: fault.limitMs ?? this.#chooseLimitMs(fault, held), held });
  }

  /** Takes each entry of the history. */
  add(entry: Operation): void {
    if (!isClient(entry)) return;
    const { process, type, f, time, node } = entry;
    const usage = getOrInsert(this.#functions, f, () => ({ successes: 0, invokedNs: time }));
    if (type === 'invoke') {
      usage.invokedNs = time;
      this.#invokedNs.set(process, time);
    }
    if (!this.#options.mayFail.includes(f)) this.#wait?.held?.keys?.add(entry);
    if (type !== 'ok') return;
    if (this.#options.watchesKeys) this.#recentKeys.addSuccess(entry);
    usage.successes++;
    this.#healedNs = undefined;
    this.#successes++;
    this.#firstSuccessNs = Math.min(this.#firstSuccessNs, time);
    const { held, sinceNs = 0 } = this.#wait ?? {};
    const beganInWait = (this.#invokedNs.get(process) ?? 0) > sinceNs;
    const isAtVictim = node !== undefined && held?.victims.includes(node) === true;
    if (held !== undefined && beganInWait && !isAtVictim) {
      held.hasServed = true;
      held.unserved.delete(f);
    }
    this.#update();
  }

  /** Resolves when the current wait has ended, or at once if there is no wait. */
  async awaitEnd(): Promise<void> {
    const ended = this.#wait?.ended;
    if (ended !== undefined) await new Promise<void>((resolve) => ended.addEventListener('abort', resolve));
  }

  /** Call when an injection is requested, and again when it has ended. The clock stops between the two calls. */
  noteInjection(): void {
    this.#clock = { ...this.#clock, actualNs: this.#clock.actualNs + this.#injectingNs };
    this.#injectingSinceNs = this.#injectingSinceNs === undefined ? this.#options.time.now() : undefined;
    this.version++;
  }

  get #injectingNs(): number {
    return this.#injectingSinceNs === undefined ? 0 : this.#options.time.now() - this.#injectingSinceNs;
  }

  /** Call when the healing of a fault begins. */
  noteHealing(): void {
    this.#healedNs = this.#options.time.now();
  }

  /** Ends the current wait, as when the clients' work is over. A fault that is still held gets no outcome. */
  stop(): void {
    if (this.#wait !== undefined) this.#endWait(this.#wait);
  }

  /** Stops the clock until the fault may begin. */
  #awaitBegin(fault: PacedFault): void {
    const { awaitReady } = this.#options;
    if (fault.until?.needsAllReady !== true || awaitReady === undefined) {
      // After a hold has timed out, the system may have no leader, so a long wait would be wasted.
      this.#beginWait({ fault, limitMs: this.#hasTimedOut ? LEARNED_LIMIT.minMs : WARM_UP.limitMs });
      return;
    }
    const readiness = new AbortController();
    this.#beginWait({ fault, limitMs: ALL_READY_LIMIT_MS, readiness: readiness.signal });
    this.#wait?.ended.addEventListener('abort', () => readiness.abort());
    // `#beginWait` may have ended the wait at once.
    if (this.#wait !== undefined) void awaitReady(readiness.signal).finally(() => readiness.abort());
  }

  /** A hold gets the full limit if it is likely to end in a failover, and otherwise a shorter, learned limit. */
  #chooseLimitMs({ until }: PacedFault, { leader }: HeldFault): number {
    // If no leader is known, the victim may still be a leader.
    const mayNeedFailover = leader !== undefined || !this.#options.leaders.hasSeenLeader;
    // In a chain, the other faults may prevent a failover. Outside a chain, earlier failovers say little, because the
    // failover after a partition may take much longer than the failover after a kill.
    const hasLearned = this.#slowestMs > 0 && until?.unitMs !== undefined;
    if (mayNeedFailover && !this.#hasTimedOut && !hasLearned) return FAILOVER_LIMIT_MS;
    const learnedMs = LEARNED_LIMIT.factor * this.#slowestMs;
    return Math.min(FAILOVER_LIMIT_MS, Math.max(LEARNED_LIMIT.minMs, learnedMs));
  }

  #beginWait(wanted: Omit<Wait, 'sinceNs' | 'ended'>): void {
    const wait = { ...wanted, sinceNs: this.#options.time.now(), ended: new Bell() };
    this.#wait = wait;
    this.version++;
    this.#update();
    void this.#poll(wait);
  }

  async #poll({ fault, held, sinceNs, ended }: Wait): Promise<void> {
    const { time, leaders, pollMs } = this.#options;
    const needsSuccess = held !== undefined && fault.until?.event === 'failover';
    while (!ended.aborted) {
      // Asking the nodes costs as much as an operation, and cannot end this wait before some node has served.
      if (!needsSuccess || held.hasServed) leaders.survey();
      this.#update();
      const waitedMs = (time.now() - sinceNs) / NANOS_PER_MS;
      await time.sleep(Math.max(pollMs, waitedMs / POLL_GAP_DIVISOR), ended);
    }
  }

  /** Ends the current wait if its event has happened, or if its limit is reached. */
  #update(): void {
    const wait = this.#wait;
    if (wait === undefined || this.#options.recovery().isWaiting) return;
    const waitedMs = (this.#options.time.now() - wait.sinceNs) / NANOS_PER_MS;
    if (wait.held !== undefined) this.#updateHold(wait, wait.held, waitedMs);
    else if (this.#isOutOfTime(wait.fault)) this.#endWait(wait);
    else if (this.#isReady(wait) || waitedMs >= wait.limitMs) this.#endWait(wait, this.#clock.stretch);
  }

  /** Whether the fault belongs to a chain that has fallen too far behind its planned times. */
  #isOutOfTime({ start = 0, until }: PacedFault): boolean {
    return until?.unitMs !== undefined && this.#options.time.now() - toNs(start) > toNs(PROLONGED_MS_MAX);
  }

  /** Whether the fault may begin: the system has data, and it either has a leader or seems to have none. */
  #isReady({ fault: { plan, standIn }, readiness }: Wait): boolean {
    const { leaders, time } = this.#options;
    if (readiness?.aborted === false) return false;
    if (this.#successes < WARM_UP.successes) return false;
    if (leaders.listLeading(this.#healedNs).length > 0) return true;
    const needsLeader = plan?.kind === 'leader' && standIn === undefined;
    const hasServedSinceHealing = this.#healedNs === undefined;
    const canBegin = !needsLeader && leaders.seemsLeaderless && hasServedSinceHealing;
    return canBegin && time.now() - this.#firstSuccessNs >= toNs(WARM_UP.leaderlessMs);
  }

  /** Ends the hold if its event has happened or its limit is reached, and reports the outcome. */
  #updateHold(wait: Wait, held: HeldFault, waitedMs: number): void {
    const { leaders, time, watchesKeys } = this.#options;
    const { victims, leader, keys } = held;
    const { event = 'failover', unitMs } = wait.fault.until ?? {};
    const successor = leaders.findSuccessor(victims, held.begunNs);
    const servesFunctions = this.#servesCommonFunctions(held);
    const serves = servesFunctions && keys?.isServed(time.now()) !== false;
    const hasNewLeader = leader !== undefined && successor !== undefined;
    // If a node that already leads one shard takes over another shard, only the keys show the failover.
    const hasFailedOver = hasNewLeader || keys?.hasFailedOver === true;
    const isServiceSufficient = serves || event === 'new-leader';
    const isReached = leader === undefined ? serves : hasFailedOver && isServiceSufficient;
    const awaitsOnlyKeys = servesFunctions && leader === undefined;
    const limitMs = awaitsOnlyKeys ? Math.min(wait.limitMs, KEYS_LIMIT_MS) : wait.limitMs;
    if (!isReached && waitedMs < limitMs) return;
    if (isReached && this.#mayBeFailingOverUnseen(wait, waitedMs)) return;

    const isFailover = isReached && hasFailedOver;
    if (isFailover) {
      this.#slowestMs = Math.max(waitedMs, this.#slowestMs);
      this.#fastestMs = Math.min(waitedMs, this.#fastestMs);
    }
    this.#hasTimedOut ||= !isReached;
    held.report({
      event,
      isReached,
      waitedMs: Math.round(waitedMs),
      leader,
      successor,
      ...(watchesKeys && { victims, isObserved: isFailover }),
    });
    this.#endWait(wait, this.#chooseStretch(unitMs));
  }

  /** Whether each common function has succeeded without the victims, or is no longer invoked by any client. */
  #servesCommonFunctions({ hasServed, unserved }: HeldFault): boolean {
    const { time, idleMs } = this.#options;
    const isIdle = (f: string): boolean =>
      time.now() - (this.#functions.get(f)?.invokedNs ?? 0) > toNs(idleMs);
    return hasServed && [...unserved].every(isIdle);
  }

  /** A chain follows the fastest failover, so that one failover that other faults delayed does not slow it down. */
  #chooseStretch(unitMs: number | undefined): number {
    if (unitMs === undefined || this.#fastestMs === Infinity) return 1;
    return Math.max(1, this.#fastestMs / unitMs);
  }

  /** Whether to keep holding although the system serves; see `PlannedWait.patienceMs`. */
  #mayBeFailingOverUnseen({ fault: { plan, patienceMs = 0 }, held }: Wait, waitedMs: number): boolean {
    const { leaders, time } = this.#options;
    if (held?.keys === undefined) return false;
    if (leaders.hasSeenLeader || waitedMs >= patienceMs) return false;
    if (held.keys.hasFailingKey) return true;
    // Only a partition can leave its victim serving. A success "at" a dead node means that the client routes by key.
    return plan?.family === 'partition' && !held.keys.haveVictimsStopped(time.now());
  }

  /**
   * Restarts the schedule's clock at the planned start of the fault.
   *
   * @param stretch how many times as slowly as planned the clock runs from now on
   */
  #endWait({ fault, held, ended }: Wait, stretch = 1): void {
    const { time, recovery } = this.#options;
    this.#clock = { plannedNs: toNs(fault.start ?? 0), actualNs: time.now() - recovery().delayNs, stretch };
    this.#readyFault = held === undefined ? fault : undefined;
    this.#wait = undefined;
    this.version++;
    ended.ring();
    this.#wake?.();
  }
}

function toNs(ms: number): number {
  return Math.round(ms * NANOS_PER_MS);
}
