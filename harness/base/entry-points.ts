/**
 * Resolves imports of `splitbrain` and its sub-paths in a user's files. A user's file needs no installation: wherever
 * it is, `import … from 'splitbrain'` loads the splitbrain that runs it, from its sources or as published. So user
 * code and engine share every class, and `instanceof` works. The same table of names is `exports` in package.json.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import module, { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { UsageError, didYouMean } from './errors.ts';
import { recordLoadedFile } from './loading/loaded-files.ts';
import { describeThrown } from './mistake.ts';
import { moduleBeside } from './module-url.ts';
import { guardExit, guardExitSync } from './threads/exit-guard.ts';

// The command's launcher finds a newer Node. A program that imports splitbrain skips the launcher, so check here too.
if (!('registerHooks' in module))
  throw new UsageError(
    `splitbrain needs Node 22.22 or newer, and this is ${process.versions.node}: run this program with a newer one`,
  );

/** The URL of the module behind each name that can be imported. */
export const ENTRY_POINTS: Readonly<Record<string, string | undefined>> = {
  splitbrain: moduleBeside(import.meta.url, '../index'),
  'splitbrain/checkers': moduleBeside(import.meta.url, '../../checkers/index'),
  'splitbrain/computation': moduleBeside(import.meta.url, '../../targets/computation'),
  'splitbrain/explore': moduleBeside(import.meta.url, '../api/explore'),
  'splitbrain/maelstrom': moduleBeside(import.meta.url, '../../targets/maelstrom/index'),
  'splitbrain/mocha': moduleBeside(import.meta.url, '../api/mocha'),
  'splitbrain/nemesis': moduleBeside(import.meta.url, '../../nemesis/index'),
  'splitbrain/primitives': moduleBeside(import.meta.url, '../api/primitives'),
  'splitbrain/reports': moduleBeside(import.meta.url, '../stock/reports'),
  'splitbrain/suite': moduleBeside(import.meta.url, '../api/suite'),
  'splitbrain/workloads': moduleBeside(import.meta.url, '../../targets/workloads/index'),
};

/** A line that only an ES module can have. */
const SAYS_IMPORT = /^(?:import\s*[\w{*'"]|export\s)/m;

let resolving = false;

/** Redirects all later imports of `splitbrain` and `splitbrain/…` in this process to this installation. */
export function leadNamesHere(): void {
  if (resolving) return;
  resolving = true;
  module.registerHooks({
    resolve(specifier, context, next) {
      const own = ENTRY_POINTS[specifier];
      if (own !== undefined) return { url: own, shortCircuit: true };
      return resolved(specifier, context.parentURL, () => {
        // Without this error, Node.js would report that the package splitbrain does not exist.
        if (/^splitbrain\/(?!package\.json$)/.test(specifier)) throw new Error(unknownPart(specifier));
        const found = next(specifier, context);
        if (found.url.startsWith('file:')) recordLoadedFile(fileURLToPath(found.url));
        return found;
      });
    },
    load(url, context, next) {
      // `npm init` writes "type": "commonjs", and files with `import` must still run beside such a package.json.
      const isMistaken =
        context.format === 'commonjs-typescript' && SAYS_IMPORT.test(readFileSync(new URL(url), 'utf8'));
      return next(url, isMistaken ? { ...context, format: 'module-typescript' } : context);
    },
  });
}

export function unknownPart(specifier: string): string {
  const known = Object.keys(ENTRY_POINTS);
  const parts = known.map((name) => name.replace('splitbrain/', ''));
  const meant = didYouMean(specifier.replace('splitbrain/', ''), parts);
  return `'${specifier}' is not a part of splitbrain${meant}; there are ${known.join(', ')}`;
}

/** Calls `resolve`. If it throws, adds the line of the import to the stack, because Node.js leaves that out. */
function resolved<T>(specifier: string, importer: string | undefined, resolve: () => T): T {
  try {
    return resolve();
  } catch (error) {
    if (error instanceof Error && importer?.startsWith('file:') === true)
      error.stack = `    at ${importer}:${lineOf(specifier, importer)}\n${error.stack ?? ''}`;
    throw error;
  }
}

/** The line on which a file imports this module, or 1 if no line shows it. */
function lineOf(specifier: string, importer: string): number {
  const lines = readFileSync(fileURLToPath(importer), 'utf8').split('\n');
  const isImport = (line: string): boolean =>
    [`'${specifier}'`, `"${specifier}"`].some((text) => line.includes(text));
  return 1 + Math.max(0, lines.findIndex(isImport));
}

/**
 * Imports a user's module, with `splitbrain` and `splitbrain/…` redirected to this installation. Rejects like
 * `import`, and also if the module calls `process.exit()` or never finishes loading.
 */
export async function importUserModule(url: string): Promise<Readonly<Record<string, unknown>>> {
  leadNamesHere();
  // An import cannot be aborted, and has nothing to clean up.
  const loaded = guardExit<unknown>((refused) => Promise.race([once(refused, 'abort'), import(url)]));
  return (await loaded) as Readonly<Record<string, unknown>>;
}

/** Loads a user's module synchronously, which works if it has no top-level await. Throws like `require`. */
export function requireUserModule(url: string): Readonly<Record<string, unknown>> {
  leadNamesHere();
  const require = createRequire(import.meta.url);
  return guardExitSync(() => require(fileURLToPath(url)) as Readonly<Record<string, unknown>>);
}

/** Explains why a module could not be loaded, with file and line. */
export function whyNotLoaded(error: unknown): string {
  const words = describeThrown(error);
  const name = / does not provide an export named '(\w+)'/.exec(words)?.[1];
  return name === undefined ? words : `${words}; if it is a type, write "type ${name}" in the import`;
}
