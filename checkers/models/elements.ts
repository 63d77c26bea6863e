/**
 * Common functions of queues, stacks and lists. They start with a list of elements, and a take or a peek that finds
 * no element returns nil. So nil cannot be an element: "took nil" and "found nothing" would look alike.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { equal, type Json } from '../../harness/base/json.ts';
import { show } from '../../harness/history/words.ts';
import type { ModelOperation } from './operation.ts';

export function initialList(model: string, init: Json = null): readonly Json[] {
  if (init === null) return [];
  if (Array.isArray(init)) return init as readonly Json[];
  throw new UsageError(`the initial value of ${model} must be a list such as [1, 2], not ${show(init)}`);
}

export function elementsOf(model: string, init?: Json): readonly Json[] {
  return initialList(model, init).map((element) => elementIn(model, element));
}

export function addedBy({ f, argument }: ModelOperation): Json {
  return elementIn(f, argument);
}

function elementIn(where: string, element: Json): Json {
  if (element === null)
    throw new UsageError(`${where}: nil is not a valid element, because it stands for "empty"`);
  return element;
}

/** Whether a take or a peek may have this result when `element` is next. An undefined `element` means empty. */
export function mayGive({ result }: ModelOperation, element: Json | undefined): boolean {
  return result === undefined || equal(result, element ?? null);
}

/** The operation in words: `enqueue 3`, `dequeue → empty`. */
export function describeAccess({ f, argument, result }: ModelOperation, adds: string): string {
  if (f === adds) return `${f} ${show(argument)}`;
  return `${f} → ${result === null ? 'empty' : show(result)}`;
}

/** The element that an operation added, took or saw. Empty if it found nothing or got no response. */
export function elementOf({ argument, result }: ModelOperation): readonly Json[] {
  return [argument ?? result ?? null].filter((element) => element !== null);
}
