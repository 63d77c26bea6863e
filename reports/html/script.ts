/**
 * Bundles the script of a page with its libraries, only when a page needs it. Starting esbuild takes a tenth of a short
 * run, so the script is kept beside the compile cache of Node.js until one of its files changes.
 */
import { createRequire } from 'node:module';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type * as Esbuild from 'esbuild';
import { createDerivedCache } from '../../harness/base/loading/cache.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';

const OWN_FILE = fileURLToPath(import.meta.url);

const scripts = new Map<string, string>();

/**
 * The bundled script for the module at `path`, which is relative to the module `url`. The path has no extension,
 * because the sources are .ts files in a checkout and .js files in the published package.
 */
export function bundledScript(url: string, path: string): string {
  const entry = fileURLToPath(moduleBeside(url, path));
  return scripts.getOrInsertComputed(entry, cachedScript);
}

function cachedScript(entry: string): string {
  const cache = createDerivedCache<string>(`page ${entry}`);
  const cached = cache.read();
  if (cached !== undefined) return cached;
  const { script, files } = bundle(entry);
  return cache.write(script, [OWN_FILE, ...files]);
}

/**
 * Uses `buildSync`, because `build` works in a child process that esbuild keeps. Ctrl-C in a terminal ends that
 * process too, and an interrupted run still has to write its reports.
 */
function bundle(entry: string): { script: string; files: string[] } {
  const { buildSync } = createRequire(import.meta.url)('esbuild') as typeof Esbuild;
  const result = buildSync({
    entryPoints: [entry],
    bundle: true,
    write: false,
    metafile: true,
    absWorkingDir: dirname(OWN_FILE),
    minify: true,
    format: 'iife',
    platform: 'browser',
    target: 'es2022',
    legalComments: 'eof',
    logLevel: 'silent',
    // Ignore the project's tsconfig.json: its settings are not for a browser.
    tsconfigRaw: {},
  });
  const files = Object.keys(result.metafile.inputs).map((file) => resolve(dirname(OWN_FILE), file));
  return { script: result.outputFiles[0].text, files };
}
