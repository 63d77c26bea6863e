/** Reads JSON files that people keep and edit, however their editor has saved them. */
import { readFileSync } from 'node:fs';
import { UsageError, messageOf } from '../errors.ts';
import { encodingFault, Utf8Converter } from './encoding.ts';
import type { Json } from '../json.ts';
import { LIMITS, withinLimit } from '../limits.ts';
import { plural, printable } from '../words.ts';

/** The text of a file in UTF-8 or UTF-16, without a byte order mark. Throws a UsageError that begins with `name`. */
export function readText(file: string, name = file): string {
  return readUtf8(file, name).toString();
}

function readUtf8(file: string, name: string): Buffer {
  const converter = new Utf8Converter(name);
  try {
    const bytes = readFileSync(file);
    withinLimit(LIMITS.text, name, bytes.length, plural(bytes.length, 'byte'));
    return Buffer.concat([converter.take(bytes), converter.rest()]);
  } catch (error) {
    if (error instanceof UsageError) throw error;
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    const why = isMissing ? 'there is no such file' : `cannot be read: ${messageOf(error)}`;
    throw new UsageError(`${name}: ${why}`, { cause: error });
  }
}

/** Throws a UsageError that begins with `name`. */
export function readJson(file: string, name = file): unknown {
  const bytes = readUtf8(file, name);
  const fault = encodingFault(bytes, false);
  if (fault !== undefined) throw new UsageError(`${name}:${fault.line}: ${fault.message}`);
  return parseJson(bytes.toString(), name, (error) => {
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
