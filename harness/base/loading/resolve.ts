/**
 * Finds the file of an import as TypeScript does. Candidates are tried in esbuild's order, so that a module and the
 * bundle of a node program get the same file.
 */
import { existsSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { tryParseJson, tryReadFile } from '../attempt.ts';
import { isJsonObject } from '../json.ts';
import { readTsconfig } from './tsconfig.ts';

const EXTENSIONS = ['.tsx', '.ts', '.jsx', '.js', '.json'];

/** Undefined for a package, and if there is no such file. */
export function resolveSource(specifier: string, importer: string): string | undefined {
  if (/^\.\.?(\/|$)/.test(specifier) || isAbsolute(specifier)) {
    const path = resolve(dirname(importer), specifier);
    const namesDirectory = /(^|\/)\.{0,2}$/.test(specifier);
    return namesDirectory ? findIndex(path) : findSource(path);
  }
  return readTsconfig(importer).matchPaths?.(specifier).map(findSource).find(Boolean);
}

/** The file for a path that may lack its extension, name a directory, or end in `.js` instead of `.ts`. */
export function findSource(path: string): string | undefined {
  const candidates = [
    path,
    ...EXTENSIONS.map((extension) => path + extension),
    path.replace(/\.([cm]?)js$/, '.$1ts'),
    path.replace(/\.jsx?$/, '.tsx'),
  ];
  return candidates.find(isFile) ?? findIndex(path);
}

function findIndex(directory: string): string | undefined {
  const manifest = join(directory, 'package.json');
  const { main } = (tryParseJson(tryReadFile(manifest).trim()) ?? {}) as { main?: unknown };
  const entry = typeof main === 'string' ? resolve(directory, main) : '';
  // A `main` that names the directory itself, or a parent, would recurse for ever.
  const found = entry.length > directory.length ? findSource(entry) : undefined;
  return found ?? EXTENSIONS.map((extension) => join(directory, `index${extension}`)).find(isFile);
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}

/** Whether the extension or the nearest package.json calls the file an ES module. */
export function isDeclaredEsm(path: string): boolean {
  if (/\.m[jt]s$/.test(path)) return true;
  const directory = dirname(path);
  const manifest = tryParseJson(tryReadFile(join(directory, 'package.json')).trim());
  return isJsonObject(manifest)
    ? manifest['type'] === 'module'
    : directory !== path && isDeclaredEsm(directory);
}
