/**
 * The model of a transactional store whose values may repeat, be null or be deleted. The checker `isolation` cannot
 * judge such a history, because it needs each value to be written once. A history is strictly serializable if it is
 * linearizable with whole transactions as its operations.
 */
import { canonical, equal, type Json, type JsonObject } from '../../harness/base/json.ts';
import { defineModel } from '../models/model.ts';

type Steps = readonly (readonly [f: 'r' | 'w' | 'append' | 'delete', key: Json, value: Json])[];

/** Whether the response has the steps of the request, in their order. Only the values of reads may differ. */
function echoesSteps(steps: Steps, response: Json): boolean {
  if (!Array.isArray(response) || response.length !== steps.length) return false;
  return steps.every(([f, key, value], at) => {
    const given = (response as readonly Json[])[at];
    return Array.isArray(given) && equal(given, [f, key, f === 'r' ? (given as readonly Json[])[2] : value]);
  });
}

export const transactionalStore = defineModel<JsonObject>({
  name: 'transactional-store',
  summary: 'values and lists under keys, which transactions read, write, append to and delete',
  operations: { txn: 'takes steps with r, w, append and delete, and returns them with the values read' },
  init: () => ({}),
  step(before, { argument, result }) {
    if (result !== undefined && !echoesSteps(argument as unknown as Steps, result)) return undefined;
    const values = { ...before };
    for (const [f, key, value] of (result ?? argument) as unknown as Steps) {
      const name = canonical(key);
      const held = values[name] ?? null;
      if (f === 'r') {
        if (result !== undefined && !equal(held, value)) return undefined;
      } else if (f === 'append') {
        if (held !== null && !Array.isArray(held)) return undefined;
        values[name] = [...((held ?? []) as readonly Json[]), value];
      } else {
        values[name] = f === 'w' ? value : null;
      }
    }
    return values;
  },
  pure: ({ argument }) => (argument as unknown as Steps).every(([f]) => f === 'r'),
});
