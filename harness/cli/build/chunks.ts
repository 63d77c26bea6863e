/**
 * Bundles the modules in dist/ into chunks that all commands and workers share. Node.js needs half a millisecond for
 * each module, and a run loads 1,500.
 *
 * The modules stay where they are, for users' imports and for the bundles of node programs. In splitbrain's own
 * processes, own-imports.ts replaces each by a facade that exports its names from its chunk. So a module has one
 * instance, however it is reached.
 */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Plugin, build, transform } from 'esbuild';
import {
  CHUNK_INDEX,
  type ChunkIndex,
  ZOD_CHUNK,
  nameInChunk,
  writeFacade,
} from '../../base/loading/facades.ts';
import { type Chunk, listReachable, partition } from './partition.ts';

/** All paths are relative to dist/. */
interface Module {
  readonly source: string;
  readonly imports: readonly string[];
  readonly dynamicImports: readonly string[];
  /** Without those of `export *`. */
  readonly exports: readonly string[];
}

type Modules = Readonly<Record<string, Module>>;

const DIST = fileURLToPath(new URL('../../../', import.meta.url));
const MAIN = 'harness/cli/main.js';
const COMMANDS = 'harness/cli/commands.js';
/** No import leads to these modules, so they must be named as roots. */
const LOADED_BY_URL = [
  'harness/index.js',
  'checkers/index.js',
  'checkers/standard/index.js',
  'nemesis/index.js',
];
/** The simulator replaces classes and functions of Node.js by those in here, and programs see their names. */
const BUILTINS = 'harness/simulator/builtins';
/**
 * splitbrain tells from the folder of a stack frame whose code it is, so a chunk stays in the folder of its modules.
 * Targets are not bundled, because coverage and the debugger work on their files.
 */
const FOLDERS = [BUILTINS, 'harness', 'checkers', 'nemesis', 'reports'];
/** Such a module compares its own file with stack frames, or with the importer that Node.js reports. */
const NEEDS_OWN_FILE = /(?<!['`])import\.meta\.(?!url)|== import\.meta\.url/;
const OPTIONS = { absWorkingDir: DIST, format: 'esm', platform: 'node' } as const;

export async function writeChunks(): Promise<void> {
  const modules = await readModules();
  const chunks = planChunks(modules).map((chunk, at) => ({
    ...chunk,
    file: `${chunk.folder}/chunk-${at}.js`,
  }));
  const index: ChunkIndex = Object.fromEntries(
    chunks.flatMap(({ file, modules: paths }) =>
      paths.map((path, position) => [path, { chunk: file, position, names: listExports(modules, path) }]),
    ),
  );
  await Promise.all([writeZod(), ...chunks.map(({ file }) => writeChunk(file, modules, index))]);
  writeFileSync(join(DIST, CHUNK_INDEX), JSON.stringify(index));
}

async function readModules(): Promise<Modules> {
  const entryPoints = readdirSync(DIST, { recursive: true, encoding: 'utf8' }).filter((path) =>
    path.endsWith('.js'),
  );
  const { metafile } = await build({
    ...OPTIONS,
    entryPoints,
    outdir: 'unused',
    write: false,
    metafile: true,
  });
  const entries = Object.values(metafile.outputs).map(
    ({ entryPoint, imports, exports }): [string, Module] => {
      assert(entryPoint !== undefined);
      const list = (wanted: string): string[] =>
        imports
          .filter(({ path, kind }) => kind === wanted && path.startsWith('.'))
          .map(({ path }) => join(dirname(entryPoint), path));
      const source = readFileSync(join(DIST, entryPoint), 'utf8');
      return [
        entryPoint,
        { source, exports, imports: list('import-statement'), dynamicImports: list('dynamic-import') },
      ];
    },
  );
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}

function listExports(modules: Modules, path: string): string[] {
  const { source, exports } = modules[path];
  const reexported = [...source.matchAll(/^export \* from ['"](.*)['"]/gm)].flatMap(([, from]) =>
    listExports(modules, join(dirname(path), from)),
  );
  return [...new Set([...exports, ...reexported.filter((name) => name !== 'default')])];
}

function planChunks(modules: Modules): Chunk[] {
  const graph = new Map(Object.entries(modules).map(([path, { imports }]) => [path, imports]));
  const workers = Object.keys(modules).filter((path) =>
    /^shortenOwnImports\(\);/m.test(modules[path].source),
  );
  // These are loaded before there are facades. In a chunk, they would get a second instance.
  const loadedBeforeFacades = listReachable(graph, workers);
  const roots = [
    ...[MAIN, ...modules[COMMANDS].dynamicImports, ...LOADED_BY_URL].map((path) => [path]),
    ...workers.map((worker) => modules[worker].dynamicImports),
  ];
  const isBundled = (path: string): boolean =>
    path in modules && !loadedBeforeFacades.has(path) && !NEEDS_OWN_FILE.test(modules[path].source);
  return partition(graph, roots, (path) =>
    isBundled(path) ? FOLDERS.find((folder) => path.startsWith(`${folder}/`)) : undefined,
  );
}

/** Names and lines stay as they are, for stack traces. A comment above each part names its module. */
async function writeChunk(file: string, modules: Modules, index: ChunkIndex): Promise<void> {
  const lines = Object.entries(index).flatMap(([path, place]) => {
    if (place?.chunk !== file) return [];
    const names = place.names.map((name) => `${name} as ${nameInChunk(name, place)}`);
    return `export { ${names.join()} } from './${path}';`;
  });
  await build({
    ...OPTIONS,
    stdin: { contents: lines.join('\n'), resolveDir: DIST },
    bundle: true,
    outfile: file,
    keepNames: file.startsWith(BUILTINS),
    ignoreAnnotations: true,
    plugins: [linkChunk(file, modules, index)],
  });
}

/** Takes in the chunk's own modules, and links it directly to the other chunks. */
function linkChunk(file: string, modules: Modules, index: ChunkIndex): Plugin {
  const fromChunk = (path: string): string => `./${relative(dirname(file), path)}`;
  return {
    name: 'link-chunk',
    setup(bundler) {
      bundler.onResolve({ filter: /./ }, ({ path: specifier, resolveDir, namespace, kind }) => {
        if (namespace === 'facade' || !specifier.startsWith('.')) return { path: specifier, external: true };
        const path = relative(DIST, join(resolveDir, specifier));
        const place = index[path];
        if (place === undefined || kind === 'dynamic-import')
          return { path: fromChunk(path), external: true };
        if (place.chunk === file) return { path: join(DIST, path) };
        return { path, namespace: 'facade', pluginData: writeFacade(place, fromChunk(place.chunk)) };
      });
      bundler.onLoad({ filter: /./, namespace: 'facade' }, ({ pluginData }) => ({
        contents: pluginData as string,
      }));
      bundler.onLoad({ filter: /./, namespace: 'file' }, async (loaded) => {
        const path = relative(DIST, loaded.path);
        const { source } = modules[path];
        if (!source.includes('import.meta.url')) return { contents: source };
        const { code } = await transform(source, { define: { 'import.meta.url': '__moduleUrl' } });
        return {
          contents: `const __moduleUrl = new URL('${fromChunk(path)}', import.meta.url).href;\n${code}`,
        };
      });
    },
  };
}

/** Every process loads zod, which has a hundred modules. */
async function writeZod(): Promise<void> {
  const licence = readFileSync(new URL('LICENSE', import.meta.resolve('zod')), 'utf8');
  await build({
    ...OPTIONS,
    stdin: { contents: "export { z } from 'zod';", resolveDir: DIST },
    bundle: true,
    outfile: ZOD_CHUNK,
    banner: { js: `/* zod\n${licence}*/` },
  });
}
