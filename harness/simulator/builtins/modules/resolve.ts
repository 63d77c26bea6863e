/**
 * Resolves the specifiers of imports, and caches the results for the whole process. A user's file follows TypeScript's
 * rules first. Everything else is left to Node's own resolvers.
 */
import { realpathSync, statSync } from 'node:fs';
import module from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { messageOf } from '../../../base/errors.ts';
import { ENTRY_POINTS } from '../../../base/loading/entry-points.ts';
import { isUserFile, registerLoader } from '../../../base/loading/loader.ts';
import { findSource, resolveSource } from '../../../base/loading/resolve.ts';
import { runForNobody, runUnwatched } from '../../guard/blame.ts';
import { findWritten } from './written.ts';

/** Kept as data, because an error's stack would keep its host alive. */
interface ResolveFailure {
  readonly message: string;
  readonly code: unknown;
}

/** By importer and specifier. */
const importCache = new Map<string, Map<string, string | ResolveFailure>>();
const requireCache = new Map<string, Map<string, string | ResolveFailure>>();
/** The results for files of packages, which importers in one directory share. */
const packageCache = new Map<string, string>();

/** Runs work outside the host. Only the first load in a process does such work, so it must not affect the run. */
export function outsideHost<T>(work: () => T): T {
  return runForNobody(() => runUnwatched(work));
}

export function codedError(code: unknown, message: string): Error {
  return Object.assign(new Error(message), { code });
}

/** Returns a URL. Like `import.meta.resolve`, it does not need the file to exist. */
export function resolveImport(specifier: string, importer: string): string {
  return resolveCached(importCache, specifier, importer, () => {
    const source = findUserSource(specifier, importer);
    if (source !== undefined) return pathToFileURL(source).href;
    const url = resolveShared('import', specifier, importer, () => resolveWithNode(specifier, importer));
    if (!url.startsWith('file:') || !isUserFile(importer) || isFile(fileURLToPath(url))) return url;
    // Node.js has found the package, but the path in it is incomplete: `lodash/debounce`.
    const file = findSource(fileURLToPath(url));
    return file === undefined ? url : pathToFileURL(realpathSync(file)).href;
  });
}

/** Returns a path, or the name of a built-in module. */
export function resolveRequire(
  specifier: string,
  importer: string,
  options?: NodeJS.RequireResolveOptions,
): string {
  const key = options?.paths === undefined ? specifier : [specifier, ...options.paths].join('\0');
  try {
    return resolveCached(requireCache, key, importer, () => {
      const find = (): string => module.createRequire(importer).resolve(specifier, options);
      if (key !== specifier) return find(); // The caller has given its own search paths.
      return findUserSource(specifier, importer) ?? resolveShared('require', specifier, importer, find);
    });
  } catch (error) {
    const written = findWritten(specifier, importer);
    if (written === undefined) throw error;
    return written;
  }
}

export function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}

function resolveCached(
  cache: typeof importCache,
  specifier: string,
  importer: string,
  find: () => string,
): string {
  const known = cache.getOrInsertComputed(importer, () => new Map<string, string | ResolveFailure>());
  const found = known.getOrInsertComputed(specifier, () => {
    try {
      return outsideHost(find);
    } catch (error) {
      return { message: messageOf(error), code: (error as Partial<ResolveFailure>).code };
    }
  });
  if (typeof found === 'string') return found;
  // A missing path is not cached, because the program may still write the file.
  if (/^[./]/.test(specifier)) known.delete(specifier);
  throw codedError(found.code, found.message);
}

/** Asking Node.js is slow, and most files of a package import what others have imported before. */
function resolveShared(
  kind: 'import' | 'require',
  specifier: string,
  importer: string,
  find: () => string,
): string {
  if (isUserFile(importer)) return find();
  // `./x` in one directory and `../x` in its subdirectory get the same key.
  const [dots = ''] = /^(\.\.?\/)+/.exec(specifier) ?? [];
  const isBare = dots === '';
  const key = [kind, isBare, resolve(importer, '..', dots), specifier.slice(dots.length)].join('\0');
  return packageCache.getOrInsertComputed(key, find);
}

function findUserSource(specifier: string, importer: string): string | undefined {
  if (Object.hasOwn(ENTRY_POINTS, specifier)) return fileURLToPath(ENTRY_POINTS[specifier] ?? '');
  if (module.isBuiltin(specifier) || !isUserFile(importer)) return undefined;
  const file = resolveSource(specifier, importer);
  return file === undefined ? undefined : realpathSync(file);
}

/** `import.meta.resolve` takes another parent only under a flag, but a hook may change the parent. */
function resolveWithNode(specifier: string, importer: string): string {
  registerLoader();
  // With a query, the loader of users' modules does not take the parent for one of its own.
  const parentURL = `${pathToFileURL(importer).href}?`;
  const hooks = module.registerHooks({
    resolve: (name, context, next) => next(name, { ...context, parentURL }),
  });
  try {
    return import.meta.resolve(specifier);
  } finally {
    hooks.deregister();
  }
}
