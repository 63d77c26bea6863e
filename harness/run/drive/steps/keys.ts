/**
 * The keys of a run in steps, in which a loop chooses each operation (loop.ts). A `Key` takes the next read or update
 * from the workload's generators for that key. `Keys` chooses the key of each operation for chosen-load.ts.
 *
 * Two rules make lost data visible. A later write would hide the loss of an earlier write, so many keys are written
 * only once. And each node is asked for the keys that it has not returned since their last update.
 */
import { getOrInsert } from '../../../base/collections.ts';
import { equal } from '../../../base/json.ts';
import type { Random } from '../../../base/random.ts';
import type { Invocation } from '../../../client/client.ts';
import type { Generator, OperationStep } from '../../../generator/generator.ts';
import type { KeyOperations } from '../../../generator/steppable.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';

/** A key is used up after this many updates, or this many unknown outcomes. More would be slow to check. */
const KEY_LIFE = { updates: 30, unknown: 4 };
/** A generator of updates may also yield reads or unwanted operations, so it is asked up to this many times. */
const DRAWS_MAX = 4;
/** Key number `n` skips its first `n % 4` updates. So keys start with different values, and a mix-up of keys shows. */
const SKIP_PERIOD = 4;
/** A node that begins to serve gets reads of this many of the latest keys that it has not returned yet. */
const LATEST_READS = 3;
/** A "recent" key is one of this many keys that were updated last. */
const RECENT_KEYS = 2;
/** After a fault has hit a node, the node must return this many of the latest keys again. */
const REREAD_KEYS = 4;

/** Returns a generator's next operation, with new random values at each call. Undefined if the generator has none. */
export type Draw = (generator: Generator) => OperationStep | undefined;

export class Key {
  /** The number of updates that were not refused. `Keys` includes the updates in flight. */
  updates = 0;
  /** The number of updates whose outcome is unknown. */
  unknown = 0;
  /** The workload's generators for this key, in their current state. */
  operations: KeyOperations;
  /** Whether the generator of reads or of updates has run out of operations. */
  hasEnded = false;

  #updatesToSkip: number;

  constructor(operations: KeyOperations, index: number) {
    this.#updatesToSkip = index % SKIP_PERIOD;
    this.operations = operations;
  }

  get isUsedUp(): boolean {
    return this.hasEnded || this.updates >= KEY_LIFE.updates || this.unknown >= KEY_LIFE.unknown;
  }

  takeRead(draw: Draw): Invocation | undefined {
    return this.#take('reads', draw(this.operations.reads));
  }

  /**
   * Takes the next update. It tries to avoid reads and the `avoided` operations, but returns one if it finds no other.
   *
   * @param avoided operations by their `f`, such as the operations that even a healthy node may refuse
   */
  takeUpdate(draw: Draw, avoided: readonly string[]): Invocation | undefined {
    for (; this.#updatesToSkip > 0; this.#updatesToSkip--)
      this.#take('updates', draw(this.operations.updates));
    const { reads, updates } = this.operations;
    const read = draw(reads)?.operation;
    const isAvoided = ({ f, value }: Invocation): boolean =>
      avoided.includes(f) || (f === read?.f && equal(value, read.value));
    let step = draw(updates);
    for (let draws = 1; draws < DRAWS_MAX; draws++) {
      if (step === undefined || !isAvoided(step.operation)) break;
      step = draw(updates);
    }
    return this.#take('updates', step);
  }

  /** Advances one of the two generators past this step, and returns the step's operation. */
  #take(part: 'reads' | 'updates', step: OperationStep | undefined): Invocation | undefined {
    if (step === undefined) this.hasEnded = true;
    else this.operations = { ...this.operations, [part]: step.next };
    return step?.operation;
  }
}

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
    const unused = this.#keys.find(({ updates, hasEnded }) => updates === 0 && !hasEnded);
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

  pickRecent(random: Random): Key {
    const recent = [...this.#updated].slice(-RECENT_KEYS).filter(({ hasEnded }) => !hasEnded);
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
    key.updates++;
    this.#updated.delete(key);
    this.#updated.add(key);
  }

  endUpdate(node: NodeId, key: Key, outcome: Operation['type']): void {
    if (outcome === 'info') key.unknown++;
    else if (this.#uncertain.get(node) === key) this.#uncertain.delete(node);
    if (outcome === 'fail') {
      key.updates--;
      if (key.updates === 0) this.#updated.delete(key);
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
