#!/usr/bin/env node
/**
 * The launcher, which starts the sources (in a checkout) or the build (in the published package). It is plain
 * JavaScript, so that a Node that is too old for the rest can read it, and say so.
 */
import module from 'node:module';

// An `import` of node:fs would load all that the module offers, which takes several milliseconds.
const require = module.createRequire(import.meta.url);
const NODE_MIN = Number(require('../../package.json').engines.node.replace('>=', ''));

/** Whether the bundle of build.js can run these arguments: a check whose model and checker have plain names. */
function canUseBundle(words) {
  // Splits `--model=x` into two words. A value with other characters than a plain name is the path of a user's module.
  const parts = words.flatMap((word) => word.split(/(?<=^--(?:model|checker))=/));
  const isModule = (part, at) => ['--model', '--checker'].includes(parts[at - 1]) && !/^[\w-]+$/.test(part);
  return parts[0] === 'check' && !parts.some(isModule);
}

async function loadCommandLine() {
  const isCheckout = require('node:fs').existsSync(new URL('./main.ts', import.meta.url));
  const load = (path) => import(isCheckout ? `../${path}.ts` : `../../dist/harness/${path}.js`);
  const words = process.argv.slice(2);
  if (!isCheckout && canUseBundle(words)) return (await load('cli/bundled')).bundledCommandLine(words);
  (await load('base/loading/own-imports')).shortenOwnImports();
  return load('cli/main');
}

if (Number.parseInt(process.versions.node) < NODE_MIN) {
  process.stderr.write(
    `splitbrain needs Node ${NODE_MIN} or newer, and this is ${process.versions.node}. ` +
      `Install Node ${NODE_MIN}, and put it first on PATH.\n`,
  );
  process.exit(254);
}

// A cache of compiled sources halves the time until a command begins. Threads and other processes find the cache
// through the environment.
const { directory } = module.enableCompileCache();
if (directory !== undefined) process.env.NODE_COMPILE_CACHE ??= directory;
const { main } = await loadCommandLine();
await main(process.argv);
