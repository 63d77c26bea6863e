/** The modules of a host. Node's own loader is the oracle for what a module graph must do. */
import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { importUserModule } from '../../../../../../harness/base/loading/loader.ts';
import { withParam } from '../../../../../../harness/base/loading/parameters.ts';
import { Refusal } from '../../../../../../harness/node/program.ts';
import { until } from '../../../../../support/until.ts';
import { useHosts } from './hosts.ts';

const LOG = { 'log.mjs': 'export default [];' };
const log = "import log from './log.mjs';";
const TRY = 'const attempt = (f) => { try { return f(); } catch (e) { return e.code ?? e.name; } };';

/** The default export of the first file is compared. */
const GRAPHS = {
  'top-level await, with siblings that run meanwhile': {
    'main.mjs': `${log} import './parent.mjs'; import './sibling.mjs'; export default [...log];`,
    'parent.mjs': `${log} import { late } from './slow.mjs'; log.push(late);`,
    'slow.mjs': `${log} log.push('begun'); export let late; for await (late of [1, 2]);`,
    'sibling.mjs': `${log} log.push('sibling');`,
    ...LOG,
  },
  'live bindings': {
    'main.mjs': `import { n, m, add, renamed } from './barrel.mjs'; import * as all from './barrel.mjs';
      const before = n; add(); export default [before, { n }, m, renamed, all.n, all.inner.n, ((n) => n)(7)];`,
    'barrel.mjs':
      "export * from './n.mjs'; export * as inner from './n.mjs'; export { n as renamed } from './n.mjs'",
    'n.mjs': 'export let n = 0, { m = 0 } = {}; export function add() { n++; ({ a: [m] } = { a: [5] }); }',
  },
  'cycles, with hoisted functions and uninitialised variables': {
    'main.mjs': `import { early, later } from './b.mjs'; export const value = 1; export function hoisted() { return 2; }
      export default [early, later()];`,
    'b.mjs': `import { value, hoisted } from './main.mjs'; ${TRY}
      export const early = [hoisted(), attempt(() => value)], later = () => value;`,
  },
  'a cycle with top-level await, which others wait for as a whole': {
    'main.mjs': "import './a.mjs'; export { default } from './c.mjs';",
    'a.mjs': "import './b.mjs'; export const value = await 1; export function hoisted() { return 2; }",
    'b.mjs':
      "import { value, hoisted } from './a.mjs'; const two = hoisted(); export default () => [two, value];",
    'c.mjs': "import read from './b.mjs'; export default read();",
  },
  'every form of export': {
    'main.mjs': `#!/usr/bin/env node\nimport a from './a.mjs'\nconst x = 1\nimport b from './b.mjs'\n[x].map(String)
      import c,*as all from './c.mjs'; const names = Object.keys(all).slice(0, 4)
      export default [(await a().next()).value, b.n, c, names, typeof this]`,
    'a.mjs': 'export /* ( */ default\nasync function*(){ yield 1 }',
    'b.mjs': 'export default class{ static n = 2 }\n[]',
    'c.mjs': "export default(1,3);const z=1;export{z as 'a b'};export*from'./d.mjs'",
    'd.mjs': "export * from './c.mjs'; export * from './e.cjs'; export default 0; export class D {}",
    'e.cjs': 'exports.e = 1;',
  },
  'import(), also in CommonJS and in generated code': {
    'main.mjs': `import old from './old.cjs'; import n from './n.mjs';
      const fail = (name) => import(name).catch((e) => e.code ?? e.message);
      const same = (await Promise.all(old(import.meta.resolve('./n.mjs')))).map((one) => one.default === n);
      export default [same, await fail('./bad.mjs'), await fail('./bad.mjs'), await fail('./no.mjs'),
        await fail('no')];`,
    'old.cjs':
      "module.exports = (url) => [import('./n.mjs'), Function('x', 'return import(x)')(url)]; return;",
    'n.mjs': 'export default {};',
    'bad.mjs': "throw new Error('bad');",
  },
  'require, with its cache, cycles, JSON and ES modules': {
    'main.cjs': `const process = require('node:process'); ${TRY} exports.early = 1;
      const first = require('./b'); delete require.cache[require.resolve('./b')];
      module.exports = [first, first === require('./b'), ++require('./data').n, { ...require('./es.mjs') },
        require('./as.mjs'), attempt(() => require('./waits.mjs')), attempt(() => require('no')), __dirname,
        process === global.process, process.getBuiltinModule('fs') === require('fs'), require('console') === console];`,
    'b.js': "this.seen = { ...require('./main.cjs') };",
    'data.json': '\uFEFF{ "n": 1 }',
    'es.mjs': 'export default 1; export const b = 2;',
    'as.mjs': "const a = 3; export { a as 'module.exports' };",
    'waits.mjs': 'await 1;',
  },
  'hooks for aliases and transformations': {
    'main.cjs': `const Module = require('module'), { _resolveFilename: find } = Module, js = require.extensions['.js'];
      Module._resolveFilename = (name, ...rest) => find(name.replace('@', '.'), ...rest);
      require.extensions['.js'] = (one, file) => {
        one._compile = (text) => Module.prototype._compile.call(one, text.replace('1', '2'), file); js(one, file); };
      try { module.exports = [require('@/a')]; }
      finally { Module._resolveFilename = find; require.extensions['.js'] = js; }`,
    'a.js': 'module.exports = 1;',
  },
  'conditions and import.meta': {
    'main.mjs': `import { createRequire } from 'node:module'; import a from 'dual'; import b from '#own';
      import data from './package.json' with { type: 'json' };
      export default [a, b, createRequire(import.meta.url)('dual'), data, import.meta.url, import.meta.dirname];`,
    'package.json': '{ "type": "module", "imports": { "#own": "./plain.js" } }',
    'plain.js': 'const a = 1; export default a;',
    'node_modules/dual/package.json': '{ "exports": { "import": "./a.mjs", "require": "./b.js" } }',
    'node_modules/dual/a.mjs': "export default 'import';",
    'node_modules/dual/b.js': "module.exports = 'require';",
  },
  'TypeScript with paths, re-exported types and compiled packages': {
    'main.ts': `import { Kind } from '@/barrel'; import old, { hidden } from 'old'; import { n } from './data.json';
      export default [Kind.B, old, hidden, n, __filename, require('./old.cts').x];`,
    'tsconfig.json': '{ "compilerOptions": { "paths": { "@/*": ["./src/*"] } } }',
    'src/barrel.ts': "export { Kind, Shape } from './kinds.js';",
    'src/kinds.ts': 'export enum Kind { A, B }\nexport interface Shape {}',
    'old.cts': 'export const x: number = 4;',
    'data.json': '{ "n": 3 }',
    'node_modules/old/index.js': 'Object.assign(exports, { __esModule: true, default: 1, hidden: 2 });',
  },
};

describe("a host's modules", () => {
  const { start, write, endAll } = useHosts();

  for (const [name, files] of Object.entries(GRAPHS))
    it(`should load as in Node.js, at each start: ${name}`, async () => {
      // A user's files pass through esbuild first, and a package's do not.
      for (const folder of 'main.ts' in files ? ['own'] : ['own', 'node_modules/package']) {
        const url = write(files, folder);
        const results = [await start().import(url), await start().import(url)];
        const expected = (await importUserModule(url)).default;
        assert.ok(expected.length > 0);
        for (const result of results) assert.deepEqual(result.default, expected);
      }
    });

  it('should share splitbrain, and give a target its parameters', async () => {
    const value = '[Refusal, parameters({ n: 1 }).n]';
    for (const url of [
      write({ 'a.ts': `import { Refusal, parameters } from 'splitbrain'; export default ${value};` }),
      write({ 'b.cjs': `const { Refusal, parameters } = require('splitbrain'); module.exports = ${value};` }),
    ]) {
      assert.deepEqual((await start().import(withParam(url, 'n=2'))).default, [Refusal, 2]);
      assert.deepEqual((await start().import(url)).default, [Refusal, 1]);
    }
  });

  for (const [extension, isMain] of Object.entries({
    cjs: 'require.main === module',
    mjs: 'import.meta.main',
  }))
    it(`should run a main .${extension} file after its preloads, with the given console`, async () => {
      const lines = [];
      const [preload, main] = ['preload', 'main'].map((name) =>
        fileURLToPath(write({ [`${name}.${extension}`]: `console.log('${name} ' + (${isMain}));` })),
      );
      await start({ console: { log: (line) => lines.push(line) } }).event((modules) =>
        modules.runMain(main, [preload]),
      );
      assert.deepEqual(lines, ['preload false', 'main true']);
    });

  it("should leave an add-on to the host's process, and refuse module hooks", async () => {
    const url = write({
      'main.cjs': `try { require('./a.node'); } catch (error) { module.exports = error.message; }
        try { require('module').registerHooks({}); } catch {}`,
      'a.node': '',
    });
    const host = start({ process: { dlopen: () => assert.fail('no add-ons') } });
    assert.equal((await host.import(url)).default, 'no add-ons');
    assert.match(host.refusals[0].message, /main\.cjs:2: n1 calls module\.registerHooks\(\)/);
  });

  it('should have the same stacks and microtasks at the first start as at the next', async () => {
    const url = write({
      'main.ts': `interface Gone {\n}\nlet ticks = 0; void (async () => { while (ticks < 99) await ticks++; })();
        const { fail } = await import('./old.cts');\nexport default [fail().stack.split('\\n', 4).join(), ticks];`,
      'old.cts': "type A = 1;\n\nexport const fail = () => require('es').make();",
      'node_modules/es/index.js': 'export const make = () => new Error();',
    });
    const cold = (await start().import(url)).default;
    assert.match(cold[0], /es\/index\.js:1:27\).*\/old\.cts:3:\d+\).*\/main\.ts:5:17/);
    assert.deepEqual((await start().import(url)).default, cold);
  });

  it('should name the line of a wrong import and of a syntax error', async () => {
    const fails = (files, stack) => assert.rejects(start().import(write(files)), { stack });
    await fails({ 'a.mjs': "\nimport 'absent';" }, /a\.mjs:2\n.*Cannot find package 'absent'/);
    await fails(
      { 'b.mjs': "\nimport { x } from './c.mjs'; x;", 'c.mjs': '' },
      /b\.mjs:2\n.*export named 'x'/,
    );
    await fails({ 'node_modules/d.mjs': '\nlet let;' }, /d\.mjs:2/);
    await fails({ 'e.js': '\nlet let;' }, /e\.js:2/);
  });

  it('should keep nothing of a host that has ended', async () => {
    setFlagsFromString('--expose-gc');
    const url = write({
      'main.mjs': 'export const state = (globalThis.kept = Map.prototype.kept = await {});',
    });
    // A WeakRef that is made on a host never clears.
    const state = await start()
      .import(url)
      .then((module) => new WeakRef(module.state));
    const isAlive = async () => (await setImmediate(), runInNewContext('gc')(), state.deref() !== undefined);
    assert.equal(await isAlive(), true);
    endAll();
    // V8's compiler threads hold objects for as long as they work.
    await until(async () => !(await isAlive()));
  });
});
