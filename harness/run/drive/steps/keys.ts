/**
 * The keys of a run in steps: which key the next operation takes, and which operation that is. A later write hides the
 * loss of an earlier write, and therefore the loop often writes a key only once. At each node, the loop reads the keys
 * that this node has not returned since their last update.
 */
import { getOrInsert } from '../../../base/collections.ts';
import { equal } from '../../../base/json.ts';
import type { Random } from '../../../base/random.ts';
import type { Invocation } from '../../../client/client.ts';
import type { Generator, OperationStep } from '../../../generator/generator.ts';
import type { KeyOperations } from '../../../generator/steppable.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';

/** A key with more updates, or more unknown outcomes, would be slow to check. */
const KEY_LIFE = { updates: 30, unknown: 4 };
/** A generator of updates may mix in reads, so it is asked this often for an operation that is not a read. */
const DRAWS_MAX = 4;
/** Keys skip up to this many updates, so that their first values differ, and a value of another key shows. */
const SKIP_PERIOD = 4;
/** A new server is asked for this many of the latest keys that it has not shown. */
const LATEST_READS = 3;
/** After a restart, a node is asked again for this many of the latest keys. */
const REREAD_KEYS = 4;

/** Returns a generator's next operation, with new random values at each call. */
export type Draw = (generator: Generator) => OperationStep | undefined;

export class Key {
  /** The updates that were not refused, including those in flight. */
  updates = 0;
  unknown = 0;
  operations: KeyOperations;
  /** Whether one of its generators has no more operations. */
  hasEnded = false;

  #toSkip: number;

  constructor(operations: KeyOperations, index: number) {
    this.#toSkip = index % SKIP_PERIOD;
    this.operations = operations;
  }

  get isUsedUp(): boolean {
    return this.hasEnded || this.updates >= KEY_LIFE.updates || this.unknown >= KEY_LIFE.unknown;
  }

  takeRead(draw: Draw): Invocation | undefined {
    return this.#take('reads', draw(this.operations.reads));
  }

  /** @param avoided further functions to avoid, such as those that a serving node may refuse */
  takeUpdate(draw: Draw, avoided: readonly string[]): Invocation | undefined {
    for (; this.#toSkip > 0; this.#toSkip--) this.#take('updates', draw(this.operations.updates));
    const { reads, updates } = this.operations;
    const read = draw(reads)?.operation;
    const isAvoided = ({ f, value }: Invocation): boolean =>
      avoided.includes(f) || (f === read?.f && equal(value, read.value));
    let step = draw(updates);
    for (let draws = 1; draws < DRAWS_MAX && step && isAvoided(step.operation); draws++) step = draw(updates);
    return this.#take('updates', step);
  }

  #take(part: 'reads' | 'updates', step: OperationStep | undefined): Invocation | undefined {
    if (step === undefined) this.hasEnded = true;
    else this.operations = { ...this.operations, [part]: step.next };
    return step?.operation;
  }
}

export class Keys {
  readonly #operationsOnKey: (index: number) => KeyOperations;
  readonly #all: Key[] = [];
  /** The keys that may hold data, the latest update last. */
  readonly #updated = new Set<Key>();
  readonly #unsettled = new Map<NodeId, Key>();
  readonly #shown = new Map<NodeId, Set<Key>>();

  constructor(operationsOnKey: (index: number) => KeyOperations) {
    this.#operationsOnKey = operationsOnKey;
  }

  /** A key whose updates were all refused is still new. */
  pickNew(): Key {
    const unused = this.#all.find(({ updates, hasEnded }) => updates === 0 && !hasEnded);
    if (unused !== undefined) return unused;
    const key = new Key(this.#operationsOnKey(this.#all.length), this.#all.length);
    this.#all.push(key);
    return key;
  }

  pickLatest(): Key {
    const latest = [...this.#updated].at(-1);
    return latest?.isUsedUp === false ? latest : this.pickNew();
  }

  pickRecent(random: Random): Key {
    const recent = [...this.#updated].slice(-2).filter(({ hasEnded }) => !hasEnded);
    return recent.length === 0 ? this.pickNew() : random.pick(recent);
  }

  /** The latest keys that the node has not shown, and a random older key. */
  pickUnshown(node: NodeId, random: Random): Key[] {
    const unshown = [...this.#updated].filter((key) => this.#shown.get(node)?.has(key) !== true);
    return [...unshown.splice(-LATEST_READS), ...(unshown.length === 0 ? [] : [random.pick(unshown)])];
  }

  /** The key of the node's latest update, if that has no known outcome. */
  findUnsettled(node: NodeId): Key | undefined {
    const key = this.#unsettled.get(node);
    return key?.isUsedUp === false ? key : undefined;
  }

  beginUpdate(node: NodeId, key: Key): void {
    this.#unsettled.set(node, key);
    key.updates++;
    this.#updated.delete(key);
    this.#updated.add(key);
  }

  endUpdate(node: NodeId, key: Key, outcome: Operation['type']): void {
    if (outcome === 'info') key.unknown++;
    else if (this.#unsettled.get(node) === key) this.#unsettled.delete(node);
    if (outcome !== 'fail') for (const shown of this.#shown.values()) shown.delete(key);
    else if (--key.updates === 0) this.#updated.delete(key);
  }

  noteShown(node: NodeId, key: Key): void {
    getOrInsert(this.#shown, node, () => new Set()).add(key);
  }

  /** Call when a fault hits the node, which may then forget what it has shown. */
  distrust(node: NodeId): void {
    for (const key of [...this.#updated].slice(-REREAD_KEYS)) this.#shown.get(node)?.delete(key);
  }
}
