/**
 * A shortcut for resolving imports between splitbrain's own modules. A command loads hundreds of them, and each thread
 * with checkers loads most of them again. For every import, Node.js looks for the file, follows links and parses a part
 * of package.json. Our own imports name their files exactly, so none of that is needed. The same holds within
 * zod, which has a hundred modules. In the package, most modules also come from a few chunks (cli/build/chunks.ts).
 *
 * Only splitbrain's own processes and threads take the shortcut. A user's test runner may have loaders of its own.
 */
import module from 'node:module';
import { CHUNK_INDEX, type ChunkIndex, ZOD_CHUNK, writeFacade } from './facades.ts';

const ROOT = new URL('../../../', import.meta.url).href;
const FOLDERS = ['harness', 'checkers', 'nemesis', 'reports', 'targets'].map((name) => `${ROOT}${name}/`);
const EXTENSION = import.meta.url.endsWith('.ts') ? '.ts' : '.js';
const FORMAT = EXTENSION === '.ts' ? 'module-typescript' : 'module';
const ZOD = new URL('.', import.meta.resolve('zod')).href;
const PRELOAD = /(^|[\s"])(-r|--require|--import|--(experimental-)?loader)\b/;

const isOwn = (url: string): boolean =>
  url.endsWith(EXTENSION) && FOLDERS.some((folder) => url.startsWith(folder));
/** Its CommonJS files end in .cjs. */
const isOfZod = (url: string): boolean => url.endsWith('.js') && url.startsWith(ZOD);

/** Applies to all later imports in this thread. */
export function shortenOwnImports(): void {
  module.registerHooks({
    resolve(specifier, context, next) {
      const { parentURL = '' } = context;
      const isInternal = specifier.startsWith('.') && (isOwn(parentURL) || isOfZod(parentURL));
      if (!isInternal) return next(specifier, context);
      const url = new URL(specifier, parentURL).href;
      if (isOfZod(url)) return { url, format: 'module', shortCircuit: true };
      return isOwn(url) ? { url, format: FORMAT, shortCircuit: true } : next(specifier, context);
    },
  });
  // A preloaded file may have imported splitbrain, whose modules would then have two instances.
  const hasPreload = PRELOAD.test([...process.execArgv, process.env['NODE_OPTIONS']].join(' '));
  if (EXTENSION === '.js' && !hasPreload) loadFromChunks();
}

function loadFromChunks(): void {
  const text = process.getBuiltinModule('node:fs').readFileSync(new URL(CHUNK_INDEX, ROOT), 'utf8');
  const index = JSON.parse(text) as ChunkIndex;
  module.registerHooks({
    resolve(specifier, context, next) {
      if (specifier !== 'zod' || !isOwn(context.parentURL ?? '')) return next(specifier, context);
      return { url: ROOT + ZOD_CHUNK, format: 'module', shortCircuit: true };
    },
    load(url, context, next) {
      const path = url.startsWith(ROOT) ? url.slice(ROOT.length) : '';
      const place = index[path];
      if (place === undefined) return next(url, context);
      // A relative import takes the shortcut.
      const chunk = '../'.repeat(path.split('/').length - 1) + place.chunk;
      return { format: 'module', source: writeFacade(place, chunk), shortCircuit: true };
    },
  });
}
