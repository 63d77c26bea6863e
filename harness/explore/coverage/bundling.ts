/** Settings with which esbuild follows the imports of the code under test. The bundles are only read, and never run. */
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { BuildOptions, OnResolveResult, Plugin } from 'esbuild';
import { TARGET } from '../../base/loading/compile.ts';
import { ENTRY_POINTS } from '../../base/loading/entry-points.ts';

/** Options for a bundle that has the same code as Node.js would load. */
export const NODE_LIKE_OPTIONS = {
  bundle: true,
  write: false,
  platform: 'node',
  format: 'esm',
  target: TARGET,
  // Node.js runs every module, even if its package.json says that it has no side effects.
  ignoreAnnotations: true,
  // Without these two options, esbuild would choose other files of a package than Node.js does.
  conditions: [],
  mainFields: ['main'],
  sourcemap: 'inline',
  sourcesContent: false,
  logLevel: 'silent',
} satisfies BuildOptions;

/** Marks the plugin's own calls of `resolve`. esbuild passes them to the plugin again, which must not recurse. */
const NESTED_RESOLVE = Symbol('nested resolve');

/**
 * A plugin that keeps some files out of the bundle. Their imports stay imports, but with the absolute location of the
 * file. An import that cannot be resolved stays as it is, and is not an error.
 *
 * @param isExcluded receives the absolute path of each imported file
 */
export function excludeFiles(isExcluded: (file: string) => boolean): Plugin {
  return {
    name: 'leaving-outside',
    setup(bundler) {
      bundler.onResolve({ filter: /./ }, async (request): Promise<OnResolveResult | undefined> => {
        if (request.pluginData === NESTED_RESOLVE) return undefined;
        const { path: written, kind, resolveDir } = request;
        // An import such as `splitbrain` means the running copy of splitbrain. esbuild takes paths, and not file URLs.
        const location = ENTRY_POINTS[written] ?? written;
        const specifier = location.startsWith('file:') ? fileURLToPath(location) : written;
        const resolved = await bundler.resolve(specifier, { kind, resolveDir, pluginData: NESTED_RESOLVE });
        if (resolved.external || resolved.errors.length > 0) return { path: written, external: true };
        if (isExcluded(resolved.path)) {
          const path = kind === 'require-call' ? resolved.path : pathToFileURL(resolved.path).href;
          return { path, external: true };
        }
        // esbuild applies tsconfig.json and package.json only to files that it resolves itself, so it gets undefined.
        return specifier === written ? undefined : { path: resolved.path };
      });
    },
  };
}
