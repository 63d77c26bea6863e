/** Reads a user's modules without loading them, so the result does not depend on what else a process has loaded. */
import { attempt, tryReadFile } from '../attempt.ts';
import { isSplitbrainFile } from './entry-points.ts';
import { resolveSource } from './resolve.ts';

const IMPORT = /\b(?:from|import|require)\s*\(?\s*["']([^"'\n]+)["']/g;
export const SOURCE = /\.(?:[cm]?[jt]sx?|py|rb|go|rs|java|kt|cs|php|exs?|c|cc|cpp)$/;

/** The texts of these modules and of all that they import, without packages. */
export function readModules(entries: readonly string[]): string[] {
  const files = new Set(entries);
  const texts: string[] = [];
  // The loop also visits the files that it adds.
  for (const file of files) {
    if (!SOURCE.test(file) || (isSplitbrainFile(file) && file !== entries[0])) continue;
    const text = tryReadFile(file);
    texts.push(text);
    for (const [, specifier] of text.matchAll(IMPORT)) {
      const imported = attempt(() => resolveSource(specifier, file));
      if (imported !== undefined) files.add(imported);
    }
  }
  return texts;
}
