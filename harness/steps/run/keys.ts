/**
 * Sends the reads and updates of a run in steps, and tracks which keys were updated last and which node has returned
 * which key.
 *
 * Two rules make lost data visible. A later write would hide the loss of an earlier write, so a key gets only a few
 * updates. And each node is asked for the keys that it has not returned since their last update.
 */
import type { Random } from '../../base/random.ts';
import type { KeyOperations } from '../../generator/steppable.ts';
import type { Operation } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { StepClients } from './clients.ts';
import { Key } from './key.ts';

const RECENT_KEYS = 2;
/** The chance that a node's next update goes to the key of its previous update, if that has no known outcome. */
const UNCERTAIN_KEY_CHANCE = 0.5;

export class Keys {
  readonly #clients: StepClients;
  readonly #operationsOnKey: (index: number) => KeyOperations;
  readonly #all: Key[] = [];
  /** For each node, the key of its latest update, while that update is in flight or has an unknown outcome. */
  readonly #uncertain = new Map<NodeId, Key>();
  /** The keys that may hold data, in the order of their latest update. */
  readonly updated: Key[] = [];

  constructor(clients: StepClients, operationsOnKey: (index: number) => KeyOperations) {
    this.#clients = clients;
    this.#operationsOnKey = operationsOnKey;
  }

  create(): Key {
    const key = new Key(this.#operationsOnKey(this.#all.length), this.#all.length);
    this.#all.push(key);
    return key;
  }

  /** A key without data. A key whose updates were all refused still counts as new. */
  pickNew(): Key {
    return this.#all.find(({ updates, isExhausted }) => updates === 0 && !isExhausted) ?? this.create();
  }

  pickRecent(random: Random): Key {
    const recent = this.updated.slice(-RECENT_KEYS).filter(({ isExhausted }) => !isExhausted);
    return recent.length === 0 ? this.pickNew() : random.pick(recent);
  }

  pickToUpdate(node: NodeId, newKeyShare: number, random: Random): Key {
    // A node that has applied only part of an update may confuse it with the next update of that key.
    const uncertain = this.#uncertain.get(node);
    if (uncertain?.isUsedUp === false && random.chance(UNCERTAIN_KEY_CHANCE)) return uncertain;
    const recent = this.pickRecent(random);
    return recent.isUsedUp || random.chance(newKeyShare) ? this.pickNew() : recent;
  }

  /** A fault may cost these nodes their data, so they must return this many of the latest keys again. */
  forgetReads(nodes: readonly NodeId[], count: number): void {
    for (const key of this.updated.slice(-count)) for (const node of nodes) key.readAt.delete(node);
  }

  async read(node: NodeId, key: Key): Promise<Operation | undefined> {
    const completion = await this.#clients.perform(node, key, (draw) => key.takeRead(draw));
    if (completion?.type === 'ok') key.readAt.add(node);
    return completion;
  }

  async update(node: NodeId, key: Key, avoided: readonly string[] = []): Promise<Operation | undefined> {
    this.#uncertain.set(node, key);
    // The update counts from the moment it is sent. A refusal takes that back below.
    if (key.updates > 0) this.#removeFromUpdated(key);
    key.updates++;
    this.updated.push(key);
    const completion = await this.#clients.perform(node, key, (draw) => key.takeUpdate(draw, avoided));
    // Without a completion, the update was never sent, which counts as a refusal.
    const outcome = completion?.type ?? 'fail';
    if (outcome === 'info') key.unknownOutcomes++;
    else if (this.#uncertain.get(node) === key) this.#uncertain.delete(node);
    if (outcome === 'fail') {
      key.updates--;
      if (key.updates === 0) this.#removeFromUpdated(key);
    } else {
      // The key may have a new value, which no node has returned yet.
      key.readAt.clear();
    }
    return completion;
  }

  #removeFromUpdated(key: Key): void {
    this.updated.splice(this.updated.lastIndexOf(key), 1);
  }
}
