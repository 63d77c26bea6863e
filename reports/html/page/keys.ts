/**
 * The keys of an operation as its user knows them. A transaction names them in its steps. Its own field `key` only says
 * which transactions are checked together.
 */
import { canonical, type Json } from '../../../harness/base/json.ts';
import { hasSteps } from '../../../harness/history/formats/independent.ts';
import type { Operation } from '../../../harness/history/operation.ts';

export type Keyed = Pick<Operation, 'f' | 'value'> & { readonly key?: Json | undefined };

/** Whether the value is a list of steps such as `['r', key, null]`. In a `txn`, the steps may have any names. */
export function isTransaction(f: string, value: Json): value is readonly (readonly Json[])[] {
  if (!Array.isArray(value) || value.length === 0) return false;
  return f === 'txn' ? value.every((step) => Array.isArray(step) && step.length > 1) : hasSteps(value);
}

export function listKeys({ f, key, value }: Keyed): Json[] {
  if (isTransaction(f, value))
    return [...new Map(value.map(([, stepKey]) => [canonical(stepKey), stepKey])).values()];
  return key === undefined ? [] : [key];
}

/** A key as the reader types it. */
export function keyWords(key: Json): string {
  return typeof key === 'string' ? key.trim() : canonical(key);
}

/**
 * Tests whether an operation uses the typed key. It may be written as checkers print keys: in quotes, or as `[group,
 * key]` for a step of a transaction.
 */
export function matchKey(typed: string): (operation: Keyed) => boolean {
  const parsed = parseOrKeep(typed.trim());
  const names = [typed.trim(), keyWords(parsed)];
  const isNamed = (key: Json | undefined): boolean => key !== undefined && names.includes(keyWords(key));
  const pair = Array.isArray(parsed) && parsed.length === 2 ? parsed.map(keyWords) : undefined;
  return ({ f, key, value }) => {
    if (!isTransaction(f, value)) return isNamed(key);
    const inGroup =
      pair !== undefined && key !== undefined && keyWords(key) === pair[0] ? pair[1] : undefined;
    return value.some(
      ([, stepKey]) => isNamed(stepKey) || (inGroup !== undefined && keyWords(stepKey) === inGroup),
    );
  };
}

function parseOrKeep(text: string): Json {
  try {
    const parsed = JSON.parse(text) as Json;
    // Integers above 2^53 lose digits, and would then name another key.
    return typeof parsed === 'number' ? text : parsed;
  } catch {
    return text;
  }
}
