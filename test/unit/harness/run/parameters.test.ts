/** Loads targets with values for their parameters. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parameters, withParam } from '../../../../harness/base/loading/parameters.ts';
import { bundleNode } from '../../../../harness/platform/bundle.ts';
import { loadTarget } from '../../../../harness/run/target/load-target.ts';
import { loadProgram } from '../../../../harness/simulator/instances.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

const DEFAULTS = { version: '6.9.0', batch: 10, strict: false };
const DECLARE = `const values = parameters(${JSON.stringify(DEFAULTS)});`;
const IMPORT = "import { parameters } from 'splitbrain';";
const NODE = '{ start: () => values }';

const target = (nodeModule = 'import.meta.url') => `{
  name: 'mine', summary: 'mine', nodeModule: ${nodeModule}, nodes: 1, options: values, claims: [],
  workloads: [{ name: 'w', generator: () => undefined, checkers: [] }],
}`;
const ESM = `${IMPORT} await new Promise(setImmediate); ${DECLARE}
export const node = ${NODE}; export default ${target()};`;
const COMMONJS = `const { parameters } = require('splitbrain'); ${DECLARE}
exports.__esModule = true; exports.node = ${NODE};
exports.default = ${target("require('node:url').pathToFileURL(__filename).href")};`;

describe('parameters', () => {
  const home = temporaryDirectory();
  after(() => home.remove());

  function write(name, text) {
    writeFileSync(join(home.path, name), text);
    return pathToFileURL(join(home.path, name)).href;
  }
  const load = (url, param) => loadTarget(withParam(url, param));
  const refuses = (loading, message) => assert.rejects(loading, { name: 'UsageError', message });

  it('should return the defaults outside a load', () => {
    assert.deepEqual(parameters(DEFAULTS), DEFAULTS);
  });

  it('should convert values, and split only before a name', async () => {
    const { options } = await load(write('types.ts', ESM), 'version=a,b&c=?#%,batch=-1.5,strict=true');
    assert.deepEqual(options, { version: 'a,b&c=?#%', batch: -1.5, strict: true });
  });

  for (const [name, text] of Object.entries({ 'a.ts': ESM, 'b.cjs': COMMONJS, 'c.cts': COMMONJS }))
    it(`should keep concurrent loads of ${name} and their simulated programs apart`, async () => {
      const url = write(name, text);
      const targets = await Promise.all(
        ['batch=1', undefined, 'batch=2', 'batch=1'].map((one) => load(url, one)),
      );
      assert.deepEqual(
        targets.map(({ options }) => options.batch),
        [1, 10, 2, 1],
      );
      for (const { nodeModule, options } of targets) {
        const instantiate = await loadProgram(nodeModule);
        const cleanups = new Set();
        const program = await instantiate({ cleanups });
        for (const cleanup of cleanups) cleanup();
        assert.deepEqual(program.start(), options);
      }
    });

  it('should follow a link to the target', async () => {
    write('linked.ts', ESM);
    symlinkSync('linked.ts', join(home.path, 'link.ts'));
    const url = pathToFileURL(join(home.path, 'link.ts')).href;
    assert.equal((await load(url)).options.batch, 10);
    assert.equal((await load(url, 'batch=3')).options.batch, 3);
  });

  it('should give the values to the bundle of a real node', async () => {
    const print = 'if (process.argv[2] === "print") { console.log(values.batch); process.exit(); }';
    const { nodeModule } = await load(write('real.ts', `${ESM}\n${print}`), 'batch=4');
    write('bundle.mjs', await bundleNode(nodeModule));
    assert.equal(
      execFileSync(process.execPath, [join(home.path, 'bundle.mjs'), 'print'])
        .toString()
        .trim(),
      '4',
    );
  });

  for (const [param, message] of [
    [
      'bacth=1',
      /^--param: there is no parameter "bacth" \(did you mean batch\?\); there are version, batch, strict$/,
    ],
    ['batch=many', /^--param: batch: expected a number, got "many"$/],
    ['batch=', /^--param: batch: expected a number/],
    ['strict=yes', /^--param: strict: expected true or false, got "yes"$/],
    ['batch', /^--param: expected name=value/],
    ['', /^--param: expected name=value/],
    ['batch=1,batch=2', /^--param: batch is given twice/],
  ])
    it(`should refuse "${param}"`, () => refuses(load(write('wrong.ts', ESM), param), message));

  it('should refuse values for a target without parameters', async () => {
    const url = write('plain.ts', `const values = {}; export default ${target()};`);
    await refuses(load(url, 'batch=1'), /plain\.ts has no parameters/);
    await load(url);
  });

  it('should refuse a call from another file', async () => {
    write('settings.ts', `${IMPORT} export ${DECLARE}`);
    const url = write('split.ts', `import { values } from './settings.ts'; export default ${target()};`);
    await refuses(load(url), /settings\.ts calls parameters\(\).*the target's own file/);
  });

  it('should refuse names of secrets, and defaults of other types', () => {
    for (const name of ['password', 'clientSecret', 'AUTH_TOKEN', 'apiKey', 'api-key'])
      assert.throws(() => parameters({ [name]: '' }), /looks like a secret.*environment variable/);
    assert.throws(() => parameters({ peers: [] }), /peers: expected a string, a number or a boolean/);
    assert.throws(() => parameters({ 'a b': 1 }), /expected a name/);
    assert.deepEqual(parameters({ keys: 1, tokens: 2 }), { keys: 1, tokens: 2 });
  });
});
