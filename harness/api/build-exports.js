/**
 * The last step of `npm run build`. It adds a CommonJS file for each entry point, and deletes the type declarations
 * that no entry point needs. Jest's `require` cannot load ES modules, so the CommonJS files use Node's own.
 */
import { readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

const NODE_REQUIRE_PRELUDE = `const main = require('node:vm').runInThisContext('globalThis');
const load = main.process.getBuiltinModule('node:module').createRequire(__filename);`;
/** `describe` and `it` are globals of the test's context, which the main context cannot see. */
const MOCHA_EXPORTS = "{ verify: load('./define-tests.js').defineTests.bind(undefined, globalThis) }";
/** Matches the path of a relative import, except in comments, where imports are only examples. */
const RELATIVE_IMPORT = /(?<!^ *\/?\*.*)(?:from |import[ (])['"](\.[^'"]*)\.[jt]s['"]/gm;
const read = (file) => readFileSync(file, 'utf8');

const files = readdirSync('dist', { recursive: true }).map((path) => join('dist', path));
const types = files.filter((file) => file.endsWith('.d.ts'));
// A module with a default export is a built-in target, which users import by its path.
const needed = new Set(types.filter((file) => /^export default /m.test(read(file))));

for (const [name, entry] of Object.entries(JSON.parse(read('package.json')).exports)) {
  if (entry.require === undefined) continue;
  needed.add(join(entry.types));
  const file = `'./${basename(entry.default)}'`;
  const value = name === './mocha' ? MOCHA_EXPORTS : `load(${file})`;
  writeFileSync(entry.require, `${NODE_REQUIRE_PRELUDE}\nmodule.exports = ${value};\n`);
  writeFileSync(
    entry.require.replace(/cjs$/, 'd.cts'),
    `// @ts-ignore With "module": "node16", TypeScript rejects this import of an ES module.\nexport * from ${file};\n`,
  );
}

// A loop over a Set also visits the items that it adds, so this finds all transitive imports.
for (const file of needed)
  for (const [, path] of read(file).matchAll(RELATIVE_IMPORT)) needed.add(join(file, '..', `${path}.d.ts`));
for (const file of types) if (!needed.has(file)) rmSync(file);
