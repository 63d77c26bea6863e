/** Lets esbuild follow the imports of a program, to find its code without running it. */
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { BuildOptions, OnResolveResult, Plugin } from 'esbuild';
import { TARGET } from '../../base/loading/compile.ts';
import { ENTRY_POINTS } from '../../base/loading/entry-points.ts';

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
  sourcemap: 'inline',
  sourcesContent: false,
  logLevel: 'silent',
} satisfies BuildOptions;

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
