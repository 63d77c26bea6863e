/**
 * Writes JSON as EDN, so that the reader gets the same JSON back. `{"$set": […]}` becomes a set, and property names
 * become keywords where EDN allows that, as Clojure programs expect.
 */
import { isJsonObject, type Json } from '../../../../harness/base/json.ts';

const KEYWORD = /^[A-Za-z*!_?$%&=<>][\w*!?$%&=<>.+-]*(\/[A-Za-z*!_?$%&=<>][\w*!?$%&=<>.+-]*)?$/;
const INTEGER = /^(0|-?[1-9]\d{0,14})$/;

/** The value as EDN, on one line. */
export function writeEdn(value: Json): string {
  if (Array.isArray(value)) return `[${(value as readonly Json[]).map(writeEdn).join(' ')}]`;
  if (!isJsonObject(value)) return value === null ? 'nil' : JSON.stringify(value);
  const names = Object.keys(value);
  const set = value.$set;
  if (names.length === 1 && Array.isArray(set))
    return `#{${(set as readonly Json[]).map(writeEdn).join(' ')}}`;
  return `{${names.map((name) => `${writeName(name)} ${writeEdn(value[name] ?? null)}`).join(', ')}}`;
}

/** The name as a keyword, or as a string if it is not a valid keyword. */
export function writeKeyword(name: string): string {
  return KEYWORD.test(name) ? `:${name}` : JSON.stringify(name);
}

/** Keeps integers as integers: keys of Clojure's maps can have any type, but JSON has only strings. */
function writeName(name: string): string {
  return INTEGER.test(name) ? name : writeKeyword(name);
}
