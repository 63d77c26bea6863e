/**
 * Decides when a *hold* is over. pace.ts holds a fault, which means that it keeps the fault active, until other nodes
 * have taken over from the *victims*: the nodes that the fault has stopped or cut off. Three things show a takeover:
 *
 * - Another node has begun to lead (leader-watch.ts).
 * - Each common *function*, which is the `f` of an operation, has succeeded at a node that is not a victim.
 * - In a real system without a single leader, the recently used keys work again (key-watch.ts).
 *
 * A fault that has hit a leader waits for a failover. Any other fault waits only until the system serves.
 */
import type { Time } from '../../base/time.ts';
import type { Operation } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { Hold } from '../../store/results.ts';
import type { ClientActivity } from './client-activity.ts';
import type { KeyWatch } from './key-watch.ts';
import type { LeaderWatch } from './leader-watch.ts';

/** The longest wait for some keys while other keys are served. Their shard may have no replica that could take over. */
const KEYS_LIMIT_MS = 30_000;

/** The sources from which all holds of a run learn what the system does. */
interface HoldContext {
  /** The test's clock. */
  readonly time: Time;
  readonly leaders: LeaderWatch;
  readonly activity: ClientActivity;
  /** The functions that even a healthy node may refuse, such as `cas`. A hold does not wait for them. */
  readonly mayFail: readonly string[];
  /** A function that no client has invoked for this long has gone out of use. A hold does not wait for it either. */
  readonly idleNs: number;
}

interface HoldOptions {
  /** `new-leader` is reached as soon as a successor leads. `failover` also needs the system to serve. */
  readonly event: Hold['event'];
  readonly victims: readonly NodeId[];
  /** The victim that was leading. Undefined if the fault has hit no known leader. */
  readonly leader: NodeId | undefined;
  /** When the injection began. A node that has led since before that time is not a successor. */
  readonly injectionBegunNs: number;
  /** Undefined if keys are not watched. */
  readonly keys: KeyWatch | undefined;
  readonly isPartition: boolean;
  /** The hold ends after this time in any case. */
  readonly limitMs: number;
  /** How long the hold goes on, although the system serves, if a failover may be under way that nothing shows. */
  readonly patienceMs: number;
}

/** How a hold has ended. */
export interface HoldEnd {
  readonly outcome: Hold;
  /** Whether the hold has ended with a takeover, and not at its limit or just because the system serves. */
  readonly isFailover: boolean;
}

export class HeldFault {
  readonly #options: HoldOptions;
  readonly #context: HoldContext;
  /** The common functions that have not yet succeeded without the victims. */
  readonly #awaitedFunctions: Set<string>;
  #hasServed = false;

  constructor(options: HoldOptions, context: HoldContext) {
    const { activity, mayFail } = context;
    this.#options = options;
    this.#context = context;
    this.#awaitedFunctions = new Set(activity.listCommonFunctions().filter((f) => !mayFail.includes(f)));
  }

  get victims(): readonly NodeId[] {
    return this.#options.victims;
  }

  /** Whether any operation that began during the hold has succeeded without the victims. */
  get hasServed(): boolean {
    return this.#hasServed;
  }

  /** Takes each entry of a client during the hold, which began at `sinceNs`. */
  add(entry: Operation, sinceNs: number): void {
    const { type, f, node } = entry;
    const { activity, mayFail } = this.#context;
    if (!mayFail.includes(f)) this.#options.keys?.add(entry);
    const isAtVictim = node !== undefined && this.victims.includes(node);
    if (type !== 'ok' || isAtVictim || !activity.beganAfter(entry, sinceNs)) return;
    this.#hasServed = true;
    this.#awaitedFunctions.delete(f);
  }

  /** Returns how the hold ends now, or undefined if it must go on. */
  findEnd(waitedMs: number): HoldEnd | undefined {
    const { event, victims, leader, injectionBegunNs, keys } = this.#options;
    const successor = this.#context.leaders.findSuccessor(victims, injectionBegunNs);
    const hasNewLeader = leader !== undefined && successor !== undefined;
    // If a node that already leads one shard takes over another shard, only the keys show the failover.
    const hasFailedOver = hasNewLeader || keys?.hasFailedOver === true;
    const isReached = this.#isEventReached(hasFailedOver);
    const goesOn = isReached ? this.#mayBeFailingOverUnseen(waitedMs) : waitedMs < this.#findLimitMs();
    if (goesOn) return undefined;
    return {
      outcome: { event, isReached, waitedMs: Math.round(waitedMs), leader, successor },
      isFailover: isReached && hasFailedOver,
    };
  }

  #isEventReached(hasFailedOver: boolean): boolean {
    const { event, leader } = this.#options;
    if (leader === undefined) return this.#isServing();
    return hasFailedOver && (event === 'new-leader' || this.#isServing());
  }

  #isServing(): boolean {
    const { keys } = this.#options;
    if (!this.#servesCommonFunctions()) return false;
    return keys === undefined || keys.areAllServed(this.#context.time.now());
  }

  /** Whether each common function has succeeded without the victims, or is no longer invoked by any client. */
  #servesCommonFunctions(): boolean {
    const { time, activity, idleNs } = this.#context;
    const isInUse = (f: string): boolean => activity.wasInvokedSince(f, time.now() - idleNs);
    return this.#hasServed && ![...this.#awaitedFunctions].some(isInUse);
  }

  #findLimitMs(): number {
    const { leader, limitMs } = this.#options;
    const awaitsOnlyKeys = leader === undefined && this.#servesCommonFunctions();
    return awaitsOnlyKeys ? Math.min(limitMs, KEYS_LIMIT_MS) : limitMs;
  }

  /**
   * Without a known leader, a system can seem to serve before its failover: the clients may have abandoned the failing
   * keys, or a node that is cut off may still be serving its keys.
   */
  #mayBeFailingOverUnseen(waitedMs: number): boolean {
    const { keys, patienceMs, isPartition } = this.#options;
    const { leaders, time } = this.#context;
    if (keys === undefined || leaders.hasSeenLeader || waitedMs >= patienceMs) return false;
    if (keys.hasFailingKey) return true;
    // Only a partition can leave its victim serving. A success "at" a dead node means that the client routes by key.
    return isPartition && !keys.haveVictimsStopped(time.now());
  }
}
