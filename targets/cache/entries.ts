/**
 * The memory of a cache server: values, and leases for keys whose value is missing. It follows "Scaling Memcache at
 * Facebook" (Nishtala and others, NSDI 2013).
 *
 * On a miss, one client gets a token and reads the store, while the others wait. The client then fills in the value
 * with its token. An invalidation in between cancels the token, because the client may have read the old value.
 *
 * For each value, the cache knows a time at which the value was certainly the latest, and serves the value for
 * `maxStalenessMs` after that time. Each response of the store advances that time. So values expire by themselves if
 * the store is silent or this node was paused.
 */
import { textBytes, type Json } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { Changed, Row } from './messages.ts';

export type Limits = {
  /** How long a value may be served after the last moment at which it was known to be the latest. */
  readonly maxStalenessMs: number;
  /** How long other clients wait for the client that has the token. */
  readonly leaseMs: number;
  /** The time to live of a value that comes without one. */
  readonly ttlMs: number;
  /** Number of keys, and the size of them and their values. The least recently used key is forgotten first. */
  readonly keysMax: number;
  readonly bytesMax: number;
};

export type Found =
  /** `stale`: the value was replaced a short time ago, and another client is fetching the new one. */
  | { readonly value: Json; readonly stale?: true }
  /** The value is missing. The client reads the store, and fills in the value with this token. */
  | { readonly token: string }
  /** The value is missing, and another client is fetching it. */
  | { readonly wait: true };

/** A value in the cache. Times are on the monotonic clock. */
export interface Copy extends Row {
  /** A time at which the value was known to be the latest. */
  readonly latestAt: number;
  readonly expires: number;
  readonly bytes: number;
  readonly isReplaced: boolean;
}

export interface Lease {
  readonly token: string;
  readonly since: number;
}

interface Slot {
  readonly copy?: Copy | undefined;
  readonly lease?: Lease | undefined;
}

/** The assertion about the sum of bytes reads all keys, so it leaves out larger caches. */
const CHECKED_KEYS_MAX = 16;

export class Entries {
  protected readonly now: () => number;
  readonly #limits: Limits;
  readonly #session: number;
  /** The least recently used key comes first. */
  readonly #slots = new Map<string, Slot>();
  /** The cache has heard of every change before this moment. */
  #heardAt = -Infinity;
  #tokens = 0;
  #bytes = 0;

  /** @param session part of each token, so that tokens of an earlier incarnation of this node are void */
  constructor(now: () => number, session: number, limits: Limits) {
    this.now = now;
    this.#session = session;
    this.#limits = limits;
  }

  get size(): number {
    return this.#slots.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get names(): string[] {
    return [...this.#slots.keys()];
  }

  find(name: string): Found {
    const { copy, lease } = this.#slots.get(name) ?? {};
    const now = this.now();
    const usable = copy !== undefined && this.#isUsable(copy, now) ? copy : undefined;
    if (usable !== undefined) this.#checkAge(usable, now);
    const isDistrusted = copy?.isReplaced === false && usable === undefined && now < copy.expires;
    sometimes(isDistrusted, 'a value is distrusted because the store is silent');
    if (usable !== undefined && !usable.isReplaced) {
      this.#put(name, { copy, lease });
      return { value: usable.value };
    }
    if (lease === undefined || now >= lease.since + this.#limits.leaseMs) return { token: this.lease(name) };
    sometimes(usable !== undefined, 'a replaced value is served as stale');
    return this.duringLease(lease, usable);
  }

  #checkAge({ latestAt, expires, isReplaced }: Copy, now: number): void {
    const isRecent = (time: number): boolean => now <= time + this.#limits.maxStalenessMs;
    const isFresh = isRecent(latestAt) || (!isReplaced && isRecent(this.#heardAt));
    always(isFresh, 'a value is served only while it is recent');
    always(now < expires, 'a value is served only within its time to live');
  }

  /** Grants a lease. A token that another client has for this key becomes void. */
  lease(name: string): string {
    const token = `${this.#session}/${++this.#tokens}`;
    this.#put(name, { ...this.#slots.get(name), lease: { token, since: this.now() } });
    return token;
  }

  /** Takes a value from the store, unless the token is void. Returns whether the value was taken. */
  fill(name: string, token: string, row: Row, ttlMs = this.#limits.ttlMs): boolean {
    const lease = this.validLease(name, token);
    sometimes(lease === undefined, 'a value comes with a void token');
    if (lease === undefined) return false;
    const latestToken = this.#slots.get(name)?.lease?.token;
    always(latestToken === token, 'a value is taken only with the latest token of its key');
    // The client read the store after it got the token, so the value is at least as recent as the lease. The time
    // to live counts from then too, so a fill that arrives late does not prolong it.
    const copy = {
      ...row,
      latestAt: lease.since,
      expires: lease.since + ttlMs,
      bytes: textBytes([name, row.value]),
      isReplaced: false,
    };
    this.#put(name, { copy });
    return true;
  }

  /** Applies the store's response to a request for changes, which this server sent at the time `asked`. */
  invalidate(changed: Changed, asked: number): void {
    if (changed === 'all') this.forget(() => true);
    for (const [name, version] of changed === 'all' ? [] : Object.entries(changed)) {
      const copy = this.#slots.get(name)?.copy;
      if (copy === undefined) this.#slots.delete(name);
      // A write through this cache is announced too, although the cache already has its value.
      else if (copy.version >= version) this.#slots.set(name, { copy });
      else this.#slots.set(name, { copy: { ...copy, latestAt: this.latestAt(copy), isReplaced: true } });
    }
    this.#checkInvalidated(changed);
    this.#heardAt = asked;
  }

  #checkInvalidated(changed: Changed): void {
    always(changed !== 'all' || this.#slots.size === 0, 'a server that has missed changes is empty');
    for (const [name, version] of changed === 'all' ? [] : Object.entries(changed)) {
      const { copy, lease } = this.#slots.get(name) ?? {};
      always(lease === undefined, 'an invalidation voids the token');
      const isOutdated = copy !== undefined && !copy.isReplaced && copy.version < version;
      always(!isOutdated, 'an invalidation marks an older value');
    }
  }

  forget(matches: (name: string) => boolean): void {
    for (const name of this.#slots.keys()) if (matches(name)) this.#remove(name);
  }

  /** The answer to a miss while another client has the token. */
  protected duringLease(_lease: Lease, replaced: Copy | undefined): Found {
    return replaced === undefined ? { wait: true } : { value: replaced.value, stale: true };
  }

  protected validLease(name: string, token: string): Lease | undefined {
    const { lease } = this.#slots.get(name) ?? {};
    return lease?.token === token ? lease : undefined;
  }

  protected latestAt({ latestAt, isReplaced }: Copy): number {
    return isReplaced ? latestAt : Math.max(latestAt, this.#heardAt);
  }

  #isUsable(copy: Copy, now: number): boolean {
    return now < copy.expires && now <= this.latestAt(copy) + this.#limits.maxStalenessMs;
  }

  /** Stores the slot as the most recently used one, and evicts keys until the cache is within its limits. */
  #put(name: string, slot: Slot): void {
    this.#remove(name);
    this.#slots.set(name, slot);
    this.#bytes += slot.copy?.bytes ?? 0;
    for (const leastRecentlyUsed of this.#slots.keys()) {
      if (this.#slots.size <= this.#limits.keysMax && this.#bytes <= this.#limits.bytesMax) break;
      sometimes(this.#slots.get(leastRecentlyUsed)?.lease !== undefined, 'a key with a lease is evicted');
      sometimes(this.#bytes > this.#limits.bytesMax, 'a key is evicted because of its bytes');
      this.#remove(leastRecentlyUsed);
    }
    this.#checkLimits(name, slot);
  }

  #checkLimits(used: string, { copy }: Slot): void {
    const { keysMax, bytesMax } = this.#limits;
    always(this.size <= keysMax && this.#bytes <= bytesMax, 'a server stays within its limits');
    const isTooLarge = (copy?.bytes ?? 0) > bytesMax;
    always(this.#slots.has(used) || isTooLarge, 'the key that was used last is evicted last');
    if (this.size > CHECKED_KEYS_MAX) return;
    const bytes = [...this.#slots.values()].reduce((sum, slot) => sum + (slot.copy?.bytes ?? 0), 0);
    always(bytes === this.#bytes, 'the count of bytes is the sum of the values');
  }

  #remove(name: string): void {
    this.#bytes -= this.#slots.get(name)?.copy?.bytes ?? 0;
    this.#slots.delete(name);
  }
}
