/**
 * Accepts the imports that TypeScript and bundlers allow, but Node's ES modules reject: any name from a CommonJS or
 * JSON file, and the re-export of a type. Such an import is redirected to a facade, which is a small module that
 * exports the names that the importer uses. Modules keep their identity, and run in the same order.
 *
 * The patterns here read only esbuild's output, in which imports and exports have one form.
 */
import { readFileSync } from 'node:fs';
import type { ResolveFnOutput } from 'node:module';
import { fileURLToPath } from 'node:url';
import { getOrInsert } from '../collections.ts';
import { type Compiled, ESM_SYNTAX, TYPESCRIPT } from './compile.ts';
import { isDeclaredEsm, resolveSource } from './resolve.ts';

export interface Import {
  readonly specifier: string;
  readonly importer: string;
  readonly code: Compiled;
}

/** `from as to` in an import or export. */
interface Binding {
  readonly from: string;
  readonly to: string;
}

interface Links {
  /** By specifier. A namespace import has the members that the code reads. */
  readonly imports: ReadonlyMap<string, readonly Binding[]>;
  readonly exportedNames: ReadonlySet<string>;
  readonly exportedVariables: ReadonlySet<string>;
  /** The specifiers of `export *`. */
  readonly stars: readonly string[];
}

/** Undefined for a file that Node.js runs as it is. */
type Compile = (file: string) => Compiled | undefined;

const IMPORT = /^import (?:([^\s{*,"]+),? )?(?:\* as (\S+) |\{([^}]*)\} )?from ("[^"]+")/gm;
const links = new Map<Compiled, Links>();

/** The source of the facade, or undefined if the import needs none. */
export function createFacade(request: Import, found: ResolveFnOutput, compile: Compile): string | undefined {
  const file = fileURLToPath(found.url);
  const { imports, exportedVariables } = readLinks(request.code);
  const bindings = imports.get(request.specifier) ?? [];
  const from = JSON.stringify(found.url) + (file.endsWith('.json') ? " with { type: 'json' }" : '');
  const format = compile(file)?.format ?? found.format ?? detectFormat(file);
  if (format === 'commonjs' || format === 'json') {
    const names = new Set(bindings.map((binding) => binding.from).filter((name) => name !== 'default'));
    // As in tsc and esbuild, only a CommonJS project unwraps the default export of a compiled ES module.
    const unwrap = isDeclaredEsm(request.importer)
      ? ''
      : "all?.__esModule && 'default' in all ? all.default :";
    return [
      `import * as real from ${from}; export * from ${from};`,
      `const all = real.default; export default ${unwrap} all;`,
      ...[...names].map(
        (name) => `const _${name} = real.${name} ?? all?.${name}; export { _${name} as ${name} };`,
      ),
    ].join('\n');
  }
  if (!TYPESCRIPT.test(request.importer)) return undefined;
  // A name that is imported and exported again, but that its module does not export, must be a type.
  const types = bindings.filter(
    ({ from: name, to }) => exportedVariables.has(to) && !mayExport(file, name, compile),
  );
  if (types.length === 0) return undefined;
  return [
    `export * from ${from}; let type;`,
    mayExport(file, 'default', compile) ? `export { default } from ${from};` : '',
    ...new Set(types.map((binding) => `export { type as ${binding.from} };`)),
  ].join('\n');
}

/** False only if the file certainly does not export the name, also not through `export *`. */
function mayExport(file: string, name: string, compile: Compile, seen = new Set<string>()): boolean {
  if (seen.has(file)) return false;
  seen.add(file);
  const code = compile(file);
  if (code?.format !== 'module') return true;
  const { exportedNames, stars } = readLinks(code);
  if (exportedNames.has(name)) return true;
  const files = name === 'default' ? [] : stars.map((specifier) => resolveSource(specifier, file));
  return files.some((next) => next === undefined || mayExport(next, name, compile, seen));
}

function readLinks(code: Compiled): Links {
  return getOrInsert(links, code, () => {
    const { source } = code;
    const imports = new Map<string, Binding[]>();
    for (const match of source.matchAll(IMPORT)) {
      const [defaultName, namespace, list = ''] = match.slice(1) as (string | undefined)[];
      const bindings = getOrInsert(imports, JSON.parse(match[4]) as string, () => []);
      if (defaultName !== undefined) bindings.push({ from: 'default', to: defaultName });
      bindings.push(...(namespace === undefined ? parseBindings(list) : findMembers(source, namespace)));
    }
    const exported = [...source.matchAll(/^export \{([^}]*)\};$/gm)].flatMap(([, list]) =>
      parseBindings(list),
    );
    return {
      imports,
      exportedNames: new Set(exported.map(({ to }) => to)),
      exportedVariables: new Set(exported.map(({ from }) => from)),
      stars: [...source.matchAll(/^export \* from "([^"]+)"/gm)].map(([, specifier]) => specifier),
    };
  });
}

function parseBindings(list: string): Binding[] {
  const matches = list.matchAll(/(?<=^|,)\s*([^\s,"]+)(?: as ([^\s,]+))?/g);
  return [...matches].map((match) => ({ from: match[1], to: match.at(2) ?? match[1] }));
}

/** The names in `namespace.name` and in `{ name } = namespace`. */
function findMembers(source: string, namespace: string): Binding[] {
  const name = `(?<![\\w$])${RegExp.escape(namespace)}(?![\\w$])`;
  const uses = source.matchAll(new RegExp(`${name}\\??\\.([\\w$]+)|\\{([^{}]*)\\} = ${name}`, 'g'));
  const members = [...uses].flatMap((use) => (use.at(1) ?? use[2]).match(/[A-Za-z_$][\w$]*/g) ?? []);
  return members.map((from) => ({ from, to: '' }));
}

/** For a file whose package.json has no `type`. */
function detectFormat(file: string): Compiled['format'] {
  return ESM_SYNTAX.test(readFileSync(file, 'utf8')) ? 'module' : 'commonjs';
}
