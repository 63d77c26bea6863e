/** A project with the TypeScript and CommonJS that people write must behave the same in every runtime. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { Attached, startDebugging } from '../../support/e2e/debugger.ts';

const STORE = `import { Role, Shape } from './parts';

const traced = (_: object, name: string, method: PropertyDescriptor) => void (method.value.traced = name);
export class Store {
  static readonly empty = new Store(new Map());
  constructor(private readonly values: Map<string, Shape>) {}
  @traced
  read(key: string) {
    if (key === Role.Primary) {
      return 0;
    }
    return this.values.get(key) ?? null;
  }
  write = (key: string, value: Shape) => void this.values.set(key, value);
}`;

/** The assertions run wherever the module is loaded: in the command, in its workers, and in each node. */
const TARGET = `import assert from 'assert';
import { basename } from 'path';
import { pathToFileURL } from 'url';
import { NodeProgram, defineTarget } from 'splitbrain';
import { readWrite } from 'splitbrain/workloads';
import './src/first';
import { hidden, order } from 'dynamic';
import * as dynamic from 'dynamic';
import deep from 'dynamic/deep';
import compiled from 'compiled';
import { Store } from '@app/store';
import { Role, here } from './src/parts/index.js';
import { directory, role } from './src/old.cjs';
import { port } from './src/settings.json';
import legacy = require('./src/legacy');

assert.deepEqual([hidden, dynamic.other, order, deep, port, legacy.count], [1, 2, 'first', 3, 80, 4]);
assert.deepEqual([role, Store.prototype.read.traced, Store.name], [Role.Primary, 'read', 'Store']);
assert.deepEqual([directory, ...here].map((path) => basename(path)), ['src', 'parts', 'role.ts']);
assert.equal(COMPILED, await Promise.resolve(5));
assert.notStrictEqual(require.main, module);

export const node: NodeProgram = {
  start({ clients }) {
    const store = new Store(new Map());
    clients.serve({ read: ({ key }) => store.read(key), write: ({ key, value }) => store.write(key, value) ?? null });
    return { status: () => ({}) };
  },
};
export default defineTarget({
  name: 'ordinary', summary: 'a map', nodeModule: pathToFileURL(__filename).href, nodes: 1, workloads: [readWrite],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: [] }],
});`;

const FILES = {
  'package.json': '{}',
  'tsconfig.json': '\uFEFF{\r\n  // Shared settings\r\n  "extends": "./config/base",\r\n}',
  'config/base.json': '{"compilerOptions":{"experimentalDecorators":true,"paths":{"@app/*":["../src/*"]}}}',
  'target.ts': TARGET.replace('COMPILED', 'compiled'),
  'src/store.ts': STORE,
  'src/first.ts': "globalThis.order = 'first';",
  'src/parts/index.ts': "export { Role, Shape, here } from './role';",
  'src/parts/role.ts': `export enum Role { Primary = 'primary' }
    export interface Shape {}
    export const here = [__dirname, import.meta.url];`,
  'src/old.cjs': "exports.directory = __dirname; exports.role = require('./roles').default;",
  'src/roles.ts': "export default 'primary' as const;",
  'src/legacy.ts': 'namespace Legacy { export const count = 4; }\nexport = Legacy;',
  'src/settings.json': '{"port":80}',
  'node_modules/dynamic/package.json': '{}',
  'node_modules/compiled/package.json': '{}',
  'node_modules/dynamic/index.js':
    'Object.assign(exports, { hidden: 1, other: 2, order: globalThis.order });',
  'node_modules/dynamic/deep.js': 'module.exports = __dirname.endsWith("dynamic") && 3;',
  'node_modules/compiled/index.js': 'exports.__esModule = true; exports.default = 5;',
};
const ESM = {
  'package.json': '{"type":"module"}',
  'target.ts': TARGET.replace('COMPILED', 'compiled.default'),
};
const SHORT = ['./target.ts', '--nemesis=none', '--time-limit=1s', '--rate=100'];

describe('an ordinary TypeScript project', () => {
  let directory, cwd;
  beforeEach(() => {
    directory = temporaryDirectory();
    cwd = join(realpathSync(directory.path), 'my app');
  });
  afterEach(() => directory.remove());

  async function run(words, changes = {}) {
    for (const [path, text] of Object.entries({ ...FILES, ...changes })) {
      mkdirSync(dirname(join(cwd, path)), { recursive: true });
      writeFileSync(join(cwd, path), text);
    }
    const { code, stdout, stderr } = await splitbrain(words, { cwd });
    return { code, output: stdout + stderr };
  }

  for (const runtime of ['sim', 'process']) {
    const test = ['test', ...SHORT, `--runtime=${runtime}`, '--seed=1'];

    it(`should pass on ${runtime} with either type of package, and name the line of a new bug`, async () => {
      for (const changes of [ESM, {}]) {
        const { code, output } = await run(test, changes);
        assert.equal(code, 0, output);
      }
      const { code, output } = await run(test, {
        'src/store.ts': STORE.replace('this.values.get', 'valuse.get'),
      });
      assert.equal(code, 254, output);
      assert.match(output, /src\/store\.ts:12\b/);
    });
  }

  for (const [how, more] of Object.entries({ bundled: '', shared: "import 'splitbrain/explore';" }))
    it(`should count coverage on the user's own lines in ${how} modules`, async () => {
      const { code, output } = await run(['explore', ...SHORT, '--seeds=1', '--jobs=1', '--coverage'], {
        'target.ts': FILES['target.ts'] + more,
      });
      assert.equal(code, 0, output);
      const lcov = readFileSync(join(cwd, /\S+lcov\.info/.exec(output)[0]), 'utf8');
      const record = lcov.split('SF:src/store.ts')[1].split('end_of_record')[0];
      assert.deepEqual(record.match(/^DA:\d+,0$/gm), ['DA:10,0']);
      assert.deepEqual(record.match(/^BRDA:9,.*/gm), ['BRDA:9,0,0,0', 'BRDA:9,0,1,1']);
    });

  it("should stop a debugger on the user's own line", async () => {
    await run(['test', ...SHORT, '--runtime=sim', '--seed=1']);
    const { url, ended } = await startDebugging([join(cwd, 'store/latest'), '--break-at', '0']);
    const attached = await Attached.to(url);
    const { text } = await attached.paused();
    attached.detach();
    await ended;
    assert.match(text, /^clients\.serve\(\{ read: .* write: /);
  });

  it('should name the line of a syntax error, and a tsconfig.json that cannot be read', async () => {
    const test = ['test', ...SHORT, '--runtime=sim'];
    const syntax = await run(test, { 'src/store.ts': STORE.replace('return 0;', 'return );') });
    assert.match(syntax.output, /Unexpected "\)" \(at .*src\/store\.ts:10\)/);
    const config = await run(test, { 'tsconfig.json': '{"extends":"./missing"}' });
    assert.match(config.output, /'@app\/store'.*target\.ts:11\).*tsconfig\.json was ignored.*missing/);
    assert.deepEqual([syntax.code, config.code], [254, 254]);
  });
});
