/**
 * The option `setup` of a database: SQL, or a file that has it. The file is read only when a run needs it, because
 * every instance and the checkers' thread load the target too.
 */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { z } from 'zod';
import { UsageError, messageOf } from '../base/errors.ts';
import { Utf8Converter, encodingFault } from '../base/files/encoding.ts';
import { LIMITS } from '../base/limits.ts';
import { findCallingScript, pathOf } from '../base/stack.ts';

export const SETUP = z.union(
  [z.string(), z.instanceof(URL).refine(({ protocol }) => protocol === 'file:', 'expected a file: URL')],
  'expected SQL as one text, or the path or URL of a file',
);

/** No SQL is one word with a dot or a slash, or begins like a path. */
const PATH = /^(?!--)(?:[^\s;*(']*[./][^\s;*(']*|(?:\.{0,2}\/(?!\*)|file:|[a-z]:\\).*)$/i;

/**
 * The file that `setup` names, or undefined if it is SQL. Like an import, a relative path starts at the file that is
 * calling `definer`, such as `postgres`.
 */
export function findSetupFile(
  setup: string | URL | undefined,
  definer: (...given: never[]) => unknown,
): string | undefined {
  if (setup === undefined || !PATH.test(String(setup))) return undefined;
  return resolve(dirname(pathOf(findCallingScript(definer))), pathOf(String(setup)));
}

/**
 * The text of a file in UTF-8 or UTF-16, which may be compressed with gzip. Throws a UsageError that begins with
 * `name`.
 *
 * @param remedy how to write a dump that is text
 */
export function readSetupFile(file: string, name: string, remedy: string): string {
  const bytes = readBytes(file, name, remedy);
  if (bytes.length > LIMITS.text.most)
    throw new UsageError(
      `${name}: expected at most ${LIMITS.text.most / 2 ** 20} MiB of SQL; dump fewer rows`,
    );
  const converter = new Utf8Converter(name);
  const text = Buffer.concat([converter.take(bytes), converter.rest()]);
  const fault = encodingFault(text, false);
  if (fault === undefined) return text.toString();
  throw new UsageError(`${name}:${fault.line}: ${fault.message}; ${remedy}`);
}

function readBytes(file: string, name: string, remedy: string): Buffer {
  try {
    const bytes = readFileSync(file);
    return bytes[0] === 0x1f && bytes[1] === 0x8b ? gunzipSync(bytes) : bytes;
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    const why = isMissing ? 'there is no such file' : `cannot be read: ${messageOf(error)}; ${remedy}`;
    throw new UsageError(`${name}: ${why}`, { cause: error });
  }
}
