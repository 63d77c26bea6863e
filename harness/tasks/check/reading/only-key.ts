/** `--only-key`. Operations are picked while the file is read, so only those of that key take memory. */
import { UsageError } from '../../../base/errors.ts';
import { canonical, type Json } from '../../../base/json.ts';
import type { Operation } from '../../../history/operation.ts';
import type { Batches } from './transforms.ts';

const KEYS_NAMED = 8;

/** Yields one batch. The key is given as the user's text and as its parsed value. Throws if it does not occur. */
export async function* filterByKey(path: string, text: string, parsed: Json, operations: Batches): Batches {
  const wanted = canonical(parsed);
  const found: Operation[] = [];
  /** Operations whose key is the typed text as a string. `7` selects the key "7" if no key is the number 7. */
  const matchingAsString: Operation[] = [];
  const others = new Set<string>();
  /** The open invocation of each process. Either it or its completion may leave out the key. */
  const open = new Map<Operation['process'], Operation>();
  for await (const batch of operations) {
    for (const operation of batch) {
      const { process, type } = operation;
      const invocation = type === 'invoke' ? undefined : open.get(process);
      if (type === 'invoke') open.set(process, operation);
      else open.delete(process);
      const key = invocation?.key === undefined ? operation.key : invocation.key;
      if (process === 'nemesis' || key === undefined) continue;
      const name = canonical(key);
      if (name !== wanted && key !== text) {
        if (others.size < KEYS_NAMED) others.add(name);
        continue;
      }
      const kept = name === wanted ? found : matchingAsString;
      // An invocation without a key was passed over when it was read. Its completion now shows that it belongs here.
      if (invocation !== undefined && invocation.key === undefined) kept.push({ ...invocation, key });
      kept.push(operation);
    }
  }
  const selected = found.length > 0 ? found : matchingAsString;
  if (selected.length === 0) {
    if (others.size === 0)
      throw new UsageError(`${path}: no operation has a key; if values are [key, value], add --key tuple`);
    const named = [...others, ...(others.size < KEYS_NAMED ? [] : ['…'])].join(', ');
    throw new UsageError(`${path}: no operation has the key ${wanted}; there are ${named}`);
  }
  yield selected.sort((a, b) => a.index - b.index);
}
