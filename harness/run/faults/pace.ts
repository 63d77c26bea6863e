/**
 * Faults that wait for events. A fault with `until` stops the schedule's clock when it begins, and the clock goes on
 * when the other nodes have taken over. So the planned times of all later faults count from that event, and one
 * schedule suits a system that fails over in 400 ms and a system that needs 30 s. The clock also stops before such a
 * fault, until there is a leader to attack.
 *
 * This class turns planned times into the times of the run. A schedule without `until` keeps its planned times.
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
   * `failover`: each common operation has succeeded at the nodes that the fault spares. If it has hit the leader,
   * another node must lead too. `new-leader`: that other node leads, and may not have served yet.
   */
  event: untilEventShape,
  /**
   * For a step of a chain: the length of the failover for which the next times are planned. After a slower failover
   * they stretch by the same factor, and the chain ends early if it takes too long.
   */
  unitMs: z.number().positive().exactOptional(),
  /** Whether the fault begins only when all nodes are ready, so that a successor is at hand. */
  needsAllReady: z.boolean().exactOptional(),
});

export type Until = z.infer<typeof untilShape>;

export const FAILOVER_LIMIT_MS = 60_000;
/** The limit of a wait as a multiple of the slowest failover so far, and its least value. */
const LEARNED_LIMIT = { factor: 5, leastMs: 3000 };
/** Once waits have prolonged a run by this time, it skips the further steps of a chain. */
const PROLONGED_MS_MAX = 45_000;
/** Before the first attack, the clients give the system something to lose, and show whether it has a leader. */
const WARM_UP = { successes: 10, leaderlessMs: 1000, limitMs: 10_000 };
export const ALL_READY_LIMIT_MS = 30_000;
/** The longest wait for some keys while other keys are served. Their shard may have no replica. */
const KEYS_LIMIT_MS = 30_000;
/** A failover need not serve the functions with a smaller share of the successes. */
const COMMON_SHARE = 0.05;
/** A long wait polls less often, because the same precision matters less. */
const POLLS_PER_WAIT = 20;

export interface PlannedWait {
  readonly until?: Until;
  /** Replaces the limit that follows from the failovers so far. */
  readonly limitMs?: number;
  /**
   * How long to hold the fault if a failover may be under way although no leader is known and nothing shows it. That is
   * so while a node that is cut off goes on serving, and when the clients have left keys that fail.
   */
  readonly patienceMs?: number;
}

interface PacedFault extends PlannedWait {
  readonly start?: number;
  readonly plan?: { readonly family?: string; readonly kind: string };
  readonly standIn?: number;
}

export interface PaceOptions {
  /** The test's clock. */
  readonly time: Time;
  readonly leaders: LeaderWatch;
  readonly mayFail: readonly string[];
  /** Whether a failover must also serve the recent keys. Stored simulations would not repeat with that condition. */
  readonly watchesKeys?: boolean;
  /** The shortest time between two polls of the leader. */
  readonly pollMs: number;
  /** A function that no client has invoked for this long has gone out of use. */
  readonly idleMs: number;
  /** Resolves when all nodes are ready, or when the signal aborts. Never rejects. */
  readonly awaitReady?: ((signal: AbortSignal) => Promise<unknown>) | undefined;
  /** The waits for recovery move the schedule too. */
  readonly recovery: () => { readonly isWaiting: boolean; readonly delayNs: number };
}

interface Wait {
  readonly fault: PacedFault;
  readonly sinceNs: number;
  readonly limitMs: number;
  readonly ended: Bell;
  /** Present if the fault needs all nodes. Aborts when they are ready. */
  readonly unready?: AbortSignal;
  /** Absent while the fault waits to begin. */
  readonly attack?: Attack;
}

/** The moment at which an injection began. A real power failure can take longer than the election that it causes. */
export interface Injection {
  readonly begunNs: number;
  readonly leading: readonly NodeId[];
}

interface Attack {
  readonly begunNs: number;
  readonly victims: readonly NodeId[];
  readonly leader: NodeId | undefined;
  /** The functions that have not succeeded at the other nodes yet. */
  readonly unserved: Set<string>;
  hasServed: boolean;
  /** Absent if the system has a single leader, whose successor serves all keys. */
  readonly keys: KeyService | undefined;
  readonly report: (hold: Hold) => void;
}

export class Pace {
  /** Grows whenever planned times get another meaning. */
  version = 0;
  readonly #options: PaceOptions;
  readonly #functions = new Map<string, { successes: number; invokedNs: number }>();
  /** When each process has invoked its latest operation. */
  readonly #invokedNs = new Map<number, number>();
  readonly #recentKeys = new RecentKeys();
  /** Of the failovers so far. */
  #slowestMs = 0;
  #fastestMs = Infinity;
  #clock = { plannedNs: 0, actualNs: 0, stretch: 1 };
  #wait: Wait | undefined;
  #ready: PacedFault | undefined;
  #successes = 0;
  #firstSuccessNs = Infinity;
  #hasRunOut = false;
  /** When a fault was healed, if nothing has succeeded since. What was known of the leader before may be outdated. */
  #unprovenSinceNs: number | undefined;
  #injectedSinceNs: number | undefined;
  #wake: (() => void) | undefined;

  constructor(options: PaceOptions) {
    this.#options = options;
  }

  /** The nodes that the waiting fault has hit. Undefined unless a fault is in force and waits. */
  get victims(): readonly NodeId[] | undefined {
    return this.#wait?.attack?.victims;
  }

  /** Whether a fault is in force and waits, and an operation has succeeded at a node that it spares. */
  get hasServed(): boolean {
    return this.#wait?.attack?.hasServed === true;
  }

  /** How many times slower than planned the chain runs. During a wait, the time so far is a lower bound. */
  get stretch(): number {
    const { fault, sinceNs = 0 } = this.#wait ?? {};
    const waitedMs = (this.#options.time.now() - sinceNs) / NANOS_PER_MS;
    return Math.max(this.#clock.stretch, waitedMs / (fault?.until?.unitMs ?? Infinity));
  }

  /** Undefined while the clock stands before that time. */
  toActualNs(plannedNs: number): number | undefined {
    if (this.#wait !== undefined && plannedNs > toNs(this.#wait.fault.start ?? 0)) return undefined;
    const { plannedNs: fromNs, actualNs, stretch } = this.#clock;
    return (
      actualNs + this.#injectingNs + Math.round((plannedNs - fromNs) * (plannedNs > fromNs ? stretch : 1))
    );
  }

  /** When that planned time comes, if the present wait lasts to its limit. */
  toLatestNs(plannedNs: number): number {
    const { sinceNs = 0, limitMs = 0 } = this.#wait ?? {};
    return this.toActualNs(plannedNs) ?? sinceNs + toNs(limitMs) + plannedNs;
  }

  /** Calls `wake` whenever a wait ends, until the next call of this method. */
  listen(wake: () => void): void {
    this.#wake = wake;
  }

  /** Call when a fault with `until` is due. If it may not begin yet, the clock stops. */
  mayBegin(fault: PacedFault): boolean {
    if (this.#ready === fault) return true;
    if (this.#wait === undefined) this.#awaitBegin(fault);
    return this.#ready === fault;
  }

  whySkip(fault: PacedFault): string | undefined {
    return this.#isOutOfTime(fault) ? 'the failovers so far have used up the time of the run' : undefined;
  }

  /** Call when a fault with `until` has been injected. The clock stops, and `report` gets the outcome. */
  hold(fault: PacedFault, victims: readonly NodeId[], report: Attack['report'], injection?: Injection): void {
    const { leaders, mayFail, watchesKeys, time } = this.#options;
    // A fault of a follower may hit a deposed leader, which still claims to lead and needs no further successor.
    const { leading = [], begunNs = time.now() } = injection ?? {};
    const candidates = [...leaders.listLeading(), ...leading].slice(
      0,
      fault.plan?.kind === 'follower' ? 1 : undefined,
    );
    const leader = candidates.find((node) => victims.includes(node));
    const common = [...this.#functions].flatMap(([f, { successes }]) =>
      successes >= COMMON_SHARE * this.#successes && !mayFail.includes(f) ? f : [],
    );
    const hasOneLeader = leaders.hasSeenLeader && !leaders.hasManyLeaders;
    const keys = watchesKeys && !hasOneLeader ? this.#recentKeys.watch(victims, time.now()) : undefined;
    const attack = { victims, leader, begunNs, unserved: new Set(common), hasServed: false, keys, report };
    this.#beginWait({ fault, limitMs: fault.limitMs ?? this.#chooseLimitMs(fault, attack), attack });
  }

  add(entry: Operation): void {
    if (!isClient(entry)) return;
    const { process, type, f, time, node } = entry;
    const uses = getOrInsert(this.#functions, f, () => ({ successes: 0, invokedNs: time }));
    if (type === 'invoke') this.#invokedNs.set(process, (uses.invokedNs = time));
    if (!this.#options.mayFail.includes(f)) this.#wait?.attack?.keys?.add(entry);
    if (type !== 'ok') return;
    if (this.#options.watchesKeys) this.#recentKeys.addSuccess(entry);
    uses.successes++;
    this.#unprovenSinceNs = undefined;
    this.#successes++;
    this.#firstSuccessNs = Math.min(this.#firstSuccessNs, time);
    const { attack, sinceNs = 0 } = this.#wait ?? {};
    const isNew = (this.#invokedNs.get(process) ?? 0) > sinceNs;
    if (attack !== undefined && isNew && (node === undefined || !attack.victims.includes(node))) {
      attack.hasServed = true;
      attack.unserved.delete(f);
    }
    this.#update();
  }

  /** Resolves when the present wait has ended, if there is any. */
  async awaitEnd(): Promise<void> {
    const ended = this.#wait?.ended;
    if (ended !== undefined) await new Promise<void>((resolve) => ended.addEventListener('abort', resolve));
  }

  /** Call at the request of an injection, and again at its outcome. The clock stops in between. */
  noteInjection(): void {
    this.#clock = { ...this.#clock, actualNs: this.#clock.actualNs + this.#injectingNs };
    this.#injectedSinceNs = this.#injectedSinceNs === undefined ? this.#options.time.now() : undefined;
    this.version++;
  }

  get #injectingNs(): number {
    return this.#injectedSinceNs === undefined ? 0 : this.#options.time.now() - this.#injectedSinceNs;
  }

  noteHealing(): void {
    this.#unprovenSinceNs = this.#options.time.now();
  }

  /** Call when the clients' work has ended. A fault that still waits gets no outcome. */
  stop(): void {
    if (this.#wait !== undefined) this.#endWait(this.#wait, 1);
  }

  #awaitBegin(fault: PacedFault): void {
    const { awaitReady } = this.#options;
    if (fault.until?.needsAllReady !== true || awaitReady === undefined) {
      this.#beginWait({ fault, limitMs: this.#hasRunOut ? LEARNED_LIMIT.leastMs : WARM_UP.limitMs });
      return;
    }
    const unready = new AbortController();
    this.#beginWait({ fault, limitMs: ALL_READY_LIMIT_MS, unready: unready.signal });
    this.#wait?.ended.addEventListener('abort', () => unready.abort());
    if (this.#wait !== undefined) void awaitReady(unready.signal).finally(() => unready.abort());
  }

  #chooseLimitMs({ until }: PacedFault, { leader }: Attack): number {
    // Without a known leader, the victim may be a leader that nothing has shown.
    const mayNeedFailover = leader !== undefined || !this.#options.leaders.hasSeenLeader;
    // The other faults of a chain may prevent a failover. Elsewhere, a cut may take much longer than a kill did.
    const hasLearned = this.#slowestMs > 0 && until?.unitMs !== undefined;
    if (mayNeedFailover && !this.#hasRunOut && !hasLearned) return FAILOVER_LIMIT_MS;
    const learnedMs = LEARNED_LIMIT.factor * this.#slowestMs;
    return Math.min(FAILOVER_LIMIT_MS, Math.max(LEARNED_LIMIT.leastMs, learnedMs));
  }

  #beginWait(wanted: Omit<Wait, 'sinceNs' | 'ended'>): void {
    const wait = { ...wanted, sinceNs: this.#options.time.now(), ended: new Bell() };
    this.#wait = wait;
    this.version++;
    this.#update();
    void this.#poll(wait);
  }

  async #poll({ fault, attack, sinceNs, ended }: Wait): Promise<void> {
    const { time, leaders, pollMs } = this.#options;
    const needsSuccess = attack !== undefined && fault.until?.event === 'failover';
    while (!ended.aborted) {
      // A question costs as much as an operation, and its answer cannot end this wait before the others serve.
      if (!needsSuccess || attack.hasServed) leaders.survey();
      this.#update();
      await time.sleep(Math.max(pollMs, (time.now() - sinceNs) / NANOS_PER_MS / POLLS_PER_WAIT), ended);
    }
  }

  #update(): void {
    const wait = this.#wait;
    if (wait === undefined || this.#options.recovery().isWaiting) return;
    const waitedMs = (this.#options.time.now() - wait.sinceNs) / NANOS_PER_MS;
    if (wait.attack !== undefined) this.#updateAttack(wait, wait.attack, waitedMs);
    else if (this.#isOutOfTime(wait.fault)) this.#endWait(wait, 1);
    else if (this.#isReady(wait) || waitedMs >= wait.limitMs) this.#endWait(wait, this.#clock.stretch);
  }

  #isOutOfTime({ start = 0, until }: PacedFault): boolean {
    return until?.unitMs !== undefined && this.#options.time.now() - toNs(start) > toNs(PROLONGED_MS_MAX);
  }

  #isReady({ fault: { plan, standIn }, unready }: Wait): boolean {
    const { leaders, time } = this.#options;
    if (unready?.aborted === false) return false;
    if (this.#successes < WARM_UP.successes) return false;
    if (leaders.listLeading(this.#unprovenSinceNs).length > 0) return true;
    const needsLeader = plan?.kind === 'leader' && standIn === undefined;
    const canBegin = !needsLeader && leaders.seemsLeaderless && this.#unprovenSinceNs === undefined;
    return canBegin && time.now() - this.#firstSuccessNs >= toNs(WARM_UP.leaderlessMs);
  }

  #updateAttack(wait: Wait, attack: Attack, waitedMs: number): void {
    const { leaders, time, idleMs, watchesKeys } = this.#options;
    const { victims, leader, unserved, hasServed, keys } = attack;
    const { event = 'failover', unitMs } = wait.fault.until ?? {};
    const successor = leaders.findSuccessor(victims, attack.begunNs);
    const isIdle = (f: string): boolean =>
      time.now() - (this.#functions.get(f)?.invokedNs ?? 0) > toNs(idleMs);
    const servesFunctions = hasServed && [...unserved].every(isIdle);
    const serves = servesFunctions && keys?.isServed(time.now()) !== false;
    // A node that leads some shard already shows no change when it takes over another shard.
    const hasFailedOver = (leader !== undefined && successor !== undefined) || keys?.hasFailedOver === true;
    const isReached = leader === undefined ? serves : hasFailedOver && (serves || event === 'new-leader');
    const awaitsOnlyKeys = servesFunctions && leader === undefined;
    if (!isReached && waitedMs < Math.min(wait.limitMs, awaitsOnlyKeys ? KEYS_LIMIT_MS : Infinity)) return;
    if (isReached && this.#mayFailOverUnseen(wait, waitedMs)) return;
    const isFailover = isReached && hasFailedOver;
    if (isFailover) this.#slowestMs = Math.max(waitedMs, this.#slowestMs);
    this.#hasRunOut ||= !isReached;
    attack.report({
      event,
      isReached,
      waitedMs: Math.round(waitedMs),
      leader,
      successor,
      ...(watchesKeys && { victims, isObserved: isFailover }),
    });
    // A failover that other faults have delayed must not slow the whole chain down.
    if (isFailover) this.#fastestMs = Math.min(waitedMs, this.#fastestMs);
    this.#endWait(
      wait,
      unitMs === undefined || this.#fastestMs === Infinity ? 1 : Math.max(1, this.#fastestMs / unitMs),
    );
  }

  #mayFailOverUnseen({ fault: { plan, patienceMs = 0 }, attack }: Wait, waitedMs: number): boolean {
    const { leaders, time } = this.#options;
    if (attack?.keys === undefined || leaders.hasSeenLeader || waitedMs >= patienceMs) return false;
    // A client that routes by key also succeeds "at" a node that is down, so only a cut can leave its victim serving.
    return (
      attack.keys.hasFailingKey ||
      (plan?.family === 'partition' && !attack.keys.haveVictimsStopped(time.now()))
    );
  }

  #endWait({ fault, attack, ended }: Wait, stretch: number): void {
    const { time, recovery } = this.#options;
    this.#clock = { plannedNs: toNs(fault.start ?? 0), actualNs: time.now() - recovery().delayNs, stretch };
    this.#ready = attack === undefined ? fault : undefined;
    this.#wait = undefined;
    this.version++;
    ended.ring();
    this.#wake?.();
  }
}

function toNs(ms: number): number {
  return Math.round(ms * NANOS_PER_MS);
}
