import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { addCodeLocations } from '../../../../../harness/run/checks/places.ts';
import asserting from '../../../../fixtures/targets/asserting-target.ts';

const FILES = {
  'node.ts':
    "import 'splitbrain/checkers'; import 'missing'; import 'dep'; import './keys.json'; import './a (b)/c.ts';",
  'a (b)/c.ts': Array.from({ length: 9 }, (_, line) => `step(${line + 1});`).join('\r\n'),
  'keys.json': '"secret"',
  'other.ts': '"secret"',
  'node_modules/dep/index.js': '"secret"',
};

describe('addCodeLocations', () => {
  let [home, run] = [];
  before(() => {
    home = realpathSync(mkdtempSync(join(tmpdir(), 'splitbrain-places-')));
    for (const [name, text] of Object.entries(FILES)) {
      mkdirSync(dirname(join(home, name)), { recursive: true });
      writeFileSync(join(home, name), text);
    }
    const nodeModule = pathToFileURL(join(home, 'node.ts')).href;
    run = { target: { nodeModule }, targetModule: nodeModule, plan: { started: '2999-01-01' } };
  });
  after(() => rmSync(home, { recursive: true }));

  const placed = async (problem, more = {}) =>
    (
      await addCodeLocations([{ problems: [{ title: '', explanation: '', ...problem }] }], {
        ...run,
        ...more,
      })
    )[0].problems[0];
  const placeOf = async (stack, more?) => (await placed({ stack }, more)).place;

  it("should take the innermost frame of the user's code, and drop the frames of others", async () => {
    const file = join(home, 'a (b)/c.ts');
    const others = ['node:fs', resolve('harness/node/log.ts'), resolve('targets/index.ts')];
    const own = `\n    at async Object.put (${pathToFileURL(file)}:5:2) {`;
    const stack = `Error: x${others.map((other) => `\n    at f (${other}:1:1)`).join('')}${own}`;
    const source = { firstLine: 2, lines: [2, 3, 4, 5, 6, 7].map((line) => `step(${line});`) };
    assert.deepEqual(await placed({ stack, explanation: stack }), {
      title: '',
      explanation: `Error: x${own}`,
      place: { file, line: 5, column: 2, function: 'put', source },
    });
  });

  it('should find the imports after the process has left its first directory and deleted it', () => {
    const cwd = mkdtempSync(join(home, 'first-'));
    const program = `
      const [places, esbuild, stack, run] = JSON.parse(process.argv[1]);
      await (await import(esbuild)).transform('');
      const first = process.cwd();
      process.chdir('..');
      fs.rmdirSync(first);
      console.log(String((await (await import(places)).findTargetFrames(stack, run)).length));`;
    const modules = [resolve('harness/run/checks/places.ts'), import.meta.resolve('esbuild')];
    const given = JSON.stringify([...modules, `${home}/a (b)/c.ts:1`, run]);
    assert.equal(execFileSync(process.execPath, ['-e', program, given], { cwd, encoding: 'utf8' }), '1\n');
  });

  it('should name stock code relative to the project', async () => {
    assert.equal((await placeOf(`${resolve('targets/index.ts')}:1`)).file, 'targets/index.ts');
  });

  it('should read only scripts that the target imports', async () => {
    const around = `${resolve('targets')}${'/..'.repeat(30)}${home}/other.ts`;
    const files = ['keys.json', 'other.ts', 'node_modules/dep/index.js'].map((name) => join(home, name));
    for (const file of [...files, around, 'file:///%zz.ts'])
      assert.equal(await placeOf(`${file}:1`), undefined, file);
    assert.ok((await placeOf(`${home}/node.ts:1`)).source);
    assert.equal(await placeOf(`${home}/node.ts:1`, { target: { system: {} } }), undefined);
  });

  it('should show no code of a file that has changed since the run, or that lacks the line', async () => {
    const file = join(home, 'node.ts');
    assert.deepEqual(await placeOf(`${file}:1`, { plan: { started: '2001-01-01' } }), { file, line: 1 });
    assert.deepEqual(await placeOf(`${file}:2`), { file, line: 2 });
  });

  it('should find the definition of an invariant over all nodes', async () => {
    const { place } = await placed({ title: 'Broken invariant: all are well' }, { target: asserting });
    assert.match(place.source.lines[place.line - place.source.firstLine], /'all are well'/);
  });
});
