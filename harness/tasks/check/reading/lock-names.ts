/**
 * The value of an `acquire` may be the name of the lock or of its holder, and the file does not say which. So unless
 * `--key` decides, a history with several such values is checked in both ways (rereading.ts).
 */
import { canonical, type Json } from '../../../base/json.ts';
import { LOCKING } from '../../../history/formats/fields/vocabulary.ts';
import { isClient, type Operation } from '../../../history/operation.ts';
import type { Batches, Transform } from './transforms.ts';

/** Finds out whether the values of a lock's operations may be keys. */
export class LockNames implements Transform {
  readonly #acquired = new Set<string>();
  /**
   * Whether a release had the value of an earlier acquire, which a request id never has. Undefined without a release.
   */
  #isReleasedByName: boolean | undefined;
  #isRuledOut = false;

  /** Complete after the last entry. */
  get mayBeKeys(): boolean {
    return !this.#isRuledOut && this.#isReleasedByName !== false && this.#acquired.size > 1;
  }

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      for (let at = 0; at < batch.length && !this.#isRuledOut; at++) this.#observe(batch[at]);
      yield batch;
    }
  }

  #observe(entry: Operation): void {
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
