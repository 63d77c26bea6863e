/**
 * A shortcut for resolving imports between splitbrain's own modules. A command loads hundreds of them, and each thread
 * with checkers loads most of them again. For every import, Node.js looks for the file, follows links and parses a part
 * of package.json. Our own imports name their files exactly, so none of that is needed. The same holds within
 * zod, which has a hundred modules.
 *
 * Only splitbrain's own processes and threads take the shortcut. A user's test runner may have loaders of its own.
 */
import module from 'node:module';

const ROOT = new URL('../../../', import.meta.url).href;
const FOLDERS = ['harness', 'checkers', 'nemesis', 'reports', 'targets'].map((name) => `${ROOT}${name}/`);
const EXTENSION = import.meta.url.endsWith('.ts') ? '.ts' : '.js';
const FORMAT = EXTENSION === '.ts' ? 'module-typescript' : 'module';
const ZOD = new URL('.', import.meta.resolve('zod')).href;

const isOwn = (url: string): boolean =>
  url.endsWith(EXTENSION) && FOLDERS.some((folder) => url.startsWith(folder));
/** Its CommonJS files end in .cjs. */
const isOfZod = (url: string): boolean => url.endsWith('.js') && url.startsWith(ZOD);

/** Applies to all later imports in this thread. */
export function shortenOwnImports(): void {
  module.registerHooks({
    resolve(specifier, context, next) {
      const { parentURL = '' } = context;
      const isKnown = specifier.startsWith('.') && (isOwn(parentURL) || isOfZod(parentURL));
      const url = isKnown ? new URL(specifier, parentURL).href : '';
      if (isOfZod(url)) return { url, format: 'module', shortCircuit: true };
      return isOwn(url) ? { url, format: FORMAT, shortCircuit: true } : next(specifier, context);
    },
  });
}
