/**
 * The second step of `npm run build`: writes the chunks (build/chunks.ts), and bundles `splitbrain check` and its
 * threads, each into one file beside its module in dist/. Most checks are so short that even the chunks would take
 * longer. A user's code cannot share the classes of those bundles, so the launcher takes them only if no model or
 * checker of a user's will be loaded.
 *
 * This file is plain JavaScript, so that an installation from git with an old Node reaches the launcher's advice.
 */
import { hash } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'esbuild';

const DIST = fileURLToPath(new URL('../../dist/', import.meta.url));
const LICENCE = new URL('LICENSE', import.meta.resolve('commander'));
const inDist = (path) => join(DIST, `${path}.js`);
const MAIN = inDist('harness/cli/main');
const COMMANDS = inDist('harness/cli/commands');
const CHECK = inDist('harness/cli/check/command');
const THREADS = ['harness/tasks/check/worker', 'checkers/linearizable/worker'].map(inDist);
/** Code that loads users' modules or writes a page stays outside. So do the classes of errors, which it shares. */
const NOT_BUNDLED = [
  'harness/tasks/common/recheck',
  'harness/run/target/load-target',
  'harness/run/checks/run-checker',
  'reports/html/history-page',
  'harness/base/loading/loader',
  'harness/base/errors',
].map(inDist);

/** Bundles only what `check` needs, and lets each module keep the URL that it has in dist/. */
function createBundlePlugin(entry) {
  const fromBundle = (file) => `./${relative(dirname(entry), file)}`;
  return {
    name: 'own-modules',
    setup(bundler) {
      bundler.onResolve({ filter: /^\./ }, ({ path, importer, kind }) => {
        const file = join(dirname(importer), path);
        const isOtherCommand = importer === COMMANDS && kind === 'dynamic-import' && file !== CHECK;
        if (isOtherCommand || NOT_BUNDLED.includes(file)) return { path: fromBundle(file), external: true };
        return undefined;
      });
      // Threads start from their own bundles, and `import.meta.url` stays the URL of the original module.
      bundler.onLoad({ filter: /\.js$/ }, ({ path }) => ({
        contents: withoutBuiltinImports(readFileSync(path, 'utf8'))
          .replaceAll(/(?<=moduleBeside\(import\.meta\.url, ')[^']+/g, (name) =>
            THREADS.includes(join(dirname(path), `${name}.js`)) ? `${name}.bundle` : name,
          )
          .replaceAll('import.meta.url', `new URL('${fromBundle(path)}', import.meta.url).href`),
      }));
    },
  };
}

/** Importing a built-in module evaluates all its lazy exports, which is slow. `getBuiltinModule` does not. */
function withoutBuiltinImports(source) {
  // Commander needs this module only for commands that are programs of their own.
  const withoutChildProcess = source.replace("import childProcess from 'node:child_process';", '');
  return withoutChildProcess.replaceAll(
    /^import (\w+|\{[^}]*\}) from ('node:.*');/gm,
    (_, names, from) =>
      `const ${names.replaceAll(' as ', ': ')} = globalThis.process.getBuiltinModule(${from});`,
  );
}

/** Names and lines stay as they are, for stack traces. A comment above each part names its module. */
async function bundle(entry, options) {
  const plugins = [createBundlePlugin(entry)];
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    write: false,
    platform: 'node',
    plugins,
    ...options,
  });
  // ASCII needs no decoding. esbuild leaves other characters only in comments and regular expressions.
  const text = outputFiles[0].text.replaceAll(
    /[\u0080-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  const licence = text.includes('/commander/') ? `/* commander\n${readFileSync(LICENCE, 'utf8')}*/\n` : '';
  writeFileSync(entry.replace(/\.js$/, '.bundle.js'), `${text}${licence}// ${hash('sha1', text)}`);
}

// The compiler leaves out the C source of simulated servers, which is compiled on the user's machine.
const TURNS = 'harness/external/simulated/servers/turns';
cpSync(join(DIST, '..', TURNS), join(DIST, TURNS), { recursive: true });

const { writeChunks } = await import(pathToFileURL(inDist('harness/cli/build/chunks')).href);
await writeChunks();

for (const entry of THREADS) await bundle(entry, { format: 'esm' });
// The bundle is one function expression, which bundled.ts calls. Code from a V8 code cache cannot use import().
await bundle(MAIN, {
  format: 'cjs',
  banner: { js: "(function (require, bundleUrl) { 'use strict'; const module = {};" },
  footer: { js: 'return module.exports; })' },
  define: { 'import.meta.url': 'bundleUrl' },
  supported: { 'dynamic-import': false },
});
