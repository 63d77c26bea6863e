/** Proves that each part of the lint rules is in force, and only in the folders that it is meant for. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';

const AMBIENT = "import 'node:fs';\nexport const all = [Date.now(), new Date(), setTimeout];";
const CARELESS = `Promise.resolve(1);\nexport const long: any = '${'x'.repeat(120)}';\ndebugger;`;
const SLEEPY = 'await sleep(50);\nsetTimeout(stop, 50);\nwhile (!isDone()) await sleep(5);';

/** Each file with the rules that it breaks. */
const FILES = {
  'targets/a/node.ts': [
    AMBIENT,
    ['globals', 'imports', 'properties', 'syntax'].map((kind) => `no-restricted-${kind}`),
  ],
  'targets/a/command/run.ts': [AMBIENT, []],
  'targets/external/a.ts': [AMBIENT, []],
  'harness/coverage/a.ts': [CARELESS, ['max-len', 'no-debugger', 'no-explicit-any', 'no-floating-promises']],
  'harness/store/a.js': ['missing(process);', ['no-undef']],
  'test/unit/a.test.ts': [SLEEPY, ['no-restricted-syntax', 'no-restricted-syntax']],
  'test/fixtures/a.ts': [SLEEPY, []],
  'test/a.ts': [CARELESS, ['max-len', 'no-debugger', 'no-explicit-any']],
};

describe('lint', () => {
  const project = temporaryDirectory();
  after(() => project.remove());

  it('should refuse each mistake where its rule applies, and nowhere else', () => {
    const cwd = project.path;
    for (const file of ['oxlint.config.ts', 'package.json', 'tsconfig.json'])
      copyFileSync(join(ROOT, file), join(cwd, file));
    symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'));
    for (const [file, [code]] of Object.entries(FILES)) {
      mkdirSync(dirname(join(cwd, file)), { recursive: true });
      writeFileSync(join(cwd, file), code);
    }
    const args = ['run', '--silent', 'lint', '--', '--format=json', 'harness', 'targets', 'test'];
    const { status, stdout, stderr } = spawnSync('npm', args, { cwd, encoding: 'utf8' });
    assert.equal(status, 1, stdout + stderr);
    const found = JSON.parse(stdout).diagnostics.map(
      ({ filename, code }) => `${filename} ${/\((.*)\)/.exec(code)[1]}`,
    );
    const expected = Object.entries(FILES).flatMap(([file, [, rules]]) =>
      rules.map((rule) => `${file} ${rule}`),
    );
    assert.deepEqual(found.sort(), expected.sort());
  });
});
