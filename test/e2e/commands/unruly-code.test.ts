/** A user's code that ends its process, hangs or fills the heap gives no pass, and leaves no cluster behind. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { mocha } from '../../support/e2e/mocha.ts';
import { newestRun } from '../../support/e2e/troubled.ts';

const CALL = /unruly\.mts:6\s+calls\s+process\.exit\(\)/;
const SIM = 'test ./unruly.mts --runtime sim --time-limit 1s --no-shrink';
const REAL = 'test ./unruly.mts --runtime process --no-shrink';
const ENTRY = "runtime: 'sim', nemesis: 'none', seed: 1, runs: 1, timeLimit: '1s'";
const FILES = {
  // The end of a pool's process must not count as this known failure.
  'splitbrain.config.mts': `export default { tests: [{ target: './unruly.mts', ${ENTRY} }],
    knownFailures: [{ target: './unruly.mts', failure: 'crash', reason: 'r', expires: '2999-01-01' }] };`,
  'script.mts': '\nprocess.exit(0);',
  'model.mts': `export default { name: 'm', summary: 'm', operations: { read: 'r' }, init: () => 0,
    step: () => process.exit(0) };`,
  'history.jsonl': ['invoke', 'ok']
    .map((type) => `{"process":0,"type":"${type}","f":"read","value":1}\n`)
    .join(''),
  'verify.test.mts': `import { verify } from 'splitbrain/mocha';
    for (const target of ['./script.mts', './unruly.mts']) verify(target, { ${ENTRY}, jobs: 1 });`,
};

describe("a user's unruly code", () => {
  const project = temporaryDirectory();
  const run = (line: string, TROUBLE: string, env = {}) =>
    splitbrain(line.split(' '), { cwd: project.path, env: { TROUBLE, ...env } });
  before(() => {
    copyFileSync(join(ROOT, 'test/fixtures/targets/unruly-target.ts'), join(project.path, 'unruly.mts'));
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(project.path, name), text);
  });
  after(() => project.remove());

  function assertStoredAndCleanedUp(): void {
    const { page, read } = newestRun(project.path);
    assert.equal(page, 'UNKNOWN');
    assert.match(read('harness.log'), /stopping the cluster/);
    assert.ok(!execFileSync('ps', ['-eo', 'args'], { encoding: 'utf8' }).includes(project.path));
  }

  for (const [line, trouble, code, words] of [
    [SIM, 'print', 0, /line 1\nline 2\nline 3\nPASS/],
    [SIM, 'import', 254, CALL],
    [SIM, 'checker', 2, CALL],
    [SIM, 'listeners,violation', 1, /FAIL/],
    [SIM, 'listeners,await', 254, /unruly\.mts: a promise never settles/],
    ['suite --jobs 1', 'pool', 254, CALL],
    ['suite script.mts', '', 254, /script\.mts:2 calls process\.exit/],
  ] as const) {
    it(`should exit with ${code} for ${line} ${trouble}`, async () => {
      const result = await run(line, trouble);
      assert.match(result.stdout + result.stderr, words);
      assert.equal(result.code, code);
    });
  }

  it('should name the exit of a model, in whichever thread this machine runs it', async () => {
    const { code, stdout, stderr } = await run('check history.jsonl --model ./model.mts', '');
    assert.match(stdout + stderr, /model\.mts:2 calls process\.exit/);
    assert.ok(code === 2 || code === 254, `exit code ${code}`);
  });

  for (const trouble of ['client', 'listeners,timer']) {
    it(`should stop a real run at an exit in: ${trouble}`, async () => {
      const { code, stderr } = await run(`${REAL} --time-limit 1h`, trouble);
      assert.match(stderr, CALL);
      assert.equal(code, 254);
      assertStoredAndCleanedUp();
    });
  }

  it('should survive a checker that fills its heap, during the run and after it', async () => {
    const env = { NODE_OPTIONS: '--max-old-space-size=100' };
    const { code, stdout, stderr } = await run(`${REAL} --time-limit 1s --fail-fast`, 'heap', env);
    assert.equal(code, 2, stdout + stderr);
    assert.match(stdout.replaceAll(/\s+/g, ' '), /ran out of memory\. Use a machine/);
    assert.equal(newestRun(project.path).checks['log-patterns'], true);
    assertStoredAndCleanedUp();
  });

  it('should fail its own test in mocha, and let the others run', async () => {
    const { code, stdout } = await mocha('verify.test.mts', project.path, '--exit');
    assert.match(stdout, /1 passing[^]*1 failing[^]*script\.mts:2 calls process\.exit/);
    assert.equal(code, 1);
  });
});
