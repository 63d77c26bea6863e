/**
 * The value of an `acquire` may name the lock, or its holder. No file shows which, and the models ignore the value. So
 * a history with several such names is checked in both ways (rereading.ts), unless `--key` says where its keys are.
 */
import { canonical, type Json } from '../../../base/json.ts';
import { LOCKING } from '../../../history/formats/fields/vocabulary.ts';
import { isClient, type Operation } from '../../../history/operation.ts';
import type { Batches, Transform } from './transforms.ts';

/** Finds out whether the values of a lock's operations may be keys. */
export class LockNames implements Transform {
  readonly #acquired = new Set<string>();
  /** Whether some release has the value of an acquire. Ids of requests never do. */
  #isReleasedByName: boolean | undefined;
  #isRuledOut = false;

  /** Complete after the last entry. */
  get mayBeKeys(): boolean {
    return !this.#isRuledOut && this.#isReleasedByName !== false && this.#acquired.size > 1;
  }

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      for (let at = 0; at < batch.length && !this.#isRuledOut; at++) this.#take(batch[at]);
      yield batch;
    }
  }

  #take(entry: Operation): void {
    const { type, f, key, value } = entry;
    if (type !== 'invoke' || !isClient(entry)) return;
    if (!LOCKING.has(f) || key !== undefined || value === null) this.#isRuledOut = true;
    else if (f.startsWith('acquire')) this.#acquired.add(canonical(value));
    else this.#isReleasedByName ||= this.#acquired.has(canonical(value));
  }
}

/** `--key value`: the argument of each operation is its key. */
export function useValuesAsKeys(): Transform {
  const keys = new Map<Operation['process'], Json>();
  const withKey = (entry: Operation): Operation => {
    if (!isClient(entry)) return entry;
    if (entry.type === 'invoke') keys.set(entry.process, entry.value);
    return { ...entry, key: keys.get(entry.process) ?? null };
  };
  return {
    async *apply(batches) {
      for await (const batch of batches) yield batch.map(withKey);
    },
  };
}
