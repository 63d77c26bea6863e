/**
 * Loads the bundle of `splitbrain check` that build.js makes. The compile cache of Node.js keeps only the top level of
 * a module. This one keeps every function that a check has called, which saves a fifth of a short check's time.
 */
import { readCached, writeCached } from '../base/loading/cache.ts';
import type * as CommandLine from './main.ts';

// An `import` would load all that these modules offer, which takes several milliseconds.
const { readFileSync } = process.getBuiltinModule('node:fs');
const { createRequire } = process.getBuiltinModule('node:module');
const { Script } = process.getBuiltinModule('node:vm');

/** `words` are the command's arguments. Other options call other functions, so each set of them has its own cache. */
export function bundledCommandLine(words: readonly string[]): Pick<typeof CommandLine, 'main'> {
  const filename = `${import.meta.dirname}/main.bundle.js`;
  const source = readFileSync(filename, 'latin1');
  // V8 would take the cache of any other text of the same length.
  const digest = source.slice(source.lastIndexOf(' ') + 1);
  const options = new Set(words.flatMap((word) => /^--[a-z-]+/.exec(word) ?? []).sort());
  const name = [digest, ...options].join('');
  const script = new Script(source, { filename, cachedData: readCached(name, (bytes) => bytes) });
  process.once('exit', (code) => {
    // Only a check with a verdict has called the functions that the next one needs.
    if (script.cachedDataRejected !== false && code <= 1) writeCached(name, script.createCachedData());
  });
  const load = script.runInThisContext() as (require: NodeJS.Require, url: string) => typeof CommandLine;
  const { main } = load(createRequire(filename), import.meta.url);
  return {
    async main(argv) {
      await main(argv);
      // Left to itself, Node.js would first take its heap apart, which costs a tenth of a short check's time.
      process.stderr.write('', () => process.stdout.write('', (error) => error ?? process.exit()));
    },
  };
}
