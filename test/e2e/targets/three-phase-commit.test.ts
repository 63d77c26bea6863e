/**
 * The test of the manual sees only that its command fails. This one checks what the page says about that failure, and
 * that two-phase commit passes the same command.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../support/e2e/command-lines.ts';

const PAGE = readFileSync(join(ROOT, 'targets/three-phase-commit/README.md'), 'utf8');

describe('the network is cut when all have voted yes', () => {
  shareCommandProcess();
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  const [, options] =
    /npx splitbrain test three-phase-commit (--runtime sim(?:.*\\\n)*.*)/.exec(PAGE) ?? assert.fail();
  const [, schedule, name] = /echo '([^']*)' > (\S+)/.exec(PAGE) ?? assert.fail();
  const file = join(scratch.path, name);
  const args = options
    .replaceAll('\\\n', ' ')
    .replace(/ +#.*/, '')
    .split(/\s+/)
    .map((arg) => (arg === name ? file : arg));
  const test = (target) => runCommand(['test', target, ...args, '--out', scratch.path]);
  before(() => writeFileSync(file, schedule));

  it('should be the schedule that lies beside the target', () => {
    const beside = readFileSync(join(ROOT, 'targets/three-phase-commit/cut.json'), 'utf8');
    assert.deepEqual(JSON.parse(schedule), JSON.parse(beside));
  });

  it('should make three-phase commit lose money, and tell who decided what', async () => {
    const { code, stdout } = await test('three-phase-commit');
    assert.equal(code, 1, stdout);
    assert.match(stdout, /FAIL +all participants decide alike\n +FAIL +money is neither made nor lost/);
    assert.match(stdout, /AC1: n1 and n2 committed transaction \d+, and n3 aborted it/);
    assert.match(stdout.replaceAll(/\s+/g, ' '), /n3 decided to abort \(n1 was silent, n2 was silent\)/);
  });

  it('should do no harm to two-phase commit', async () => {
    const { code, stdout } = await test('two-phase-commit');
    assert.equal(code, 0, stdout);
    assert.match(stdout, /partition 1, 1 confirmed/);
  });
});
