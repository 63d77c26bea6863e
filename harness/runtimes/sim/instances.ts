/**
 * Gives each incarnation of a simulated node its own instance of the user's modules. Like a real node, it then shares
 * no variable at their top level with other nodes, and loses them all when it dies.
 *
 * Node.js never frees a module, so importing one again for each incarnation would fill the memory during a search.
 * Instead, the user's files are bundled once into a function that runs their top-level code. A source map keeps file
 * and line in all messages. splitbrain and installed packages stay outside the bundle: their classes must be those of
 * the harness, and loading them for each incarnation would take longer than the run.
 */
import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { BuildOptions, OnResolveResult, Plugin } from 'esbuild';
import { TARGET, keepLocations } from '../../base/loading/compile.ts';
import { ENTRY_POINTS, isSplitbrainFile } from '../../base/loading/entry-points.ts';
import { importUserModule, whyNotLoaded } from '../../base/loading/loader.ts';
import { readParam, withParam } from '../../base/loading/parameters.ts';
import { UsageError } from '../../base/errors.ts';
import { isOfPackage } from '../../base/stack.ts';
import type { NodeProgram } from '../../node/program.ts';
import { programIn } from '../../node/start.ts';
import { guardedLoad } from './builtins/install.ts';
import type { Host } from './guard/host.ts';

/** Makes the program of one incarnation. The result is a promise only if a module has a top-level await. */
export type Instantiate = (host: Host) => NodeProgram | Promise<NodeProgram>;

/** Runs the top-level code of the user's modules, and calls `give` with the program at its end. */
type TopLevel = (give: (program: NodeProgram) => void) => Promise<void>;

/** An import as esbuild prints it. A bundle imports only what stays outside. */
const IMPORT = /^import (?:[^;"]+ from )?"[^"]+"[^;]*;$/gm;
const GIVE = 'splitbrainGive';

/** Options for a bundle that has the same code as Node.js would load. */
export const AS_NODE_LOADS = {
  bundle: true,
  write: false,
  platform: 'node',
  format: 'esm',
  target: TARGET,
  // Node.js runs every module, also if its package.json says that it has no side effects.
  ignoreAnnotations: true,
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
  if (!topLevels.has(nodeModule)) topLevels.set(nodeModule, bundleTopLevel(nodeModule));
  const topLevel = await topLevels.get(nodeModule)?.catch(notLoaded);
  if (topLevel === undefined) return () => shared;
  return () => {
    const made: NodeProgram[] = [];
    const ended = topLevel((program) => made.push(program));
    return made.at(0) ?? ended.then(() => made[0], notLoaded);
  };
}

/** The URL of the script in which the incarnations of a program run, unless they share its modules. */
export function bundleUrl(nodeModule: string): string {
  return withParam(
    `${pathToFileURL(realpathSync(fileURLToPath(nodeModule))).href}?lives`,
    readParam(nodeModule),
  );
}

function isShared(file: string): boolean {
  return isOfPackage({ file }) || isSplitbrainFile(file);
}

/**
 * Bundles the user's modules into one function. Undefined if they import `splitbrain/explore`, as a test file does:
 * each incarnation would then start the file's simulations again.
 */
async function bundleTopLevel(nodeModule: string): Promise<TopLevel | undefined> {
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
    plugins: [leavingOutside(isShared), keepLocations],
  });
  const [{ text }] = outputFiles;
  const imports = (text.match(IMPORT) ?? []).join('\n');
  if (imports.includes(`"${ENTRY_POINTS['splitbrain/explore'] ?? ''}"`)) return undefined;
  // A function cannot contain imports. They move to the end, so that all other lines still match the source map.
  const body = text.replace(IMPORT, (statement) => statement.replace(/[^\n]/g, ''));
  const script = await importUserModule(bundleUrl(nodeModule), `${body}\n${imports}`);
  const run = script['default'] as (give: unknown, require: NodeJS.Require) => Promise<void>;
  const require = createRequire(file);
  return (give) => run(give, require);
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
        // esbuild applies tsconfig.json and package.json only to files that it has resolved itself.
        if (!isOutside(found.path)) return name === path ? undefined : { path: found.path };
        return {
          path: kind === 'require-call' ? found.path : pathToFileURL(found.path).href,
          external: true,
        };
      });
    },
  };
}
