/**
 * The keys on which the many clients of a burst work at once (burst-load.ts). A key is *open* while it gets updates.
 * When it is used up and has been read once more, it is *closed*, and a new key takes its place.
 *
 * Several dozen keys are open at once, so that each shard has some, and many keys get updates on both sides of a fault.
 * After each fault, a key is read before it is updated again, because the update could hide a loss. Each node later
 * reads the closed keys back, and reads them all again after a fault has hit the node.
 */
import type { Random } from '../../base/random.ts';
import type { NodeId } from '../../node/program.ts';
import type { Key } from './key.ts';
import type { Keys } from './keys.ts';

/** The number of open keys. The first `hot` keys get an extra `hotShare` of the updates, so that clients contend. */
const OPEN_KEYS = { count: 40, hot: 4, hotShare: 0.25 };
/** A failover is most likely to lose the latest acknowledged updates. The pool remembers the keys of this many. */
const LATEST_KEYS = 4;
/** The lists from which a read takes its key, picked at random. A repeated entry is picked twice as often. */
const READ_SOURCES = ['latest', 'unread', 'unread', 'missed', 'missed'] as const;

export class KeyPool {
  readonly #keys: Keys;
  readonly #random: Random;
  readonly #open: Key[];
  /** For each node, the keys that were open when a fault last hit it. It had to catch up on their later updates. */
  readonly #missed = new Map<NodeId, readonly Key[]>();
  /** The keys that had updates before the latest fault, and have not been read since. */
  #unverified = new Set<Key>();
  #latest: readonly Key[] = [];

  constructor(keys: Keys, random: Random) {
    this.#keys = keys;
    this.#random = random;
    this.#open = Array.from({ length: OPEN_KEYS.count }, () => keys.create());
  }

  pickOpen(): Key {
    return this.#random.chance(OPEN_KEYS.hotShare) ? this.pickHot() : this.#random.pick(this.#open);
  }

  pickHot(): Key {
    return this.#open[this.#random.int(OPEN_KEYS.hot)];
  }

  pickLatest(): Key {
    return this.#latest.length === 0 ? this.pickHot() : this.#random.pick(this.#latest);
  }

  /** Picks a key that would show whether the node has lost data, or returns stale data. */
  pickToRead(node: NodeId): Key {
    const source = this.#random.pick(READ_SOURCES);
    if (source === 'latest') return this.pickLatest();
    const isUnread = (key: Key): boolean => !key.readAt.has(node) && !this.#open.includes(key);
    const closedKey = source === 'unread' ? this.#keys.updated.findLast(isUnread) : undefined;
    // It counts as read at once, so that the node's other clients take other keys.
    closedKey?.readAt.add(node);
    return closedKey ?? this.#random.pick(this.#missed.get(node) ?? this.#open);
  }

  /**
   * Whether the key must be read instead of updated. A used-up key stays open until it has been read. Otherwise the
   * clients would abandon the keys of a shard that is down, and would not see its failover.
   */
  needsRead(key: Key): boolean {
    return key.isUsedUp || this.#unverified.has(key);
  }

  /** Call when the key has had the read that `needsRead` asks for. Closes the key if it is used up. */
  markVerified(key: Key): void {
    this.#unverified.delete(key);
    if (key.isUsedUp && this.#open.includes(key)) this.#open[this.#open.indexOf(key)] = this.#keys.create();
  }

  noteAcknowledged(key: Key): void {
    this.#latest = [key, ...this.#latest.slice(0, LATEST_KEYS - 1)];
  }

  noteFault(victims: readonly NodeId[]): void {
    this.#unverified = new Set(this.#open.filter(({ updates }) => updates > 0));
    this.#keys.forgetReads(victims, Infinity);
    for (const node of victims) this.#missed.set(node, [...this.#open]);
  }
}
