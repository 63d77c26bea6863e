/**
 * The keys of a run in steps on real nodes. Several dozen keys are open at once, so that each shard has some, and many
 * keys get updates on both sides of a fault. A key is read before its first update in each step, because that update
 * could hide a loss. Each node later reads the closed keys back, and reads them all again after a fault has hit it.
 */
import { getOrInsert } from '../../../../base/collections.ts';
import type { Random } from '../../../../base/random.ts';
import type { KeyOperations } from '../../../../generator/steppable.ts';
import type { Operation } from '../../../../history/operation.ts';
import type { NodeId } from '../../../../node/program.ts';
import { Key } from '../keys.ts';

/** A share of the updates goes to the first few open keys, so that clients contend. */
const OPEN_KEYS = { all: 40, hot: 4, hotShare: 0.25 };
/** A failover is most likely to lose the keys of this many latest acknowledgements. */
const LATEST_KEYS = 4;

/** What a node still has to show. */
interface Backlog {
  /** The closed keys that it has not read, the latest last. */
  unread: Key[];
  /** The keys that were open when a fault last hit it. It has had to merge its old state of them with newer updates. */
  missed: readonly Key[];
}

export class KeyPool {
  readonly #operationsOnKey: (index: number) => KeyOperations;
  readonly #random: Random;
  readonly #open: Key[];
  readonly #closed: Key[] = [];
  readonly #backlogs = new Map<NodeId, Backlog>();
  #unverified = new Set<Key>();
  #latest: readonly Key[] = [];

  constructor(operationsOnKey: (index: number) => KeyOperations, random: Random) {
    this.#operationsOnKey = operationsOnKey;
    this.#random = random;
    this.#open = Array.from({ length: OPEN_KEYS.all }, (_, index) => new Key(operationsOnKey(index), index));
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

  /** A key that would show what the node has lost, or has kept for too long. */
  pickToRead(node: NodeId): Key {
    const { unread, missed } = this.#getBacklog(node);
    const source = this.#random.pick(['latest', 'unread', 'unread', 'missed', 'missed']);
    if (source === 'latest') return this.pickLatest();
    return (source === 'unread' ? unread.pop() : undefined) ?? this.#random.pick(missed);
  }

  /**
   * Whether the key must be read before anything else. A key that is used up stays open until then. Otherwise the
   * clients would leave a shard that is down, and would not see its failover.
   */
  needsRead(key: Key): boolean {
    return key.isUsedUp || this.#unverified.has(key);
  }

  noteRead(key: Key): void {
    this.#unverified.delete(key);
    const slot = key.isUsedUp ? this.#open.indexOf(key) : -1;
    if (slot === -1) return;
    const index = this.#open.length + this.#closed.length;
    this.#open[slot] = new Key(this.#operationsOnKey(index), index);
    this.#closed.push(key);
    for (const { unread } of this.#backlogs.values()) unread.push(key);
  }

  noteUpdate(key: Key, outcome: Operation['type']): void {
    if (outcome !== 'fail') key.updates++;
    if (outcome === 'info') key.unknown++;
    if (outcome === 'ok') this.#latest = [key, ...this.#latest.slice(0, LATEST_KEYS - 1)];
  }

  noteFault(victims: readonly NodeId[]): void {
    this.#unverified = new Set(this.#open.filter(({ updates }) => updates > 0));
    for (const node of victims) this.#backlogs.set(node, this.#createBacklog());
  }

  #getBacklog(node: NodeId): Backlog {
    return getOrInsert(this.#backlogs, node, () => this.#createBacklog());
  }

  #createBacklog(): Backlog {
    return { unread: [...this.#closed], missed: [...this.#open] };
  }
}
