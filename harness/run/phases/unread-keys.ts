/**
 * Tracks which keys the *final operations* of a run have not read yet. The final operations come after all faults are
 * healed, and should read every key that the clients have used (final.ts, which owns this class).
 */
import type { Json } from '../../base/json.ts';
import type { Operation } from '../../history/operation.ts';
import { toKeyId } from './key-id.ts';

export interface UnreadKey {
  /** The key. Undefined stands for all operations without a key. */
  readonly key: Json | undefined;
  /** The latest failure of a final operation on the key. Undefined if no final operation has reached the key. */
  readonly failure: Operation | undefined;
}

export class UnreadKeys {
  /** The used keys on which no final operation has succeeded yet, by `toKeyId`. */
  readonly #unread = new Map<string, UnreadKey>();
  #lastReadNs: number | undefined;
  /** Whether any final operation has had a key. If not, a single operation may have read all keys. */
  #hasKeyedOperations = false;

  get keys(): UnreadKey['key'][] {
    return [...this.#unread.values()].map(({ key }) => key);
  }

  /** When a final operation last succeeded on a key that was unread. */
  get lastReadNs(): number | undefined {
    return this.#lastReadNs;
  }

  /** Takes the key of each invocation before the final operations. */
  addUsed(key: Json | undefined): void {
    this.#unread.set(toKeyId(key), { key, failure: undefined });
  }

  /** Takes each invocation and each completion of the final operations. */
  addFinalEntry(entry: Operation): void {
    const { type, key, time } = entry;
    if (key !== undefined) this.#hasKeyedOperations = true;
    const keyId = toKeyId(key);
    const unread = this.#unread.get(keyId);
    if (type === 'invoke' || unread === undefined) return;
    if (type === 'ok') {
      this.#unread.delete(keyId);
      if (key !== undefined) this.#lastReadNs = time;
    } else this.#unread.set(keyId, { ...unread, failure: entry });
  }

  /**
   * The keys on which final operations have only failed. A workload may skip keys on purpose, so a key that no final
   * operation has reached is listed only if the final operations ran out of time.
   */
  list({ wasOutOfTime }: { wasOutOfTime: boolean }): UnreadKey[] {
    const listsUnreached = wasOutOfTime && this.#hasKeyedOperations;
    return [...this.#unread.values()].filter(
      ({ key, failure }) => failure !== undefined || (listsUnreached && key !== undefined),
    );
  }
}
