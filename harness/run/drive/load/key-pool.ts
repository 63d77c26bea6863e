/**
 * Chooses the key of each operation for the bursts of a run in steps on real nodes (burst-load.ts). A key is *open*
 * while it gets updates. When it is used up and has been read once more, it is *closed*, and a new key takes its place.
 *
 * Several dozen keys are open at once, so that each shard has some, and many keys get updates on both sides of a fault.
 * After each fault, a key is read before it is updated again, because the update could hide a loss. Each node later
 * reads the closed keys back, and reads them all again after a fault has hit the node.
 */
import { getOrInsert } from '../../../base/collections.ts';
import type { Random } from '../../../base/random.ts';
import type { KeyOperations } from '../../../generator/steppable.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import { Key } from './key.ts';

/** The number of open keys. The first `hot` keys get an extra `hotShare` of the updates, so that clients contend. */
const OPEN_KEYS = { count: 40, hot: 4, hotShare: 0.25 };
/** A failover is most likely to lose the latest acknowledged updates. The pool remembers the keys of this many. */
const LATEST_KEYS = 4;
/** The lists from which a read takes its key, picked at random. A repeated entry is picked twice as often. */
const READ_SOURCES = ['latest', 'unread', 'unread', 'missed', 'missed'] as const;

/** The keys that are worth reading at one node. */
interface Backlog {
  /** The closed keys that have not been read at the node, in the order in which they were closed. */
  unread: Key[];
  /** The keys that were open when a fault last hit the node. The node had to catch up on their later updates. */
  missed: readonly Key[];
}

export class KeyPool {
  readonly #operationsOnKey: (index: number) => KeyOperations;
  readonly #random: Random;
  readonly #open: Key[];
  readonly #closed: Key[] = [];
  readonly #backlogs = new Map<NodeId, Backlog>();
  /** The keys that had updates before the latest fault, and have not been read since. */
  #unverified = new Set<Key>();
  /** The keys of the latest acknowledged updates, the newest first. */
  #latest: readonly Key[] = [];

  constructor(operationsOnKey: (index: number) => KeyOperations, random: Random) {
    this.#operationsOnKey = operationsOnKey;
    this.#random = random;
    this.#open = Array.from(
      { length: OPEN_KEYS.count },
      (_, index) => new Key(operationsOnKey(index), index),
    );
  }

  pickOpen(): Key {
    return this.#random.chance(OPEN_KEYS.hotShare) ? this.pickHot() : this.#random.pick(this.#open);
  }

  pickHot(): Key {
    return this.#open[this.#random.int(OPEN_KEYS.hot)];
  }

  /** The key of one of the latest acknowledged updates. */
  pickLatest(): Key {
    return this.#latest.length === 0 ? this.pickHot() : this.#random.pick(this.#latest);
  }

  /** Picks a key that would show whether the node has lost data, or returns stale data. */
  pickToRead(node: NodeId): Key {
    const { unread, missed } = this.#getBacklog(node);
    const source = this.#random.pick(READ_SOURCES);
    if (source === 'latest') return this.pickLatest();
    const closedKey = source === 'unread' ? unread.pop() : undefined;
    return closedKey ?? this.#random.pick(missed);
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
    if (key.isUsedUp && this.#open.includes(key)) this.#close(key);
  }

  #close(key: Key): void {
    const index = this.#open.length + this.#closed.length;
    this.#open[this.#open.indexOf(key)] = new Key(this.#operationsOnKey(index), index);
    this.#closed.push(key);
    for (const { unread } of this.#backlogs.values()) unread.push(key);
  }

  /** @param outcome `ok` for a success, `fail` for a refusal, and `info` if the outcome is unknown */
  noteUpdate(key: Key, outcome: Operation['type']): void {
    if (outcome !== 'fail') key.countUpdate();
    if (outcome === 'info') key.countUnknownOutcome();
    if (outcome === 'ok') this.#latest = [key, ...this.#latest.slice(0, LATEST_KEYS - 1)];
  }

  /** Call when a fault has stopped or cut off these nodes. */
  noteFault(victims: readonly NodeId[]): void {
    this.#unverified = new Set(this.#open.filter(({ mayHaveData }) => mayHaveData));
    for (const node of victims) this.#backlogs.set(node, this.#createBacklog());
  }

  #getBacklog(node: NodeId): Backlog {
    return getOrInsert(this.#backlogs, node, () => this.#createBacklog());
  }

  #createBacklog(): Backlog {
    return { unread: [...this.#closed], missed: [...this.#open] };
  }
}
