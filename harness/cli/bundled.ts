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

/** An option, with its value if that chooses the algorithms. */
const OPTION = /(?<= )--(?:(?:model|checker|consistency)[ =][a-z-]+|[a-z-]+)/g;

/**
 * `words` are the command's arguments. Other options call other functions, so each set of them has its own cache. The
 * first violation renews that cache, because its explanation calls many more.
 */
export function bundledCommandLine(words: readonly string[]): Pick<typeof CommandLine, 'main'> {
  const filename = `${import.meta.dirname}/main.bundle.js`;
  const source = readFileSync(filename, 'latin1');
  // V8 would take the cache of any other text of the same length.
  const digest = source.slice(source.lastIndexOf(' ') + 1);
  const options = new Set(words.join(' ').match(OPTION)?.sort());
  const name = [digest, ...options].join('').replaceAll(' ', '=');
  const explaining = readCached(`${name}.1`, (bytes) => bytes);
  const cachedData = explaining ?? readCached(`${name}.0`, (bytes) => bytes);
  const script = new Script(source, { filename, cachedData });
  process.once('exit', (code) => {
    const level = explaining === undefined ? 0 : 1;
    // Only a check with a verdict has called the functions that the next one needs.
    if (code <= 1 && (script.cachedDataRejected !== false || code > level))
      writeCached(`${name}.${Math.max(code, level)}`, script.createCachedData());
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
