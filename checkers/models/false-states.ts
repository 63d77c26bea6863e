/**
 * Catches a model that rejects a result by returning `false` or `null`. Both are states to the checker, so every step
 * would be allowed, and a wrong history would pass. Both are also proper states of many models, so the type alone
 * decides only if the model's states have another type. Otherwise other results for the same step decide.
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

/** Throws a ModelError if the step's new state stands for a rejection. */
export function refuseFalseState(model: Model, step: Step): void {
  const { initial, before, operation, after } = step;
  if (contains(operation.argument, after) && operation.argument !== null) return;
  const hasOtherType = after === false && initial !== null && typeof initial !== 'boolean';
  const isRejection = hasOtherType
    ? !contains(operation.result, false) || isOnlyWrongResults(model, step)
    : isOnlyWrongResults(model, step);
  if (!isRejection) return;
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

/** Whether every wrong result leads to the same state, although the operation does not always lead there. */
function isOnlyWrongResults(model: Model, { before, operation, after }: Step): boolean {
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
  const unknown = stepWith(undefined);
  return (
    (unknown !== after && unknown !== undefined && !(unknown instanceof Choice)) ||
    stepWith(before as Json) === before
  );
}

/** Results of the same type, among them an empty one, because a model may ask only whether a result is empty. */
function listOtherResults(result: Json | undefined): Json[] {
  if (typeof result === 'number') return [0, -1, result + 1000];
  if (typeof result === 'string') return ['', `${result}?`];
  return Array.isArray(result) ? [[], [...(result as Json[]), -1]] : [];
}
