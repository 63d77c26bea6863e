/**
 * Bundles a node program into one self-contained file, because a container has neither this installation nor the user's
 * modules. The bundle has only the code that the `node` export needs. The workloads and checkers that a target declares
 * in the same file stay out.
 *
 * `import … from 'splitbrain'` in a user's file always resolves to this installation, in its sources (.ts) or as
 * published (.js). So the program and the runtime share every class.
 */
import { existsSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { BuildFailure, BuildOptions, Message, OnResolveResult, Plugin } from 'esbuild';
import { messageOf, UsageError } from '../base/errors.ts';
import { REQUIRE_BANNER, TARGET, keepLocations } from '../base/loading/compile.ts';
import { ENTRY_POINTS, explainUnknownEntry } from '../base/loading/entry-points.ts';
import { recordLoadedFile } from '../base/loading/loaded-files.ts';
import { readParam } from '../base/loading/parameters.ts';
import { moduleBeside } from '../base/module-url.ts';

/** Root of this installation. Everything under it except its node_modules belongs to splitbrain. */
const ROOT = fileURLToPath(new URL('../../', import.meta.url));

/**
 * Returns the text of an ES module that runs the program that `nodeModule` exports as `node` (harness/node/main.ts).
 * The program reads its configuration from the environment (harness/node/config.ts).
 *
 * @param nodeModule URL of the module, `file:///…`
 * @throws UsageError naming file, line and column when the module is not there, does not bundle, or exports no `node`
 */
export async function bundleNode(nodeModule: string): Promise<string> {
  const program = modulePath(nodeModule);
  const main = fileURLToPath(moduleBeside(import.meta.url, '../node/main'));
  const entry = [
    `import { node } from ${JSON.stringify(program)};`,
    `import { runNode } from ${JSON.stringify(main)};`,
    `await runNode(node);`,
  ].join('\n');
  const param = readParam(nodeModule);
  try {
    return await bundle({
      define: param === undefined ? {} : { SPLITBRAIN_PARAM: JSON.stringify(param) },
      stdin: { contents: entry, resolveDir: ROOT, sourcefile: 'harness/node/entry.js', loader: 'js' },
    });
  } catch (error) {
    throw new UsageError(explain(program, error));
  }
}

/** @param module the URL of a module of splitbrain, from `moduleBeside` */
export function bundleScript(module: string): Promise<string> {
  return bundle({ entryPoints: [fileURLToPath(module)] });
}

/**
 * The first pass leaves out all of the harness's packages. If the output still imports some, the next pass bundles
 * them.
 *
 * @param packages the packages to bundle in this pass
 */
async function bundle(
  entry: Pick<BuildOptions, 'stdin' | 'entryPoints' | 'define'>,
  packages: readonly string[] = [],
): Promise<string> {
  const { build } = await import('esbuild');
  const result = await build({
    ...entry,
    // The default is the directory in which the process was when it loaded esbuild.
    absWorkingDir: ROOT,
    bundle: true,
    write: false,
    metafile: true,
    platform: 'node',
    format: 'esm',
    target: TARGET,
    keepNames: true,
    sourcemap: 'inline',
    sourcesContent: false,
    // Stack traces use absolute paths of the sources, because the bundle's final location is unknown here.
    outfile: join(ROOT, 'node.mjs'),
    sourceRoot: pathToFileURL(ROOT).href,
    logLevel: 'silent',
    banner: { js: REQUIRE_BANNER },
    plugins: [thisInstallation, omitPackagesExcept(packages), keepLocations],
  });
  const missing = Object.values(result.metafile.outputs)
    .flatMap(({ imports }) => imports)
    .filter(({ path, kind }) => kind === 'import-statement' && !isBuiltin(path) && !packages.includes(path));
  if (missing.length > 0) return bundle(entry, [...packages, ...missing.map(({ path }) => path)]);
  for (const input of Object.keys(result.metafile.inputs)) recordLoadedFile(resolve(ROOT, input));
  return result.outputFiles.map(({ text }) => text).join('');
}

const thisInstallation: Plugin = {
  name: 'this-installation',
  setup(resolver) {
    resolver.onResolve({ filter: /^splitbrain(\/|$)/ }, ({ path }): OnResolveResult => {
      const entry: string | undefined = ENTRY_POINTS[path];
      if (entry !== undefined) return { path: fileURLToPath(entry), sideEffects: false };
      return { errors: [{ text: explainUnknownEntry(path) }] };
    });
  },
};

/** The index modules import many packages that no node uses, such as the Docker client. Reading those takes seconds. */
function omitPackagesExcept(packages: readonly string[]): Plugin {
  return {
    name: 'omit-packages',
    setup(resolver) {
      resolver.onResolve({ filter: /^[^./]/ }, ({ path, importer }): OnResolveResult | undefined => {
        const isOurs = importer.startsWith(ROOT) && !importer.startsWith(join(ROOT, 'node_modules'));
        return isOurs && !packages.includes(path) ? { path, external: true, sideEffects: false } : undefined;
      });
    },
  };
}

function modulePath(nodeModule: string): string {
  if (!URL.canParse(nodeModule) || !nodeModule.startsWith('file:')) {
    throw new UsageError(`Node program ${nodeModule}: expected the file URL of a module, file:///…`);
  }
  const path = fileURLToPath(nodeModule);
  if (!existsSync(path)) throw new UsageError(`Node program ${path}: there is no such file`);
  return path;
}

function explain(program: string, error: unknown): string {
  const errors = (error as Partial<BuildFailure>).errors ?? [];
  if (errors.some(({ text }) => text.startsWith('No matching export') && text.includes('import "node"'))) {
    return `${program} exports no 'node': a node program is a module with 'export const node: NodeProgram = …'`;
  }
  const reasons = errors.length === 0 ? [messageOf(error)] : errors.map(locate);
  return `The node program ${program} cannot be bundled:\n${reasons.map((reason) => `  ${reason}`).join('\n')}`;
}

function locate({ text, location }: Message): string {
  return location === null
    ? text
    : `${resolve(ROOT, location.file)}:${location.line}:${location.column + 1}: ${text}`;
}
