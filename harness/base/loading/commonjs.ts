/**
 * Compiles a file to CommonJS, as `tsx`, `ts-node` and `nest start` do outside a package of ES modules. Programs rely
 * on that: they test `require.main === module`, and get the CommonJS builds of packages.
 *
 * `tsx` is esbuild itself. The other two use tsc, so esbuild's output is edited where tsc's would behave differently.
 * The edits move no mapped character, so the source map stays valid.
 */
import { readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload, createRequire } from 'node:module';
import type * as Acorn from 'acorn';
import { attempt } from '../attempt.ts';
import { ESM_SYNTAX, TYPESCRIPT, compileAsCommonJs } from './compile.ts';
import { isDeclaredEsm } from './resolve.ts';
import { readTsconfig } from './tsconfig.ts';

/** The compiler behind a command. */
export type Compiler = 'tsx' | 'tsc';

interface CompilerOptions {
  readonly target?: string;
  readonly module?: string;
  readonly esModuleInterop?: boolean;
}

/** In `import * as` and `import()`. esbuild names the variable of any other import `import_…`. */
const NAMESPACE_IMPORT = /(?<=^var (?!import_)\S+ = |\.then\(\(\) => )__toESM(?=\(require\()/gm;
const IMPORT = /^(?:var \S+ = (?:__toESM\d*\()?|__reExport\d*\(\S+ )require\("/;

/** Undefined for a file that the compiler leaves alone or keeps as an ES module, and for one with a syntax error. */
export function compileLike(compiler: Compiler, file: string): string | undefined {
  const staysEsm = isDeclaredEsm(file) && !file.endsWith('.cts');
  if (staysEsm || !/\.c?ts$|\.jsx?$|\.tsx$/.test(file)) return undefined;
  const text = readFileSync(file, 'utf8');
  if (!TYPESCRIPT.test(file) && (compiler === 'tsc' || !ESM_SYNTAX.test(text))) return undefined;
  // A top-level await fails here too. It then runs as an ES module, although the real command would refuse it.
  if (compiler === 'tsx') return attempt(() => compileAsCommonJs(file, text));
  // Without a tsconfig.json, ts-node has defaults of its own.
  const options: CompilerOptions = readTsconfig(file).compilerOptions ?? { esModuleInterop: true };
  const defaults = {
    alwaysStrict: true,
    ...(options.target === undefined && { useDefineForClassFields: false }),
  };
  const extra = {
    tsconfigRaw: { compilerOptions: { ...defaults, ...options } },
    supported: { 'dynamic-import': options.module?.toLowerCase() !== 'commonjs' },
  };
  const compiled = attempt(() => compileAsCommonJs(file, text, extra));
  if (compiled === undefined) return undefined;
  const source = tolerateCycles(restoreImportOrder(compiled));
  // Without interop, `import * as express` is a plain `require`, and so can be called.
  return (options.esModuleInterop ?? hasInteropByDefault(file))
    ? source
    : source.replaceAll(NAMESPACE_IMPORT, (helper) => ' '.repeat(helper.length));
}

/** `esModuleInterop` is on by default from TypeScript 6 on. */
function hasInteropByDefault(file: string): boolean {
  const manifest = attempt(() => createRequire(file)('typescript/package.json') as { version: string });
  return Number(manifest?.version.split('.')[0]) >= 6;
}

/** With tsc, an export that a cycle reads too early is undefined. esbuild's getter would throw. */
function tolerateCycles(source: string): string {
  return source.replace(
    /(?<=^ {4}__defProp\d*\(target, name, \{ get: )all\[name\]/m,
    '(read => () => { try { return read(); } catch {} })(all[name])',
  );
}

/**
 * esbuild moves imports to the top, and tsc does not. A program may call `dotenv.config()` before it imports the module
 * that reads the variables. So each import moves to the end of the statement that precedes it in the user's file.
 */
function restoreImportOrder(source: string): string {
  const { parse } = createRequire(import.meta.url)('acorn') as typeof Acorn;
  const program = attempt(() =>
    parse(source, { ecmaVersion: 'latest', sourceType: 'commonjs', locations: true }),
  );
  const encoded = source.slice(source.lastIndexOf('base64,') + 'base64,'.length);
  const map = new SourceMap(JSON.parse(Buffer.from(encoded, 'base64').toString()) as SourceMapPayload);
  // For each top-level statement: its first and last line in the output, and its line in the user's file.
  const statements = (program?.body ?? []).flatMap(({ loc }) => {
    if (!loc) return [];
    const entry = map.findEntry(loc.start.line - 1, loc.start.column);
    const isMapped = 'originalLine' in entry && entry.generatedLine === loc.start.line - 1;
    return isMapped
      ? { first: loc.start.line - 1, last: loc.end.line - 1, original: entry.originalLine }
      : [];
  });
  const lines = source.split('\n');
  const imports = statements.filter(({ first, last }) => first === last && IMPORT.test(lines[first]));
  const others = statements.filter((statement) => !imports.includes(statement));
  for (const { first, original } of imports) {
    const previous = others.findLast((other) => other.first > first && other.original < original);
    if (previous === undefined) continue;
    lines[previous.last] += lines[first];
    lines[first] = '';
  }
  return lines.join('\n');
}
