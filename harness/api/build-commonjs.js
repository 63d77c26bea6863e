/**
 * The last step of `npm run build`: writes the files that `require('splitbrain/…')` gets, and their types. Jest's
 * `require` cannot load ES modules, so each file takes the `require` of Node.js, as sandbox.ts does.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';

const ROOT = new URL('../../', import.meta.url);
const LOAD = `const main = require('node:vm').runInThisContext('globalThis');
const load = main.process.getBuiltinModule('node:module').createRequire(__filename);`;
/** `describe` and `it` are globals of the test's context, which the main context cannot see. */
const MOCHA = "{ verify: load('./define-tests.js').defineTests.bind(undefined, globalThis) }";

const manifest = JSON.parse(readFileSync(new URL('package.json', ROOT), 'utf8'));
for (const [name, entry] of Object.entries(manifest.exports)) {
  if (entry.require === undefined) continue;
  const file = `'./${basename(entry.default)}'`;
  const value = name === './mocha' ? MOCHA : `load(${file})`;
  writeFileSync(new URL(entry.require, ROOT), `${LOAD}\nmodule.exports = ${value};\n`);
  writeFileSync(
    new URL(entry.require.replace(/cjs$/, 'd.cts'), ROOT),
    `// @ts-ignore With "module": "node16", TypeScript rejects this import of an ES module.\nexport * from ${file};\n`,
  );
}
