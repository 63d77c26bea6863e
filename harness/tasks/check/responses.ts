/** Compares responses with their requests while a file is read, whatever the property. */
import { REPEATS_MIN, ResponseCheck } from '../../../checkers/common/responses.ts';
import { models } from '../../../checkers/models/index.ts';
import { observeEntries, overrule, type Judgement, type CheckOptions } from './property.ts';
import type { CheckSource } from './reading/source.ts';

/** Runs the check. If it finds no violation, a response that differs from its request overrules its verdict. */
export async function checkWithResponses<Found extends Judgement & { readonly notes?: readonly string[] }>(
  source: CheckSource,
  { checker }: CheckOptions,
  check: (source: CheckSource) => Promise<Found>,
): Promise<Found> {
  const { model } = source;
  // A user's model sees both request and response, and gives them its own meaning.
  if (model !== undefined && !Object.hasOwn(models, model)) return check(source);
  const responses = new ResponseCheck();
  const found = await check(observeEntries(source, (batch) => responses.add(batch)));
  const mayReturnSums = (checker ?? model ?? '').endsWith('counter');
  const objection = responses.findObjection((_, repeats) => !mayReturnSums || repeats >= REPEATS_MIN);
  if (found.valid === false) return found;
  if (objection !== undefined) return overrule(found, objection.valid, objection.problem.explanation);
  const unchecked = responses
    .listWithResults()
    .map((f) => `the results of ${f} mean nothing to this check; to check them too, write a model`);
  return { ...found, notes: [...(found.notes ?? []), ...unchecked] };
}
