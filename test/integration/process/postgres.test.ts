/** `postgres()` as a local process, and invariants in SQL. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { runApp } from '../../fixtures/external/app/run.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';
import { skip } from '../../support/skip.ts';

const TARGET = join(ROOT, 'test/fixtures/external/app/tables.ts');
const SHORT = '--nemesis none --time-limit 1s';
/** Makes the program an ordinary user that can still read this checkout. */
const AS_USER = ['--map-user=65534', '--map-group=65534'];

describe('a local PostgreSQL', () => {
  const store = temporaryDirectory();
  const args = ['test', TARGET, ...SHORT.split(' '), '--out', store.path];
  before(function () {
    requirePrograms(this, 'pg_createcluster');
  });
  after(store.remove);

  it('should survive a kill with its data, and pass an invariant over a view whose table changes', async () => {
    await runApp('tables --nemesis kill --time-limit 3s --interval 2s', store.path, 0);
  });

  it('should run as an ordinary user', function () {
    if (spawnSync('unshare', [...AS_USER, 'true']).status !== 0) skip(this, 'needs user namespaces');
    const command = [process.execPath, join(ROOT, 'harness/cli/splitbrain.js'), ...args];
    const { status, output } = spawnSync('unshare', [...AS_USER, ...command], {
      env: { ...process.env, TMPDIR: store.path },
    });
    assert.equal(status, 0, output.join(''));
  });

  it('should not count an invariant over a table that never changes', async () => {
    const { findings } = await runApp(`tables ${SHORT} --param reads=unused`, store.path, 2);
    assert.match(findings, /^invariants: The invariant "empty" was not tested/);
  });

  it('should name an invariant whose query is wrong', async () => {
    const { code, stderr } = await splitbrain([...args, '--param', 'reads=nothing']);
    assert.equal(code, 254);
    assert.match(stderr, /the invariant "empty": relation "nothing" does not exist/);
  });

  it('should name both remedies if neither this machine nor Docker has the server', async () => {
    const env = { DOCKER_HOST: `unix://${store.path}/absent.sock` };
    const { code, stderr } = await splitbrain([...args, '--param', 'version=99'], { env });
    assert.equal(code, 255);
    assert.match(stderr, /start the Docker daemon.*this machine has postgres .*, but not 99/s);
  });
});
