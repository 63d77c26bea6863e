/** The expected metadata is what tsc emits for a whole project. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { importUserModule } from '../../../../../harness/base/loading/loader.ts';
import { findPoints } from '../../../../../harness/explore/coverage/application.ts';
import { bundleScript } from '../../../../../harness/platform/bundle.ts';
import { ROOT } from '../../../../support/e2e/cli.ts';
import { useHosts } from '../../simulator/builtins/modules/hosts.ts';

const USER = `\uFEFFimport { Request } from 'only-types';
import { mark } from './mark';
import { Order } from './order';
import { Id, Role, Shape } from './types';

export const enum Level { High = 7 }
@mark
export class User {
  @mark id: Id;
  @mark role: Role;
  constructor(readonly order: Order, shape: Shape, request: Request) {}
  fail(isSure: boolean) {
    if (isSure) throw new Error('failed');
  }
}`.replaceAll('\n', '\r\n');

const FILES = {
  'src/main.ts': `import { seen } from './mark';
    import { Level, User } from './user';
    import './order';
    delete Reflect.metadata;
    export { User };
    export default [...seen, Level.High];`,
  'src/mark.ts': `export const seen = [];
    export const mark = () => {};
    Reflect.metadata = (_, types) => () => void seen.push([types].flat().map((type) => String(type?.name)).join());`,
  'src/user.ts': USER,
  'src/order.ts': `import { mark } from './mark';
    import { User } from './user';
    export class Order { @mark user: User; }`,
  'src/types.ts': 'export type Id = string; export enum Role { Admin } export interface Shape {}',
  'package.json': '{}',
  'tsconfig.json': '\uFEFF{\r\n  // Shared settings\r\n  "extends": "./base",\r\n}',
  'base.json': JSON.stringify({
    compilerOptions: {
      ...{ experimentalDecorators: true, emitDecoratorMetadata: true, module: 'nodenext', target: 'es2023' },
      ...{ lib: ['es5'], noEmit: true, noEmitOnError: true, incremental: true, declaration: true },
    },
  }),
  'node_modules/only-types/index.d.ts': 'export interface Request {}',
};
/** `Order` is defined first, while `User` is not. */
const EXPECTED = ['undefined', 'String', 'Number', 'Order,Object,Object', 7];

describe('emitDecoratorMetadata', () => {
  const { start, write } = useHosts();
  afterEach(() => delete Reflect.metadata);

  /** Returns the URL of the main file. */
  function writeProject(changes = {}, compiler = 'typescript-7', folder = 'my app') {
    const url = write({ ...FILES, ...changes }, folder);
    symlinkSync(join(ROOT, 'node_modules', compiler), new URL('../node_modules/typescript', url));
    return url;
  }

  for (const compiler of ['typescript', 'typescript-7'])
    it(`should follow types into other files, in the loader and the simulator: ${compiler}`, async () => {
      const url = writeProject({}, compiler);
      for (const load of [() => start().import(url), () => importUserModule(url)]) {
        const { default: seen, User } = await load();
        assert.deepEqual(seen, EXPECTED);
        assert.throws(() => new User().fail(true), { stack: /^Error: failed\n.*src\/user\.ts:13:23\)/ });
      }
    });

  it('should be emitted in a bundle', async () => {
    const code = await bundleScript(writeProject());
    assert.deepEqual((await import(write({ 'bundle.mjs': code }))).default, EXPECTED);
  });

  it('should let classes name each other in an ES module only as tsc does', async () => {
    const esm = { 'package.json': '{ "type": "module" }' };
    await assert.rejects(importUserModule(writeProject(esm)), /Cannot access 'User' before initialization/);
    const order = `type Relation<T> = T; ${FILES['src/order.ts'].replace(': User', ': Relation<User>')}`;
    const wrapped = writeProject({ ...esm, 'src/order.ts': order }, undefined, 'wrapped');
    assert.deepEqual((await importUserModule(wrapped)).default, EXPECTED.with(0, 'Object'));
  });

  it('should be emitted for files that the project does not include', async () => {
    const url = writeProject({ 'tsconfig.json': '{ "extends": "./base", "files": ["src/types.ts"] }' });
    assert.deepEqual((await importUserModule(url)).default, EXPECTED);
  });

  it("should count coverage on the user's lines, and not in the compiler's helpers", async () => {
    const points = await findPoints([fileURLToPath(writeProject())]);
    const own = points.filter(({ probe }) => probe.file.endsWith('user.ts')).map(({ point }) => point);
    assert.deepEqual(
      own
        .filter(([kind, line]) => kind !== 'line' && line !== 6)
        .map(([kind, line, , name]) => [kind, line, name]),
      [
        ['function', 11, 'constructor'],
        ['function', 12, 'fail'],
        ['branch', 13, 'then'],
      ],
    );
  });

  it('should compile a project once for all processes, and again when a file without decorators changes', () => {
    const tsc = JSON.stringify(join(ROOT, 'node_modules/typescript-7/lib/tsc.js'));
    const url = write({
      ...FILES,
      'node_modules/typescript/package.json': '{ "version": "7.0.0", "bin": { "tsc": "tsc.js" } }',
      'node_modules/typescript/tsc.js': `const fs = require('fs');
        require('child_process').spawnSync(process.execPath, [${tsc}, ...process.argv.slice(2)], { stdio: 'inherit' });
        if (!fs.existsSync('runs')) fs.appendFileSync('src/types.ts', '// Saved while the compiler runs.');
        fs.appendFileSync('runs', '.');`,
    });
    const cwd = dirname(dirname(fileURLToPath(url)));
    const loader = JSON.stringify(join(ROOT, 'harness/base/loading/loader.ts'));
    const code = `require(${loader}).importUserModule(process.argv[1]).then((all) => console.log(all.default[1]))`;
    const env = { ...process.env, NODE_COMPILE_CACHE: join(cwd, 'cache') };
    const load = () => [
      execFileSync(process.execPath, ['-e', code, url], { cwd, env, encoding: 'utf8' }).trim(),
      readFileSync(join(cwd, 'runs'), 'utf8').length,
    ];
    assert.deepEqual(load(), ['String', 1]);
    assert.deepEqual(load(), ['String', 2]);
    assert.deepEqual(load(), ['String', 2]);
    writeFileSync(join(cwd, 'src/types.ts'), FILES['src/types.ts'].replace('string', 'boolean'));
    assert.deepEqual(load(), ['Boolean', 3]);
  });

  it('should ask for TypeScript, but only for a file with decorators', async () => {
    const url = write({ ...FILES, 'src/plain.ts': "/** @see */\nexport default 'a @mark';" });
    assert.equal((await importUserModule(new URL('plain.ts', url).href)).default, 'a @mark');
    const message = /(user|order)\.ts has decorators, and .*tsconfig\.json sets .* --save-dev typescript/;
    await assert.rejects(importUserModule(url), message);
    await assert.rejects(bundleScript(url), message);
  });

  it('should quote a compiler that fails, and name the line of a syntax error', async () => {
    const url = write({
      ...FILES,
      'node_modules/typescript/package.json': '{ "version": "7.0.0", "bin": { "tsc": "tsc.js" } }',
      'node_modules/typescript/tsc.js': "console.error('no binary for this platform');",
    });
    await assert.rejects(
      importUserModule(url),
      /TypeScript 7\.0\.0 did not compile .*user\.ts.*no binary for/,
    );
    const broken = writeProject({ 'src/user.ts': USER.replace('if (isSure)', 'if isSure') });
    await assert.rejects(importUserModule(broken), { stack: /user\.ts:13\b/ });
  });
});
