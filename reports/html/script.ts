/**
 * Bundles the script of a page with its libraries, only when a page needs it. Starting esbuild takes a tenth of a short
 * run, so the script is kept beside the compile cache of Node.js until one of its files changes.
 */
import { hash } from 'node:crypto';
import { statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type * as Esbuild from 'esbuild';
import { readCached, writeCached } from '../../harness/base/loading/cache.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { getOrInsert } from '../../harness/base/collections.ts';

interface Bundled {
  readonly script: string;
  /** The files that it was made from, each with the time of its last change. */
  readonly sources: readonly (readonly [file: string, changedMs: number | undefined])[];
}

const scripts = new Map<string, string>();

const changedMsOf = (file: string): number | undefined => statSync(file, { throwIfNoEntry: false })?.ctimeMs;

/**
 * The bundled script for the module at `path`, which is relative to the module `url`. The path has no extension,
 * because the sources are .ts files in a checkout and .js files in the published package.
 */
export function bundledScript(url: string, path: string): string {
  const entry = fileURLToPath(moduleBeside(url, path));
  return getOrInsert(scripts, entry, () => cachedScript(entry));
}

function cachedScript(entry: string): string {
  const name = `page-${hash('sha1', `${entry} ${String(changedMsOf(import.meta.filename))}`)}`;
  const kept = readCached(name, (bytes) => JSON.parse(bytes.toString()) as Bundled);
  if (kept?.sources.every(([file, changedMs]) => changedMsOf(file) === changedMs) === true)
    return kept.script;
  const made = bundle(entry);
  writeCached(name, JSON.stringify(made));
  return made.script;
}

/**
 * Uses `buildSync`, because `build` works in a child process that esbuild keeps. Ctrl-C in a terminal ends that
 * process too, and an interrupted run still has to write its reports.
 */
function bundle(entry: string): Bundled {
  const { buildSync } = createRequire(import.meta.url)('esbuild') as typeof Esbuild;
  const result = buildSync({
    entryPoints: [entry],
    bundle: true,
    write: false,
    metafile: true,
    absWorkingDir: import.meta.dirname,
    minify: true,
    format: 'iife',
    platform: 'browser',
    target: 'es2022',
    legalComments: 'eof',
    logLevel: 'silent',
    // Ignore the project's tsconfig.json: its settings are not for a browser.
    tsconfigRaw: {},
  });
  const files = Object.keys(result.metafile.inputs).map((file) => resolve(import.meta.dirname, file));
  return { script: result.outputFiles[0].text, sources: files.map((file) => [file, changedMsOf(file)]) };
}
