/**
 * Compiles a user's file with esbuild, for Node.js and for the bundles of node programs.
 *
 * A file's syntax decides its format, and not `type` in package.json: a target needs `import.meta.url`, and may have a
 * top-level await, in a CommonJS project too. As in Vitest, an ES module also gets the variables of CommonJS.
 */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Esbuild from 'esbuild';
import { readCached, writeCached } from './cache.ts';
import { compileWithMetadata } from './decorator-metadata.ts';
import { isSplitbrainFile } from './entry-points.ts';
import { readTsconfig } from './tsconfig.ts';

export interface Compiled {
  readonly format: 'module' | 'commonjs';
  /** Ends with its source map. */
  readonly source: string;
}

/** The oldest supported version. esbuild rewrites the syntax that it lacks, such as decorators. */
export const TARGET = 'node26';
export const SCRIPT = /\.[cm]?[jt]sx?$/;
export const TYPESCRIPT = /\.[cm]?tsx?$/;
/** A line that only an ES module can have. */
export const ESM_SYNTAX = /^\s*(?:import(?:\s+\w|\s*[{*'"])|export\b)/m;
/**
 * Gives an ES module `require`. A banner must not declare any other name, because esbuild does not see it and cannot
 * rename a program's own variable of that name.
 */
export const REQUIRE_BANNER =
  "const require = globalThis.process.getBuiltinModule('module').createRequire(import.meta.url);";

/** esbuild ends a file with this line if it had to wrap CommonJS code. */
const WRAPPED_COMMONJS = /^export default require_\w+\(\);$/m;
/** esbuild declares this helper in a file with experimental decorators. */
const DECORATED = /^var __decorateClass\d* = /m;
const USES_LOCATION = /__dirname|__filename|import\.meta|require\.main/;

const load = createRequire(import.meta.url);
let esbuild: typeof Esbuild | undefined;

/** Undefined for a file that Node.js runs as it is. Throws a SyntaxError whose stack names the line. */
export function compileModule(file: string): Compiled | undefined {
  if (!SCRIPT.test(file) || file.endsWith('.cjs')) return undefined;
  const text = readFileSync(file, 'utf8');
  if (file.endsWith('.js') && !ESM_SYNTAX.test(text)) return undefined;
  return compile(file, text, { keepNames: true, banner: REQUIRE_BANNER });
}

/** For a file that is an ES module, although its lines do not show that. */
export function compileAsModule(file: string, text: string): string {
  const options = { ...compileOptions(file), keepNames: true, banner: REQUIRE_BANNER };
  return transform(file, text, { ...options, format: 'esm' });
}

/** For a command that compiles to CommonJS. There `module` exists, so it must not be replaced by `false`. */
export function compileAsCommonJs(
  file: string,
  text: string,
  overrides: Esbuild.TransformOptions = {},
): string {
  const { define: { module: _module, ...define } = {} } = compileOptions(file);
  return compile(file, text, { ...overrides, define, keepNames: true, format: 'cjs' }).source;
}

/** Lets each file in a bundle keep its own `__dirname`, `import.meta.url` and decorators' metadata. */
export const keepLocations: Esbuild.Plugin = {
  name: 'keep-locations',
  setup(bundler) {
    bundler.onLoad({ filter: SCRIPT, namespace: 'file' }, ({ path }) => {
      if (isSplitbrainFile(path)) return undefined;
      const text = readFileSync(path, 'utf8');
      const mayNeedMetadata =
        text.includes('@') && TYPESCRIPT.test(path) && readTsconfig(path).metadataProject;
      if (!USES_LOCATION.test(text) && !mayNeedMetadata) return undefined;
      const { keepNames = false } = bundler.initialOptions;
      try {
        // Only in TypeScript does the bundler accept a re-exported type.
        return {
          contents: compile(path, text, { keepNames }).source,
          loader: TYPESCRIPT.test(path) ? 'ts' : 'js',
        };
      } catch (error) {
        // The bundler reads the file itself and reports the error.
        if (error instanceof SyntaxError) return undefined;
        throw error;
      }
    });
  },
};

function compile(file: string, text: string, overrides: Esbuild.TransformOptions): Compiled {
  const options = { ...compileOptions(file), ...overrides };
  const compiled = compileInOwnFormat(file, text, options);
  const { metadataProject } = readTsconfig(file);
  if (metadataProject === undefined || !DECORATED.test(compiled.source)) return compiled;
  const loader = file.endsWith('x') ? 'jsx' : 'js';
  // esbuild reads the source map of its input, so the result leads to the user's lines.
  return compileInOwnFormat(file, compileWithMetadata(file, text, metadataProject), { ...options, loader });
}

function compileInOwnFormat(file: string, text: string, options: Esbuild.TransformOptions): Compiled {
  if (options.format !== 'cjs' && !/\.c[jt]s$/.test(file)) {
    const source = transform(file, text, { ...options, format: 'esm' });
    if (!WRAPPED_COMMONJS.test(source)) return { format: 'module', source };
  }
  return { format: 'commonjs', source: transform(file, text, { ...options, format: 'cjs', banner: '' }) };
}

function compileOptions(file: string): Esbuild.TransformOptions {
  const url = pathToFileURL(file).href;
  const { compilerOptions = {} } = readTsconfig(file);
  const values = {
    __filename: file,
    __dirname: dirname(file),
    'import.meta.url': url,
    'import.meta.filename': file,
    'import.meta.dirname': dirname(file),
    // For `require.main === module`. esbuild leaves the `module` of a CommonJS file as it is.
    module: false,
  };
  return {
    loader: `${TYPESCRIPT.test(file) ? 'ts' : 'js'}${file.endsWith('x') ? 'x' : ''}`,
    target: TARGET,
    platform: 'node',
    tsconfigRaw: { compilerOptions },
    define: Object.fromEntries(Object.entries(values).map(([name, value]) => [name, JSON.stringify(value)])),
    sourcemap: 'inline',
    sourcefile: url,
  };
}

/** Results are cached on disk, because every worker loads the target again, and starting esbuild takes 0.1 s. */
function transform(file: string, text: string, options: Esbuild.TransformOptions): string {
  const { version } = load('esbuild/package.json') as { version: string };
  const name = `module-${hash('sha1', JSON.stringify([version, options]))}`;
  const digest = hash('sha1', text);
  const cached = readCached(name, String);
  if (cached?.startsWith(digest) === true) return cached.slice(digest.length);
  try {
    const { code } = (esbuild ??= loadPrivateEsbuild()).transformSync(text, options);
    writeCached(name, digest + code);
    return code;
  } catch (error) {
    const first = (error as Partial<Esbuild.TransformFailure>).errors?.at(0);
    if (!first?.location) throw error;
    const stack = `SyntaxError: ${first.text}\n    at ${file}:${first.location.line}`;
    throw Object.assign(new SyntaxError(first.text), { stack });
  }
}

/**
 * Loads a second instance of esbuild. An instance keeps a child process, and is unusable once Ctrl-C has killed that
 * process. The shared instance must stay unused until then, because an interrupted run needs it to write its report.
 */
function loadPrivateEsbuild(): typeof Esbuild {
  const path = load.resolve('esbuild');
  const shared = load.cache[path];
  load.cache[path] = undefined;
  const instance = load(path) as typeof Esbuild;
  load.cache[path] = shared;
  return instance;
}
