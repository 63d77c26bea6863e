/**
 * The option `setup` of a database: SQL, or a file that has it. The file is read only when a run needs it, because
 * every instance and the checkers' thread load the target too.
 */
import { dirname, resolve } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { z } from 'zod';
import { readText } from '../base/read-text.ts';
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
 * The file may be compressed with gzip. Throws a UsageError that begins with `name`.
 *
 * @param remedy how to write a dump that is text
 */
export function readSetupFile(file: string, name: string, remedy?: string): string {
  const unpack = (bytes: Buffer): Buffer =>
    bytes[0] === 0x1f && bytes[1] === 0x8b ? gunzipSync(bytes) : bytes;
  return readText(file, name, { unpack, remedy });
}
