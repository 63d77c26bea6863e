/**
 * Chooses the key of each operation in a simulated run *in steps*. Such a run sends only a few operations
 * after each fault, so their keys must be the keys most likely to show damage. `Keys` remembers which keys were updated
 * last, and which node has returned which key. key-requests.ts tells it about each operation.
 *
 * Two rules make lost data visible. A later write would hide the loss of an earlier write, so many keys are written
 * only once. And each node is asked for the keys that it has not returned since their last update.
 */
import { getOrInsert } from '../../../base/collections.ts';
import type { Random } from '../../../base/random.ts';
import type { KeyOperations } from '../../../generator/steppable.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import { Key } from './key.ts';

/** A node that begins to serve gets reads of this many of the latest keys that it has not returned yet. */
const LATEST_READS = 3;
/** A "recent" key is one of this many keys that were updated last. */
const RECENT_KEYS = 2;
/** After a fault has hit a node, the node must return this many of the latest keys again. */
const REREAD_KEYS = 4;

export class Keys {
  readonly #operationsOnKey: (index: number) => KeyOperations;
  readonly #keys: Key[] = [];
  /** The keys that may hold data, in the order of their latest update. */
  readonly #updated = new Set<Key>();
  /** For each node, the key of its latest update, while that update is in flight or has an unknown outcome. */
  readonly #uncertain = new Map<NodeId, Key>();
  /** For each node, the keys that it has returned since their latest update. */
  readonly #readAt = new Map<NodeId, Set<Key>>();

  constructor(operationsOnKey: (index: number) => KeyOperations) {
    this.#operationsOnKey = operationsOnKey;
  }

  /** A key without data. A key whose updates were all refused still counts as new. */
  pickNew(): Key {
    const unused = this.#keys.find(({ mayHaveData, isExhausted }) => !mayHaveData && !isExhausted);
    if (unused !== undefined) return unused;
    const key = new Key(this.#operationsOnKey(this.#keys.length), this.#keys.length);
    this.#keys.push(key);
    return key;
  }

  /** The key that was updated last, or a new key if that key is used up. */
  pickLatest(): Key {
    const latest = [...this.#updated].at(-1);
    return latest?.isUsedUp === false ? latest : this.pickNew();
  }

  /** One of the keys that were updated last, or a new key if none of them has operations left. */
  pickRecent(random: Random): Key {
    const recent = [...this.#updated].slice(-RECENT_KEYS).filter(({ isExhausted }) => !isExhausted);
    return recent.length === 0 ? this.pickNew() : random.pick(recent);
  }

  /** The latest keys that the node has not returned since their update, and one older such key at random. */
  pickUnreadAt(node: NodeId, random: Random): Key[] {
    const unread = [...this.#updated].filter((key) => this.#readAt.get(node)?.has(key) !== true);
    const latest = unread.slice(-LATEST_READS);
    const older = unread.slice(0, -LATEST_READS);
    return older.length === 0 ? latest : [...latest, random.pick(older)];
  }

  /** The key of the node's latest update, if that update has no known outcome and the key is not used up. */
  findUncertain(node: NodeId): Key | undefined {
    const key = this.#uncertain.get(node);
    return key?.isUsedUp === false ? key : undefined;
  }

  beginUpdate(node: NodeId, key: Key): void {
    this.#uncertain.set(node, key);
    key.countUpdate();
    // Adding the key again moves it to the end of the set.
    this.#updated.delete(key);
    this.#updated.add(key);
  }

  /** @param outcome `ok` for a success, `fail` for a refusal, and `info` if the outcome is unknown */
  endUpdate(node: NodeId, key: Key, outcome: Operation['type']): void {
    if (outcome === 'info') key.countUnknownOutcome();
    else if (this.#uncertain.get(node) === key) this.#uncertain.delete(node);
    if (outcome === 'fail') {
      key.uncountUpdate();
      if (!key.mayHaveData) this.#updated.delete(key);
    } else {
      // The key may have a new value, which no node has returned yet.
      for (const readKeys of this.#readAt.values()) readKeys.delete(key);
    }
  }

  noteRead(node: NodeId, key: Key): void {
    getOrInsert(this.#readAt, node, () => new Set()).add(key);
  }

  /** Call when a fault hits the node. The node may lose its latest data, so those keys must be read there again. */
  forgetReads(node: NodeId): void {
    for (const key of [...this.#updated].slice(-REREAD_KEYS)) this.#readAt.get(node)?.delete(key);
  }
}
