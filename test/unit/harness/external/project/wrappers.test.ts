import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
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
