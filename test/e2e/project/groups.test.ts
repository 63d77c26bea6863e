/** The command behind `npm test`, in a project whose tests pass, skip and fail in every way. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { colourless, ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { skip } from '../../support/skip.ts';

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
  sizes: `import { sized } from ${JSON.stringify(join(ROOT, 'test/support/size.ts'))};
    for (const seed of sized({ quick: [1], full: [1, 2, 3] })) it(String(seed), () => {});
    it('is long @full', () => {});`,
  computes: `import { execFileSync } from 'node:child_process';
    it('has a child', () => void execFileSync(process.execPath, ['-e', 'while (process.cpuUsage().user < 1e6);']));`,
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
    groups.mixed = { jobs: 1, spec: ['fails.js', 'passes.js'] };
    const config = `export default { timeout: 0 }; export const GROUPS = ${JSON.stringify(groups)};
      export const TIERS = { some: { spec: ['sizes.js'] } };`;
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
    assert.match(stdout, /CPUs \d+% idle; slowest files:\n +\d+ s +passes\.js \(\d+ s of CPU time\)\n/);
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

  it('should begin no further file after a failure with --bail', () => {
    assert.match(run('mixed', 'passes').stdout, /\n2 passed, 1 failed/);
    const { status, stdout } = run('mixed', 'passes', '--bail');
    assert.equal(status, 1);
    assert.match(stdout, /\n0 passed, 1 failed/);
  });

  it('should keep what a file leaves in its process from the next file', () => {
    const { status, stdout, stderr } = run('both');
    assert.equal(status, 0, stdout + stderr);
    assert.match(stdout, /\n2 passed, 0 failed/);
  });

  it("should run a tier's files at their quick size, and otherwise at their full size", () => {
    assert.match(run('--tier', 'some').stdout, /\n1 passed, 0 failed, 0 skipped/);
    assert.match(run('sizes').stdout, /\n4 passed, 0 failed, 0 skipped/);
    assert.match(run('--tier', 'typo').stderr, /^--tier: expected some, got "typo"\n$/);
  });

  it('should record the CPU time of a file and its children, and forget files that are gone', function () {
    if (process.platform !== 'linux') skip(this, 'needs /proc');
    mkdirSync(join(project.path, 'test'));
    const file = join(project.path, 'test/cpu-times.full.json');
    writeFileSync(file, JSON.stringify({ 'gone.js': 5, 'passes.js': 7 }));
    assert.equal(run('computes', '--record').status, 0);
    const { 'computes.js': cpuMs, ...others } = JSON.parse(readFileSync(file, 'utf8'));
    assert.ok(cpuMs >= 1000, String(cpuMs));
    assert.deepEqual(others, { 'passes.js': 7 });
  });

  it('should fail if no test ran, or if a group does not exist', () => {
    assert.equal(run('skips').status, 1);
    const { status, stderr } = run('passes', 'typo');
    assert.equal(status, 1);
    assert.match(stderr, /Expected groups: both, passes, skips/);
  });
});
