#!/usr/bin/env node
/**
 * The launcher. It is plain JavaScript, because an old Node must be able to read it: if this Node is too old for the
 * rest, a newer one takes over. The launcher then starts the sources (in a checkout) or the build (in the published
 * package).
 */
import module from 'node:module';
import { isNewEnough } from './newer-node/needed.js';

// An `import` of node:fs would load all that the module offers, which takes several milliseconds.
const require = module.createRequire(import.meta.url);

/**
 * Runs this program again with another Node, and exits as that does. Signals are passed on, because only the other
 * process knows what it has to stop.
 */
function handOver(node) {
  const child = require('node:child_process').spawn(node, process.argv.slice(1), { stdio: 'inherit' });
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'];
  for (const name of signals) process.on(name, () => child.kill(name));
  child.on('error', (error) => {
    process.stderr.write(`splitbrain: cannot run ${node}: ${error.message}\n`);
    process.exit(255);
  });
  child.on('exit', (status, signal) => {
    if (signal === null) process.exit(status);
    for (const name of signals) process.removeAllListeners(name);
    process.kill(process.pid, signal);
  });
}

/** Whether the bundle of build.js can run these arguments: a check whose model and checker have plain names. */
function isBundled(words) {
  const parts = words.flatMap((word) => word.split(/(?<=^--(?:model|checker))=/));
  const isModule = (part, at) => ['--model', '--checker'].includes(parts[at - 1]) && !/^[\w-]+$/.test(part);
  return parts[0] === 'check' && !parts.some(isModule);
}

async function commandLine() {
  const isCheckout = require('node:fs').existsSync(new URL('./main.ts', import.meta.url));
  const load = (path) => import(isCheckout ? `../${path}.ts` : `../../dist/harness/${path}.js`);
  const words = process.argv.slice(2);
  if (!isCheckout && isBundled(words)) return (await load('cli/bundled')).bundledCommandLine(words);
  (await load('base/loading/own-imports')).shortenOwnImports();
  return load('cli/main');
}

if (isNewEnough(process.versions.node)) {
  // A cache of compiled sources halves the time until a command begins. Old versions of Node have none. Threads and
  // other processes find the cache through the environment.
  const { directory } = module.enableCompileCache?.() ?? {};
  if (directory !== undefined) process.env.NODE_COMPILE_CACHE ??= directory;
  const { main } = await commandLine();
  await main(process.argv);
} else {
  try {
    const { newerNode } = await import('./newer-node/find.js');
    handOver(await newerNode());
  } catch (error) {
    process.stderr.write(`splitbrain: ${error.message}\n`);
    process.exit(254);
  }
}
