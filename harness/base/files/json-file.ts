/** Reads JSON files that people keep and edit, however their editor has saved them. */
import { UsageError, messageOf } from '../errors.ts';
import type { Json } from '../json.ts';
import { LIMITS, withinLimit } from '../limits.ts';
import { printable } from '../words.ts';
import { readText } from '../read-text.ts';

/** Throws a UsageError that begins with `name`. */
export function readJson(file: string, name = file): unknown {
  return parseJson(readText(file, name), name, (error) => {
    const why = printable(messageOf(error).replaceAll(/\s+/g, ' '));
    throw new UsageError(`${name}: is not valid JSON: ${why}`, { cause: error });
  });
}

/**
 * The value of a user's text, or the result of `otherwise` if the text is no JSON. Throws a UsageError if the value is
 * nested so deeply that it would overflow the stack of the code that uses it.
 */
export function parseJson<Other>(
  text: string,
  name: string,
  otherwise: (error: unknown) => Other,
): Json | Other {
  let value: Json;
  try {
    value = JSON.parse(text) as Json;
  } catch (error) {
    return otherwise(error);
  }
  const descend = (part: unknown, depth: number): void => {
    if (typeof part !== 'object' || part === null) return;
    withinLimit(LIMITS.nesting, name, depth, 'more');
    for (const inner of Object.values(part)) descend(inner, depth + 1);
  };
  descend(value, 1);
  return value;
}
