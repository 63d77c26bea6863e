/**
 * Versions of values. A version is a counter, and the unique name of the write breaks ties. So versions are totally
 * ordered, and all nodes agree on the order.
 */
import type { Json, JsonObject } from '../../harness/base/json.ts';

/** A value with its version. `write` is the name of the write, which is unique in the cluster. */
export type Versioned = { readonly counter: number; readonly write: string; readonly value: Json };

export const UNWRITTEN: Versioned = { counter: 0, write: '', value: null };

export function isNewer(a: Versioned, b: Versioned): boolean {
  return a.counter > b.counter || (a.counter === b.counter && a.write > b.write);
}

export function versionedIn({ counter, write, value }: Partial<JsonObject>): Versioned | undefined {
  if (typeof counter !== 'number' || typeof write !== 'string' || value === undefined) return undefined;
  return { counter, write, value };
}

export function newestIn(answers: readonly JsonObject[]): Versioned {
  const values = answers.map(versionedIn).filter((value) => value !== undefined);
  return values.reduce((newest, value) => (isNewer(value, newest) ? value : newest), UNWRITTEN);
}
