import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { inspectMachine } from '../../../../../harness/platform/docker/machine.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

describe('inspectMachine', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const lacksDocker = async (name) =>
    (await inspectMachine(`unix://${join(scratch.path, name)}`)).lacksDocker;

  it('should miss Docker unless its socket accepts a connection', async () => {
    await using server = createServer((socket) => socket.destroy()).listen(join(scratch.path, 'open'));
    await once(server, 'listening');
    writeFileSync(join(scratch.path, 'stale'), '');
    assert.equal(await lacksDocker('open'), false);
    assert.equal(await lacksDocker('stale'), true);
    assert.equal(await lacksDocker('absent'), true);
  });
});
