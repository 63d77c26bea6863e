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

// Importing these from base/errors.ts would load one more module.
const EXIT_PASS = 0;
const EXIT_VIOLATION = 1;

/** An option, with its value if that chooses the algorithms. */
const OPTION = /(?<= )--(?:(?:model|checker|consistency)[ =][a-z-]+|[a-z-]+)/g;

/**
 * `words` are the command's arguments. Different options call different functions, so each set of options has its own
 * cache. The first violation replaces the cache of a pass, because explaining it calls many more functions.
 */
export function bundledCommandLine(words: readonly string[]): Pick<typeof CommandLine, 'main'> {
  const filename = `${import.meta.dirname}/main.bundle.js`;
  const source = readFileSync(filename, 'latin1');
  // V8 checks only the length of the source, so the name of the cache has the hash that ends the bundle.
  const digest = source.slice(source.lastIndexOf(' ') + 1);
  const options = new Set(words.join(' ').match(OPTION)?.sort());
  const name = [digest, ...options].join('').replaceAll(' ', '=');
  const readCache = (exitCode: number): Buffer | undefined =>
    readCached(`${name}.${exitCode}`, (bytes) => bytes);
  const violationCache = readCache(EXIT_VIOLATION);
  const script = new Script(source, { filename, cachedData: violationCache ?? readCache(EXIT_PASS) });
  process.once('exit', (code) => {
    // Only a check with a verdict has called the functions that the next one needs.
    if (code > EXIT_VIOLATION) return;
    const cachedCode = violationCache === undefined ? EXIT_PASS : EXIT_VIOLATION;
    const hasUsedCache = script.cachedDataRejected === false;
    if (!hasUsedCache || code > cachedCode)
      writeCached(`${name}.${Math.max(code, cachedCode)}`, script.createCachedData());
  });
  const load = script.runInThisContext() as (require: NodeJS.Require, url: string) => typeof CommandLine;
  const { main } = load(createRequire(filename), import.meta.url);
  return {
    async main(argv) {
      await main(argv);
      // Exits once the output is flushed. A normal exit would free the heap first, which costs a tenth of a short
      // check.
      process.stderr.write('', () => process.stdout.write('', (error) => error ?? process.exit()));
    },
  };
}
