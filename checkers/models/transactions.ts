/** What the models with transactions share: a value for each key, and Jepsen's steps `[f, key, value]`. */
import { UsageError } from '../../harness/base/errors.ts';
import { canonical, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { show } from '../../harness/history/words.ts';
import type { ModelOperation } from './operation.ts';

/** Reads a transaction with the results of its reads. A crashed one has only its arguments. `forms` is for errors. */
export function transactionReader<Step>(
  forms: string,
  toStep: (f: Json, key: string, value: Json) => Step | undefined,
): (operation: ModelOperation) => readonly Step[] {
  const readStep = (item: Json): Step => {
    if (Array.isArray(item) && item.length === 3) {
      const [f, key, value] = item as unknown as readonly [Json, Json, Json];
      const step = toStep(f, typeof key === 'string' ? key : canonical(key), value);
      if (step !== undefined) return step;
    }
    const remedy = Array.isArray(item) ? '' : ' (if values are [key, steps], add --key tuple)';
    throw new UsageError(`txn takes a list of ${forms}, not ${show(item)}${remedy}`);
  };
  return ({ argument, result }) => {
    const steps = result ?? argument;
    if (!Array.isArray(steps)) throw new UsageError(`txn takes a list, not ${show(steps)}`);
    return (steps as readonly Json[]).map(readStep);
  };
}

export function initialObject(model: string, example: string, init: Json = null): JsonObject {
  if (init === null) return {};
  if (isJsonObject(init)) return init;
  throw new UsageError(
    `the initial value of ${model} must be an object such as ${example}, not ${show(init)}`,
  );
}
