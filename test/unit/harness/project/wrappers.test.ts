import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeWrappers } from '../../../../harness/project/wrappers.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

describe("Docker's commands in the tests", () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  it("should get the addresses of a script, and not splitbrain's", () => {
    const script = '#!/bin/sh\necho "${SHOP_PORT-none},${SHOP_HOST-none},$SHOP_DB,$1"';
    writeFileSync(join(scratch.path, 'docker'), script, { mode: 0o755 });
    const env = { SHOP_PORT: '4001', SHOP_HOST: '127.0.0.1', SHOP_DB: 'shop', 'db.port': '4001' };
    const wrappers = join(scratch.path, 'bin');
    writeWrappers(wrappers, scratch.path, '', { servers: {}, ownPorts: [4001] }, env);
    const run = (command) =>
      String(
        execFileSync('/bin/sh', ['-c', command], { env: { ...env, PATH: `${wrappers}:${scratch.path}` } }),
      );
    assert.equal(run("docker 'a b'"), 'none,none,shop,a b\n');
    assert.equal(run('SHOP_PORT=5433 docker up'), '5433,none,shop,up\n');
  });
});

describe("a database's client in a script of the tests", () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  function writeClient(directory, script) {
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, 'psql'), `#!/bin/sh\n${script}`, { mode: 0o755 });
  }

  function run(command, servers = { postgres: 4001 }) {
    writeClient(scratch.path, String.raw`printf '%s|' "$PGHOST:$PGPORT$PGHOSTADDR" "$@"`);
    const wrappers = join(scratch.path, 'bin');
    rmSync(wrappers, { recursive: true, force: true });
    writeWrappers(wrappers, scratch.path, '', { servers, ownPorts: [4001, 4002] }, {});
    return spawnSync('/bin/sh', ['-c', command], {
      env: { PATH: `${wrappers}:${scratch.path}` },
      cwd: scratch.path,
      encoding: 'latin1',
    });
  }

  it("should go to splitbrain's server, with its other arguments unchanged", () => {
    const command = String.raw`PGHOSTADDR=10.0.0.1 psql postgres://db/shop -c "$(printf "SELECT 4002, '\351'")" ''`;
    assert.equal(run(command).stdout, "127.0.0.1:4001|dbname='shop' port=4001|-c|SELECT 4002, 'é'||");
  });

  it("should go to a target's second server if it names that port", () =>
    assert.equal(run('psql -h db -p 4002').stdout, '127.0.0.1:4002|'));

  it("should be the one on the script's PATH", () => {
    writeClient(join(scratch.path, 'newer'), 'echo newer $PGPORT');
    assert.equal(run('PATH=${PATH%:*}:$PWD/newer psql').stdout, 'newer 4001\n');
    assert.equal(run('PATH= bin/psql').stdout, '127.0.0.1:4001|');
  });

  it('should seem to be installed only if it is', () =>
    assert.match(run('command -v pg_dump; command -v psql').stdout, /^[^\n]*bin\/psql\n$/));

  it('should not run if splitbrain has no such server', () => {
    const { status, stdout, stderr } = run('psql', { mysql: 4001 });
    assert.deepEqual([status, stdout], [1, '']);
    assert.match(stderr, /started no PostgreSQL\. Add --database postgres:/);
  });

  it('should not run if its arguments cannot be rewritten', () => {
    const { status, stdout, stderr } = run('psql service=unknown-shop');
    assert.deepEqual([status, stdout], [1, '']);
    assert.match(stderr, /service "unknown-shop" is not in .*Set PGSERVICEFILE/);
  });
});
