/**
 * Caches the outlines of modules (rewrite.ts) on disk, because parsing an application's packages would dominate the
 * first run of each process. Most modules are parsed faster than a file is written, so each package has one cache file.
 */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { readCached, writeCached } from '../../../base/loading/cache.ts';
import { moduleBeside } from '../../../base/module-url.ts';
import { afterLastProgram } from './patches.ts';
import { outsideHost } from './resolve.ts';
import { type Outline, outlineModule } from './rewrite.ts';

/** By file, so a changed module replaces its entry. */
type Outlines = Partial<Record<string, { readonly digest: string; readonly outline: Outline }>>;

const PACKAGE = /^.*[\\/]node_modules[\\/](@[^\\/]+[\\/])?[^\\/]+/;

/** The outlines of each package or directory, by the name of its cache file. */
const groups = new Map<string, Outlines>();
const unsavedGroups = new Map<string, Outlines>();
let rewriterDigest: string | undefined;

export function readOutline(text: string, file: string, format: 'module' | 'commonjs'): Outline {
  rewriterDigest ??= hash('sha1', readFileSync(new URL(moduleBeside(import.meta.url, './rewrite'))));
  const name = `outlines-${hash('sha1', PACKAGE.exec(file)?.[0] ?? dirname(file))}`;
  const parse = (bytes: Buffer): Outlines => JSON.parse(String(bytes)) as Outlines;
  const group = groups.getOrInsertComputed(name, () => readCached(name, parse) ?? {});
  const digest = hash('sha1', rewriterDigest + format + text);
  if (group[file]?.digest === digest) return group[file].outline;
  const outline = parseOutline(text, file, format);
  group[file] = { digest, outline };
  if (unsavedGroups.size === 0) afterLastProgram(() => outsideHost(writeChanged));
  unsavedGroups.set(name, group);
  return outline;
}

function writeChanged(): void {
  for (const [name, group] of unsavedGroups) writeCached(name, JSON.stringify(group));
  unsavedGroups.clear();
}

function parseOutline(text: string, file: string, format: 'module' | 'commonjs'): Outline {
  try {
    return outlineModule(text, format);
  } catch (error) {
    const { loc, message } = error as Error & { loc?: { line: number } };
    if (loc === undefined) throw error;
    throw Object.assign(new SyntaxError(message), {
      stack: `SyntaxError: ${message}\n    at ${file}:${loc.line}`,
    });
  }
}
