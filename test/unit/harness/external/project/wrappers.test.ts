import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeWrappers } from '../../../../../harness/external/project/wrappers.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

describe("Docker's commands in the tests", () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  it("should get the addresses of a script, and not splitbrain's", () => {
    const script = '#!/bin/sh\necho "${SHOP_PORT-none},${SHOP_HOST-none},$SHOP_DB,$1"';
    writeFileSync(join(scratch.path, 'docker'), script, { mode: 0o755 });
    const env = { SHOP_PORT: '4001', SHOP_HOST: '127.0.0.1', SHOP_DB: 'shop', 'db.port': '4001' };
    const PATH = join(scratch.path, 'bin');
    writeWrappers(PATH, scratch.path, '', { servers: {}, ownPorts: [4001] }, env);
    const run = (command) => String(execFileSync('/bin/sh', ['-c', command], { env: { ...env, PATH } }));
    assert.equal(run("docker 'a b'"), 'none,none,shop,a b\n');
    assert.equal(run('SHOP_PORT=5433 docker up'), '5433,none,shop,up\n');
  });
});

describe("a database's client in a script of the tests", () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  function run(name, servers) {
    writeFileSync(join(scratch.path, 'mysql'), '#!/bin/sh\necho "$@"', { mode: 0o755 });
    const PATH = join(scratch.path, name);
    writeWrappers(PATH, scratch.path, '', { servers, ownPorts: [4001] }, {});
    return spawnSync('/bin/sh', ['-c', 'mysql -P 3306'], { env: { PATH }, encoding: 'utf8' });
  }

  it("should go to splitbrain's server", () =>
    assert.equal(
      run('started', { mysql: 4001 }).stdout,
      '-P 3306 --protocol=tcp --host=127.0.0.1 --port=4001\n',
    ));

  it('should not run if splitbrain has no such server', () => {
    const { status, stdout, stderr } = run('missing', { postgres: 4001 });
    assert.deepEqual([status, stdout], [1, '']);
    assert.match(stderr, /started no MySQL\. Add --database mysql:/);
  });
});
