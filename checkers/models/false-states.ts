/**
 * Catches a model that tries to reject a result by returning `false` or `null`. The checker takes both for states, so
 * every step would be allowed, and a wrong history would pass. But both are also proper states of many models, so this
 * file has to guess which was meant.
 */
import { type Json, equal } from '../../harness/base/json.ts';
import { ModelError } from './guard.ts';
import { Choice, type Model, describeOperation, describeState } from './model.ts';
import type { ModelOperation } from './operation.ts';

interface Step {
  readonly initial: unknown;
  readonly before: unknown;
  readonly operation: ModelOperation;
  readonly after: false | null;
}

function isMeantAsRejection(model: Model, step: Step): boolean {
  const { initial, operation, after } = step;
  // The operation may have stored its argument, as `write false` does.
  if (operation.argument !== null && contains(operation.argument, after)) return false;
  // False is not a state of a model that starts with a number, say, unless it came from the result.
  const hasOtherType = after === false && initial !== null && typeof initial !== 'boolean';
  if (hasOtherType && !contains(operation.result, false)) return true;
  return followsOnlyWrongResults(model, step);
}

/** Throws a ModelError if the step's new state stands for a rejection. */
export function refuseFalseState(model: Model, step: Step): void {
  if (!isMeantAsRejection(model, step)) return;
  const { before, operation, after } = step;
  throw new ModelError(
    `the model ${model.name} returned ${after} for "${describeOperation(model, operation)}" in the state ` +
      `${describeState(model, before)}, which makes ${after} its next state. To reject a result, return undefined or ` +
      "reject('why')",
  );
}

function contains(value: Json | undefined, part: false | null): boolean {
  return (
    value === part ||
    (typeof value === 'object' && value !== null && Object.values(value).some((each) => contains(each, part)))
  );
}

/** Whether every wrong result leads to this state, although an unknown or a correct result leads to another. */
function followsOnlyWrongResults(model: Model, { before, operation, after }: Step): boolean {
  const stepWith = (result: Json | undefined): unknown => {
    try {
      return model.step(before, { ...operation, result });
    } catch {
      // The history never takes this step, so the model need not be ready for it.
      return undefined;
    }
  };
  const wrong = listOtherResults(operation.result).filter((result) => !equal(result, before as Json));
  if (wrong.length === 0 || wrong.some((result) => stepWith(result) !== after)) return false;
  const afterUnknown = stepWith(undefined);
  const isOtherState =
    afterUnknown !== after && afterUnknown !== undefined && !(afterUnknown instanceof Choice);
  // The correct result of a read is usually the state itself.
  return isOtherState || stepWith(before as Json) === before;
}

/** Results of the same type, among them an empty one, because a model may ask only whether a result is empty. */
function listOtherResults(result: Json | undefined): Json[] {
  if (typeof result === 'number') return [0, -1, result + 1000];
  if (typeof result === 'string') return ['', `${result}?`];
  return Array.isArray(result) ? [[], [...(result as Json[]), -1]] : [];
}
