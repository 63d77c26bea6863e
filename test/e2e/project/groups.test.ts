/** The command behind `npm test`, in a project whose tests pass, skip and fail in every way. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { colourless, ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';

const FILES = {
  passes: "it('works', () => {});",
  skips: `import { skip } from ${JSON.stringify(join(ROOT, 'test/support/skip.ts'))};
    it('a', function () { skip(this, 'needs root'); });
    it.skip('b');
    describe('c', () => {
      before(async function () { skip(this, 'no Docker'); });
      it('d', () => {});
      describe('e', () => it('f', () => {}));
    });`,
  fails: "import assert from 'node:assert'; it('breaks', () => assert.deepStrictEqual(['one'], ['two']));",
  hook: "describe('a', () => { before(() => { throw new Error('bad hook'); }); it('b', () => {}); });",
  load: "throw new Error('bad import');",
  exits: "it('leaves', () => process.exit(0));",
  leaves: "it('leaves a global', () => { globalThis.left = true; });",
  finds: "it('finds no global', () => { if (globalThis.left) throw new Error('left behind'); });",
};

describe('a run of groups', () => {
  const project = temporaryDirectory();
  before(() => {
    const groups = { both: { jobs: 1, spec: ['leaves.js', 'finds.js'] } };
    for (const [name, code] of Object.entries(FILES)) {
      writeFileSync(join(project.path, `${name}.js`), code);
      groups[name] = { jobs: 1, spec: [`${name}.js`] };
    }
    const config = `export default { timeout: 0 }; export const GROUPS = ${JSON.stringify(groups)};`;
    writeFileSync(join(project.path, '.mocharc.js'), config);
    writeFileSync(join(project.path, 'package.json'), '{ "type": "module" }');
  });
  after(() => project.remove());

  const run = (...groups: string[]) =>
    spawnSync(process.execPath, [join(ROOT, 'test/tools/groups/run.ts'), ...groups], {
      cwd: project.path,
      env: colourless(),
      encoding: 'utf8',
    });

  it('should be quiet, and end with what it skipped and why, and one total', () => {
    const { status, stdout, stderr } = run('passes', 'skips');
    assert.equal(status, 0, stdout + stderr);
    for (const line of ['1 skipped: needs root', '1 skipped: no reason given', '2 skipped: no Docker'])
      assert.ok(stdout.includes(`${line}\n  skips.js\n`), stdout);
    assert.match(stdout, /\n1 passed, 0 failed, 4 skipped \(\d+ s\)\n$/);
    assert.match(stdout, /CPUs \d+% idle; slowest files:\n +\d+ s +passes\.js\n/);
    assert.match(stdout, /slowest test or hook:\n +\d+ s +works\n/);
    assert.equal(stdout.match(/works/g).length, 1);
  });

  it('should report every kind of failure, and still run the later groups', () => {
    const failing = ['fails', 'hook', 'load', 'exits'];
    const { status, stdout, stderr } = run(...failing, 'passes');
    assert.equal(status, 1, stdout + stderr);
    for (const name of failing) assert.ok(stdout.includes(`FAIL ${name}.js`), stdout + stderr);
    assert.match(stdout, /FAIL hook\.js: .*\n +bad hook\n/);
    assert.match(stdout, /one[^]*two[^]*bad hook[^]*bad import[^]*\n1 passed, 4 failed, 0 skipped/);
  });

  it('should keep what a file leaves in its process from the next file', () => {
    const { status, stdout, stderr } = run('both');
    assert.equal(status, 0, stdout + stderr);
    assert.match(stdout, /\n2 passed, 0 failed/);
  });

  it('should fail if no test ran, or if a group does not exist', () => {
    assert.equal(run('skips').status, 1);
    const { status, stderr } = run('passes', 'typo');
    assert.equal(status, 1);
    assert.match(stderr, /Expected groups: both, passes, skips/);
  });
});
