/** Final reads reach every replica, also one that no client has used. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';

const TARGET = join(import.meta.dirname, '../../../fixtures/external/forgetful-replica.ts');
const OPTIONS = ['--nemesis=none', '--concurrency=1', '--time-limit=1s', '--no-shrink'];

describe('final reads of an external system', () => {
  const store = temporaryDirectory();
  after(() => store.remove());
  const run = (N3) =>
    splitbrain(['test', TARGET, ...OPTIONS, '--out', store.path], {
      env: { N3, STREAMS: join(store.path, N3) },
    });

  it('should find a loss on one replica', async () => {
    const { code, stdout } = await run('forgets');
    assert.equal(code, 1, stdout);
    assert.match(stdout, /Scan on n3 missed message/);
  });

  it('should pass, and name a replica that serves no reads', async () => {
    const { code, stdout, stderr } = await run('refuses');
    assert.equal(code, 0, stdout);
    assert.deepEqual((stdout + stderr).match(/n\d(?= did not serve \d+ final read)/g), ['n3']);
  });
});
