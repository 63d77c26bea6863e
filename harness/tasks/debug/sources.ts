/**
 * Shows a debugger the built-in targets as they were written. Otherwise it would see blanks in place of all types in a
 * checkout, and compiled JavaScript in the installed package. A user's program has a source map anyway.
 */
import { readFileSync } from 'node:fs';
import module from 'node:module';
import { transformSync } from 'esbuild';
import { locateInPackage } from '../../base/version.ts';

export const TARGETS = new URL('../../../targets/', import.meta.url).href;
const IMPORTED_EXTENSION = /(?<=(?:from |import\()"\.[^"]*)\.ts"/g;

/** From this call on, the modules of built-in targets are compiled from their sources, with source maps. */
export function mapTargetsToSources(): void {
  module.setSourceMapsSupport(true, { nodeModules: true });
  module.registerHooks({
    load(url, context, next) {
      if (!url.startsWith(TARGETS)) return next(url, context);
      const original = locateInPackage(url.replace(TARGETS, 'targets/').replace(/\.js$/, '.ts'));
      const { code } = transformSync(readFileSync(original), {
        loader: 'ts',
        target: `node${process.versions.node}`,
        sourcemap: 'inline',
        sourcefile: original.href,
      });
      const source = url.endsWith('.js') ? code.replaceAll(IMPORTED_EXTENSION, '.js"') : code;
      return { format: 'module', source, shortCircuit: true };
    },
  });
}
