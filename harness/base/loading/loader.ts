/**
 * Loads users' code: targets, node programs, models, jobs and configurations, in every process and thread.
 *
 * The hooks compile only the modules that are loaded through this file, and what those import. So a test runner keeps
 * its own loader for its own files.
 */
import { once } from 'node:events';
// A named import that an old Node.js lacks would fail before splitbrain can say which version it needs.
import module, {
  createRequire,
  type ResolveFnOutput,
  type ResolveHookContext,
  type ResolveHookSync,
} from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { types } from 'node:util';
import { tryReadFile } from '../attempt.ts';
import { getOrInsert } from '../collections.ts';
import { describeThrown } from '../mistake.ts';
import '../node-version.ts';
import { isOfPackage, userPlaceIn } from '../stack.ts';
import { guardExit, guardExitSync } from '../threads/exit-guard.ts';
import { type Compiled, TYPESCRIPT, compileModule } from './compile.ts';
import { ENTRY_POINTS, explainUnknownEntry, isSplitbrainFile } from './entry-points.ts';
import { createFacade } from './interop.ts';
import { recordLoadedFile } from './loaded-files.ts';
import { readParam, requireWithParameters } from './parameters.ts';
import { findSource, resolveSource } from './resolve.ts';
import { readTsconfig } from './tsconfig.ts';

export type Exports = Readonly<Record<string, unknown>>;

/** What must stay at the start of esbuild's output: the shebang, and directives such as "use strict". */
const PROLOGUE = /^(?:#!.*\n)?(?:\n?"use \w+";)*/;

/** The users' modules by URL. A module that Node.js runs as it is has no code here. */
const userModules = new Map<string, Compiled | undefined>();
/** The code that Node.js got from the hook. It lacks the modules that a test runner had loaded before. */
const servedSources = new Map<string, string>();
/** CommonJS modules with parameters, by URL. */
const parameterizedModules = new Map<string, Exports>();
let isRegistered = false;
/** Node.js runs an ES module once for each URL, so this number becomes a part of the URLs of users' modules. */
let generation = 0;
let isReloadable = true;

/**
 * Imports a user's module. Rejects like `import`, and also if the module calls `process.exit()` or never finishes
 * loading.
 */
export async function importUserModule(url: string): Promise<Exports> {
  registerLoader();
  // Node.js runs a CommonJS file only once, whatever the query of its URL.
  if (readParam(url) !== undefined && isCommonJs(url)) {
    const { cache } = createRequire(import.meta.url);
    return getOrInsert(parameterizedModules, url, () =>
      requireWithParameters(url, cache, () => requireUserModule(url)),
    );
  }
  // An import cannot be aborted, so it is abandoned if the module calls `process.exit()`.
  const exports = await guardExit<unknown>((refused) => Promise.race([once(refused, 'abort'), import(url)]));
  return unwrapCommonJs(exports as Exports);
}

function isCommonJs(url: string): boolean {
  if (parameterizedModules.has(url)) return true;
  return (userModules.get(url) ?? compileModule(fileURLToPath(url)))?.format !== 'module';
}

/** Loads a user's module synchronously, which works if it has no top-level await. Throws like `require`. */
export function requireUserModule(url: string): Exports {
  registerLoader();
  const exports = guardExitSync(() => createRequire(import.meta.url)(fileURLToPath(url)) as Exports);
  return unwrapCommonJs(types.isModuleNamespaceObject(exports) ? exports : { default: exports });
}

/** If an ES module was compiled to CommonJS, Node.js gives all its exports as the default export. */
export function unwrapCommonJs(exports: Exports): Exports {
  const inner = exports['default'] as Exports | null | undefined;
  return inner?.['__esModule'] === true ? inner : exports;
}

/** Whether `forgetUserModules` reaches all that users' files have loaded: only ES modules, and only by `import`. */
export function canReloadUserModules(): boolean {
  return isReloadable;
}

/** Makes the next import of each of a user's modules run it again. Packages stay as they are. */
export function forgetUserModules(): void {
  generation++;
  userModules.clear();
  servedSources.clear();
}

/** The code that V8 runs for a module, if that differs from its file. */
export function getCompiledSource(url: string): string | undefined {
  return servedSources.get(url);
}

/** For a script that another loader gives to V8. */
export function setCompiledSource(url: string, source: string): void {
  servedSources.set(url, source);
}

export function whyNotLoaded(error: unknown): string {
  const message = describeThrown(error);
  const name = / does not provide an export named '(\w+)'/.exec(message)?.[1];
  const place = error instanceof Error ? userPlaceIn(error.stack ?? '') : undefined;
  let hint: string | undefined;
  if (name === 'default') hint = 'import its exports by name, or write "import * as"';
  else if (name !== undefined) hint = `if it is a type, write "type ${name}" in the import`;
  return [message, hint, place && readTsconfig(place.file).problem].filter(Boolean).join('; ');
}

/** From this call on, every import of `splitbrain` and `splitbrain/…` in this thread gets this installation. */
export function registerLoader(): void {
  if (isRegistered) return;
  isRegistered = true;
  module.registerHooks({
    resolve(specifier, context, next) {
      const entry = ENTRY_POINTS[specifier];
      if (entry !== undefined) return { url: entry, shortCircuit: true };
      const found = withImportLine(specifier, context.parentURL, () => resolve(specifier, context, next));
      if (!found.url.startsWith('file:')) return found;
      recordLoadedFile(fileURLToPath(found.url));
      const { parentURL = '' } = context;
      const isUserImport = parentURL === import.meta.url || userModules.has(parentURL);
      if (!isUserImport) return found;
      const current = compileInGeneration(found, context);
      return redirectToFacade(specifier, context, current) ?? current;
    },
    load(url, context, next) {
      const code = userModules.get(url);
      if (code === undefined) return next(url, context);
      module.setSourceMapsSupport(true, module.getSourceMapsSupport());
      const source = code.format === 'commonjs' && isImport(context) ? useRealRequire(code) : code.source;
      servedSources.set(url, source);
      return { format: code.format, source, shortCircuit: true };
    },
  });
}

/**
 * If a hook supplies the code of an imported CommonJS module, early releases of Node 26 give it a `require` that
 * ignores the hooks, and so finds neither splitbrain nor TypeScript files. The replacement adds no line, so the source
 * map stays valid.
 */
function useRealRequire({ source }: Compiled): string {
  const assignment = "require = globalThis.process.getBuiltinModule('module').createRequire(__filename);";
  return source.replace(PROLOGUE, `$&${assignment}`);
}

const resolve: ResolveHookSync = (specifier, context, next) => {
  // Without this error, Node.js would report that the package splitbrain does not exist.
  if (/^splitbrain\/(?!package\.json$)/.test(specifier)) throw new Error(explainUnknownEntry(specifier));
  const { parentURL = '' } = context;
  if (!userModules.has(parentURL) || module.isBuiltin(specifier)) return next(specifier, context);
  const resolveFile = (file: string): ResolveFnOutput =>
    next(isImport(context) ? pathToFileURL(file).href : file, context);
  const source = resolveSource(specifier, fileURLToPath(parentURL));
  if (source !== undefined) return resolveFile(source);
  try {
    return next(specifier, context);
  } catch (error) {
    // Node.js has found the package, but the path in it is incomplete: `lodash/debounce`.
    const { url } = error as { url?: string };
    const file = url === undefined ? undefined : findSource(fileURLToPath(url));
    if (file === undefined) throw error;
    return resolveFile(file);
  }
};

function isImport({ conditions }: Pick<ResolveHookContext, 'conditions'>): boolean {
  return [...conditions].includes('import');
}

/** Installed packages count as the user's only if they are TypeScript, which Node.js refuses to run there. */
export function isUserFile(file: string): boolean {
  return !isOfPackage({ file }) || TYPESCRIPT.test(file);
}

/** Undefined for a file that Node.js runs as it is. */
export function compileUserModule(url: string): Compiled | undefined {
  const file = fileURLToPath(url);
  if (isSplitbrainFile(file) || !isUserFile(file)) return undefined;
  if (!userModules.has(url)) userModules.set(url, compileModule(file));
  return userModules.get(url);
}

/** Compiles a user's module. After `forgetUserModules`, it also gives the module a new URL, so that it runs again. */
function compileInGeneration(found: ResolveFnOutput, context: ResolveHookContext): ResolveFnOutput {
  const code = compileUserModule(found.url);
  if (!userModules.has(found.url)) return found;
  const isCachedByUrl = code?.format === 'module' && isImport(context);
  isReloadable &&= isCachedByUrl;
  if (generation === 0 || !isCachedByUrl) return found;
  const url = `${found.url}#${generation}`;
  userModules.set(url, code);
  return { ...found, url };
}

/** Undefined unless the import needs a facade, a generated module that adapts its exports (interop.ts). */
function redirectToFacade(
  specifier: string,
  context: ResolveHookContext,
  found: ResolveFnOutput,
): ResolveFnOutput | undefined {
  const { parentURL = '' } = context;
  const code = userModules.get(parentURL);
  if (code === undefined || !isImport(context) || context.importAttributes.type !== undefined)
    return undefined;
  const request = { specifier, importer: fileURLToPath(parentURL), code };
  const facade = createFacade(request, found, (file) => compileUserModule(pathToFileURL(file).href));
  return facade === undefined ? undefined : { url: `data:text/javascript,${encodeURIComponent(facade)}` };
}

function withImportLine<T>(specifier: string, importer: string | undefined, find: () => T): T {
  try {
    return find();
  } catch (error) {
    throw addImportLine(error, specifier, importer);
  }
}

/** Adds the line of the import to the error's stack, because Node.js omits it. Returns the error. */
export function addImportLine(error: unknown, specifier: string, importer: string | undefined): unknown {
  if (error instanceof Error && importer?.startsWith('file:') === true) {
    const lines = tryReadFile(fileURLToPath(importer)).split('\n');
    const index = lines.findIndex((line) => line.replaceAll('"', "'").includes(`'${specifier}'`));
    error.stack = `    at ${importer}:${1 + Math.max(0, index)}\n${error.stack ?? ''}`;
  }
  return error;
}
