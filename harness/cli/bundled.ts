/**
 * Loads the bundle of `splitbrain check` that build.js makes. The compile cache of Node.js keeps only the top level of
 * a module. This one keeps every function that a check has called, which saves a fifth of a short check's time.
 */
import type * as CommandLine from './main.ts';

// An `import` would load all that these modules offer, which takes several milliseconds.
const { readFileSync, renameSync, writeFileSync } = process.getBuiltinModule('node:fs');
const { createRequire, getCompileCacheDir } = process.getBuiltinModule('node:module');
const { Script } = process.getBuiltinModule('node:vm');

/** `words` are the command's arguments. Other options call other functions, so each set of them has its own cache. */
export function bundledCommandLine(words: readonly string[]): typeof CommandLine {
  const filename = `${import.meta.dirname}/main.bundle.js`;
  const source = readFileSync(filename, 'latin1');
  // V8 would take the cache of any other text of the same length.
  const digest = source.slice(source.lastIndexOf(' ') + 1);
  const options = new Set(words.flatMap((word) => /^--[a-z-]+/.exec(word) ?? []).sort());
  const directory = getCompileCacheDir();
  const file = directory && `${directory}/splitbrain-${digest}${[...options].join('')}`;
  const script = new Script(source, { filename, cachedData: ifPossible(file, (path) => readFileSync(path)) });
  if (script.cachedDataRejected !== false) {
    process.once('exit', (code) => {
      // Only a check with a verdict has called the functions that the next one needs.
      if (code > 1) return;
      ifPossible(file, (path) => {
        writeFileSync(`${path}.${process.pid}`, script.createCachedData(), { flag: 'wx', flush: true });
        renameSync(`${path}.${process.pid}`, path);
      });
    });
  }
  const load = script.runInThisContext() as (require: NodeJS.Require, url: string) => typeof CommandLine;
  return load(createRequire(filename), import.meta.url);
}

/** The command works without a cache too, as on a disk that is full or read-only. */
function ifPossible<T>(file: string | undefined, use: (file: string) => T): T | undefined {
  try {
    return file === undefined ? undefined : use(file);
  } catch {
    return undefined;
  }
}
