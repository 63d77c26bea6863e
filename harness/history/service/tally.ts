/**
 * The counts in the service record (record.ts). An `Activity` is one kind of operation, such as `read`. It has a
 * `Tally` for each key, and both have a `Tally` for each node. Times are in nanoseconds since the start of the test.
 */
import { type Json, canonical } from '../../base/json.ts';
import type { Operation } from '../operation.ts';

/**
 * Tells nodes that serve side by side from a leader that changes. If n1, then n2 and then n1 again serve the same key
 * without a fault in between, that is a *switch back*. Nodes serve side by side if there are at least `min` such
 * switches, and if they make up this `share` of the successes. A leadership does not change nearly as often.
 */
const SWITCHES_BACK = { min: 3, share: 0.1 };
/** A node's rate of errors covers this many latest attempts. */
const ATTEMPTS_MAX = 30;

/** A key may be any JSON value. Equal keys get equal ids, and all operations without a key share one id. */
export const toKeyId = (key: Json | undefined): string => canonical(key ?? null);

export interface Call {
  readonly invoke: Operation;
  readonly completion: Operation;
  /** Whether no fault was active from the invocation to the completion. */
  readonly isFaultFree: boolean;
}

export interface Streak {
  readonly sinceNs: number;
  count: number;
  latest: Call;
  /**
   * The first failure with each message. A report dates an outage from the first failure with the outage's error,
   * and not from the timeouts during a fault before it.
   */
  readonly firstByMessage: Map<string, Operation>;
  /** How many of the failed operations ran while no fault was active. */
  faultFreeCount: number;
  readonly faultFreeByKind: Map<string, number>;
  /** How many failures occurred before any fault had begun or ended since the last success. */
  unprovokedCount: number;
}

export const measureStreakNs = ({ sinceNs, latest }: Streak): number => latest.completion.time - sinceNs;

export class Tally {
  /** Includes answers such as "sold out", except in the tally of a key. */
  successes = 0;
  errors = 0;
  faultFreeFailures = 0;
  /** The invocation of the latest operation that the system has performed. */
  served: Operation | undefined;
  /** The failures since the latest success. Undefined if there are none. */
  failing: Streak | undefined;
  /** The longest streak that a success has ended. */
  longestStreakNs = 0;
  /** When the latest success ended. */
  succeededNs = 0;

  /** Takes a response that shows that the system works. */
  addResponse({ completion }: Call): void {
    if (this.failing) this.longestStreakNs = Math.max(this.longestStreakNs, measureStreakNs(this.failing));
    this.failing = undefined;
    this.succeededNs = completion.time;
  }

  /** @param faultChangedNs when a fault last began or ended, or 0 before the first that could break something */
  addFailure(call: Call, { kind, message }: { kind: string; message: string }, faultChangedNs: number): void {
    const streak = (this.failing ??= {
      sinceNs: Math.max(call.invoke.time, this.succeededNs),
      count: 0,
      latest: call,
      firstByMessage: new Map<string, Operation>(),
      faultFreeCount: 0,
      faultFreeByKind: new Map<string, number>(),
      unprovokedCount: 0,
    });
    streak.count++;
    streak.latest = call;
    streak.firstByMessage.getOrInsert(message, call.completion);
    if ((this.served?.time ?? 0) >= faultChangedNs) streak.unprovokedCount++;
    if (!call.isFaultFree) return;
    this.faultFreeFailures++;
    streak.faultFreeCount++;
    streak.faultFreeByKind.set(kind, (streak.faultFreeByKind.get(kind) ?? 0) + 1);
  }
}

/** A call that has shown whether its node works. */
export interface Attempt extends Call {
  readonly works: boolean;
  /** The value of `NodeTally.workedNs` after this call. */
  readonly workedNs: number;
}

export class NodeTally extends Tally {
  readonly latestAttempts: Attempt[] = [];
  /** When the latest successful attempt began. */
  workedNs = -Infinity;
  /** When the latest call ended. */
  triedNs = 0;

  addAttempt(call: Call, works: boolean): void {
    if (works) this.workedNs = Math.max(this.workedNs, call.invoke.time);
    this.latestAttempts.push({ ...call, works, workedNs: this.workedNs });
    if (this.latestAttempts.length > ATTEMPTS_MAX) this.latestAttempts.shift();
  }
}

export class KeyTally extends Tally {
  readonly key: Json | undefined;
  readonly nodes = new Map<string, Tally>();
  /** When the first success ended. */
  firstServedNs: number | undefined;
  /** The last two different nodes that have served the key within one period without faults. */
  servers:
    | { readonly periodNs: number; readonly latest: string; readonly previous?: string | undefined }
    | undefined;

  constructor(key: Json | undefined) {
    super();
    this.key = key;
  }

  /** Whether some node has only failed on this key. Failures before the key's first success show only a slow start. */
  get hasNodeThatOnlyFails(): boolean {
    const { firstServedNs = Infinity } = this;
    return this.nodes
      .values()
      .some(({ served, failing }) => !served && failing && failing.latest.invoke.time > firstServedNs);
  }
}

/** One kind of operation. Transactions that only read are a kind of their own, because replicas may serve them. */
export class Activity extends Tally {
  readonly f: string;
  readonly isRead: boolean;
  /** By `toKeyId`. */
  readonly keys = new Map<string, KeyTally>();
  readonly nodes = new Map<string, NodeTally>();
  readonly refusals: Operation[] = [];
  calls = 0;
  /** When a client last invoked the operation. */
  invokedNs = 0;
  /** The node of the latest success. */
  servingNode: string | undefined;
  /** Whether some node only failed on a key before the first fault, as a follower does. */
  hasRoles = false;
  #isServedSideBySide = false;
  #faultFreeSuccesses = 0;
  #switchesBack = 0;

  constructor(f: string, isRead: boolean) {
    super();
    this.f = f;
    this.isRead = isRead;
  }

  /** Whether every node serves the operation, as in a leaderless store, and not one node at a time. */
  get areNodesEqual(): boolean {
    return this.#isServedSideBySide && !this.hasRoles;
  }

  /**
   * Takes a success that ran while no fault was active. Call it before `addResponse`, which resets the node's streak.
   *
   * @param periodNs when the last fault ended
   */
  addFaultFreeSuccess(key: KeyTally, node: string, periodNs: number): void {
    this.#faultFreeSuccesses++;
    const before = key.servers?.periodNs === periodNs ? key.servers : undefined;
    if (node === before?.latest) return;
    key.servers = { periodNs, latest: node, previous: before?.latest };
    // A node that has failed in between may be a leader that was deposed and elected again.
    if (node === before?.previous && this.nodes.get(node)?.failing === undefined) this.#switchesBack++;
    const switchesNeeded = Math.max(SWITCHES_BACK.min, SWITCHES_BACK.share * this.#faultFreeSuccesses);
    if (this.#switchesBack >= switchesNeeded) this.#isServedSideBySide = true;
  }
}
