/**
 * Sends single reads and updates for a simulated run in steps (sparse-load.ts, service-poller.ts). It performs each
 * operation through `StepClients`, and tells `Keys` the outcome, so that later choices of keys can depend on it.
 */
import type { Random } from '../../../base/random.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import type { StepClients } from './clients.ts';
import type { Key } from './key.ts';
import type { Keys } from './keys.ts';

/** The chance that a node's next update goes to the key of its previous update, if that has no known outcome. */
const UNCERTAIN_KEY_CHANCE = 0.5;

export class KeyRequests {
  readonly keys: Keys;
  readonly #clients: StepClients;
  readonly #newKeyShare: number;

  /** @param newKeyShare the chance that `pickKeyToUpdate` prefers a new key to a recent key */
  constructor(keys: Keys, clients: StepClients, newKeyShare: number) {
    this.keys = keys;
    this.#clients = clients;
    this.#newKeyShare = newKeyShare;
  }

  /** Returns whether the read succeeded. */
  async read(node: NodeId, key: Key): Promise<boolean> {
    const completion = await this.#clients.perform(node, key, (draw) => key.takeRead(draw));
    if (completion?.type === 'ok') this.keys.noteRead(node, key);
    return completion?.type === 'ok';
  }

  /**
   * Returns the completion if the update has succeeded.
   *
   * @param avoided the operations, by their `f`, that should not be picked
   */
  async update(node: NodeId, key: Key, avoided: readonly string[] = []): Promise<Operation | undefined> {
    this.keys.beginUpdate(node, key);
    const completion = await this.#clients.perform(node, key, (draw) => key.takeUpdate(draw, avoided));
    // Without a completion, the update was never sent, which counts as a refusal.
    this.keys.endUpdate(node, key, completion?.type ?? 'fail');
    return completion?.type === 'ok' ? completion : undefined;
  }

  pickKeyToUpdate(node: NodeId, random: Random): Key {
    // A node that has half done an update may confuse it with the next update of that key.
    const uncertain = this.keys.findUncertain(node);
    if (uncertain !== undefined && random.chance(UNCERTAIN_KEY_CHANCE)) return uncertain;
    const recent = this.keys.pickRecent(random);
    return recent.isUsedUp || random.chance(this.#newKeyShare) ? this.keys.pickNew() : recent;
  }
}
