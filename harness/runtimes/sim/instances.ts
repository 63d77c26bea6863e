/**
 * Gives each incarnation of a simulated node its own instance of the user's modules. Like a real node, it then shares
 * no variable at their top level with other nodes, and loses them all when it dies.
 *
 * Node.js never frees a module, so importing one again for each incarnation would fill the memory during a search.
 * Instead, the user's files are bundled once into a function that runs their top-level code. A source map keeps file
 * and line in all messages. splitbrain and installed packages stay outside the bundle: their classes must be those of
 * the harness, and loading them for each incarnation would take longer than the run.
 */
// A named import that an old Node.js lacks would fail before splitbrain can say which version it needs.
import module from 'node:module';
import { dirname, join, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { BuildOptions, OnResolveResult, Plugin } from 'esbuild';
import { ENTRY_POINTS, importUserModule, whyNotLoaded } from '../../base/entry-points.ts';
import { UsageError } from '../../base/errors.ts';
import type { NodeProgram } from '../../node/program.ts';
import { programIn } from '../../node/start.ts';
import { guardedLoad } from './guard/guard.ts';
import { standStill } from './world.ts';

/** Makes the program of one incarnation. The result is a promise only if a module has a top-level await. */
export type Instantiate = () => NodeProgram | Promise<NodeProgram>;

/** The user's modules as one script. */
export interface TopLevel {
  readonly url: string;
  readonly text: string;
  /** Runs their top-level code, and calls `give` with the program at its end. */
  readonly run: (give: (program: NodeProgram) => void) => Promise<void>;
}

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const OWN_FOLDERS = ['harness', 'targets', 'checkers', 'nemesis', 'reports'].map((name) =>
  join(ROOT, name, sep),
);
/** An import as esbuild prints it. A bundle imports only what stays outside. */
const IMPORT = /^import (?:[^;"]+ from )?"[^"]+"[^;]*;$/gm;
const GIVE = 'splitbrainGive';

/** Options for a bundle that has the same code as Node.js would load. */
export const AS_NODE_LOADS = {
  bundle: true,
  write: false,
  platform: 'node',
  format: 'esm',
  // Without these two, esbuild would choose other files of a package than Node.js does.
  conditions: [],
  mainFields: ['main'],
  // Keeps the lines of a user's multi-line strings from looking like imports.
  supported: { 'template-literal': false },
  sourcemap: 'inline',
  sourcesContent: false,
  logLevel: 'silent',
} satisfies BuildOptions;

const topLevels = new Map<string, Promise<TopLevel | undefined>>();

/** Rejects with a UsageError if the module cannot be loaded or exports no program. */
export async function loadProgram(nodeModule: string): Promise<Instantiate> {
  const notLoaded = (error: unknown): never => {
    const why = error instanceof UsageError ? error.message : whyNotLoaded(error);
    throw new UsageError(`The node program ${nodeModule} cannot be loaded: ${why}`, { cause: error });
  };
  const shared = programIn(
    await guardedLoad(() => importUserModule(nodeModule)).catch(notLoaded),
    nodeModule,
  );
  if (isShared(fileURLToPath(nodeModule))) return () => shared;
  if (!topLevels.has(nodeModule)) topLevels.set(nodeModule, topLevelOf(nodeModule));
  const topLevel = await topLevels.get(nodeModule)?.catch(notLoaded);
  if (topLevel === undefined) return () => shared;
  return () => {
    const made: NodeProgram[] = [];
    const ended = topLevel.run((program) => made.push(program));
    return made.at(0) ?? standStill(ended).then(() => made[0], notLoaded);
  };
}

/** The script in which the incarnations of a loaded program run. Undefined if they share its modules. */
export async function bundleOfLives(nodeModule: string): Promise<TopLevel | undefined> {
  return topLevels.get(nodeModule);
}

function isShared(file: string): boolean {
  return file.includes(`${sep}node_modules${sep}`) || OWN_FOLDERS.some((folder) => file.startsWith(folder));
}

/**
 * Bundles the user's modules into one function. Undefined if they import `splitbrain/explore`, as a test file does:
 * each incarnation would then start the file's simulations again.
 */
async function topLevelOf(nodeModule: string): Promise<TopLevel | undefined> {
  const { build } = await import('esbuild');
  const file = fileURLToPath(nodeModule);
  const { outputFiles } = await build({
    ...AS_NODE_LOADS,
    stdin: {
      contents: `import { node } from ${JSON.stringify(file)}; ${GIVE}(node);`,
      resolveDir: dirname(file),
    },
    banner: { js: `export default async (${GIVE}, require) => {` },
    footer: { js: '};' },
    keepNames: true,
    // Chrome's debugger does not read the original files.
    sourcesContent: true,
    outfile: `${file}.js`,
    plugins: [leavingOutside(isShared)],
  });
  const [{ text }] = outputFiles;
  const imports = (text.match(IMPORT) ?? []).join('\n');
  if (imports.includes(`"${ENTRY_POINTS['splitbrain/explore'] ?? ''}"`)) return undefined;
  // A function cannot contain imports. They move to the end, so that all other lines still match the source map.
  const body = text.replace(IMPORT, (statement) => statement.replace(/[^\n]/g, ''));
  const script = { url: `${pathToFileURL(file).href}?lives`, text: `${body}\n${imports}` };
  const run = await importText(script.url, script.text);
  const require = module.createRequire(file);
  return { ...script, run: (give) => run(give, require) };
}

/** Leaves the imports of these files to Node.js. */
export function leavingOutside(isOutside: (file: string) => boolean): Plugin {
  return {
    name: 'leaving-outside',
    setup(bundler) {
      bundler.onResolve({ filter: /./ }, async (request): Promise<OnResolveResult | undefined> => {
        const { path, kind, resolveDir } = request;
        if (request.pluginData === isOutside) return undefined;
        const url = ENTRY_POINTS[path] ?? path;
        const name = url.startsWith('file:') ? fileURLToPath(url) : path;
        const found = await bundler.resolve(name, { kind, resolveDir, pluginData: isOutside });
        if (found.external || found.errors.length > 0) return { path, external: true };
        if (!isOutside(found.path)) return { path: found.path };
        return {
          path: kind === 'require-call' ? found.path : pathToFileURL(found.path).href,
          external: true,
        };
      });
    },
  };
}

/** The default export of a module with this text. */
async function importText(url: string, source: string): Promise<(...given: unknown[]) => Promise<void>> {
  module.setSourceMapsSupport(true);
  const hooks = module.registerHooks({
    load: (asked, context, next) =>
      asked === url ? { format: 'module', source, shortCircuit: true } : next(asked, context),
  });
  try {
    return (await importUserModule(url))['default'] as () => Promise<void>;
  } finally {
    hooks.deregister();
  }
}
