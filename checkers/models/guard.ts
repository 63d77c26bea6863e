/**
 * Calls a model's functions, which are a user's code. If one throws, the error names the model, the function and
 * the operation, so that a wrong model is not taken for a wrong history. With a UsageError a model reports a
 * malformed history or initial state. It passes through to the user, with the operation added.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { canonical, defined, type Json } from '../../harness/base/json.ts';
import { describeThrown } from '../../harness/base/mistake.ts';
import type { Model } from './model.ts';
import type { ModelOperation } from './operation.ts';

/** The model has a bug. The message names the model, the operation, and what the model did. */
export class ModelError extends Error {
  override readonly name = 'ModelError';
}

export class UnknownFunctionError extends UsageError {
  readonly f: string;

  constructor(f: string, message: string) {
    super(message);
    this.f = f;
  }
}

/** Runs `run`, which calls the model's function `what`. Turns what it throws into a ModelError or a UsageError. */
export function guarded<T>(
  model: Model,
  what: keyof Model,
  operation: ModelOperation | undefined,
  run: () => T,
): T {
  try {
    return run();
  } catch (error) {
    throw errorOfModel(model, what, operation, error);
  }
}

/** The error that `guarded` throws, for loops in which a closure for each operation would cost too much. */
export function errorOfModel(
  model: Model,
  what: keyof Model,
  operation: ModelOperation | undefined,
  cause: unknown,
): Error {
  const where = operation === undefined ? '' : ` for ${asText(operation)}`;
  if (cause instanceof UsageError) return new UsageError(`${cause.message}${where}`, { cause });
  return new ModelError(`${what} of the model ${model.name} threw${where}: ${describeThrown(cause)}`, {
    cause,
  });
}

export function refuseUnknown(model: Model, { f, invoked }: Pick<PlacedOperation, 'f' | 'invoked'>): void {
  if (Object.hasOwn(model.operations, f)) return;
  const known = Object.keys(model.operations).join(', ');
  throw new UnknownFunctionError(
    f,
    `operation ${invoked} is a "${f}", which the model ${model.name} does not support (it supports ${known}); ` +
      'choose a different model, or remove these operations from the history',
  );
}

export type PlacedOperation = ModelOperation & { readonly invoked: number };

/**
 * Adds the index of the operation to a model's refusal. Models do not know where their operations come from, so this
 * looks for one that the model refuses in the same words. Any other error is returned as it is.
 */
export function withPlace(
  error: unknown,
  { model, init }: { readonly model: Model; readonly init?: Json | undefined },
  operations: Iterable<PlacedOperation>,
): unknown {
  if (!(error instanceof UsageError)) return error;
  const state = guarded(model, 'init', undefined, () => model.init(init));
  for (const operation of operations) {
    try {
      model.step(state, operation);
      // An explanation also tries operations without their results.
      model.step(state, { ...operation, result: undefined });
    } catch (refusal) {
      if (!(refusal instanceof UsageError && error.message.startsWith(refusal.message))) continue;
      return new UsageError(`operation ${operation.invoked}: ${error.message}`, { cause: error });
    }
  }
  return error;
}

function asText({ f, argument, result, key }: ModelOperation): string {
  return canonical({ f, argument, ...defined({ result, key }) });
}
