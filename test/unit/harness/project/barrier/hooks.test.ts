import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { duringVisit } from '../../../../../harness/external/visit.ts';
import { guardHooks } from '../../../../../harness/project/barrier/hooks.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

describe('a write to a socket in a function of a target', () => {
  const state = {};
  const write = (socket) =>
    new Promise((resolve) => {
      duringVisit({ access: { state }, harmless: 0 }, () => socket.write('hello', resolve));
    });
  let directory, server, dialled, accepted, kinds, release;

  async function connectAt(address) {
    await once(server.listen(address), 'listening');
    dialled = connect({ ...address, port: server.address().port }).on('error', () => undefined);
    [[accepted]] = await Promise.all([once(server, 'connection'), once(dialled, 'connect')]);
  }

  beforeEach(() => {
    directory = temporaryDirectory();
    kinds = {};
    const refuse = ({ address }) => new Error(`refused: ${address}`);
    release = guardHooks(state, { routes: { servers: {}, kinds }, listOwnAddresses: () => [], refuse });
    server = createServer();
  });
  afterEach(() => {
    release();
    dialled.destroy();
    accepted.destroy();
    server.close();
    directory.remove();
  });

  it('should reach a client that happens to connect from the port of a database', async () => {
    await connectAt({ host: '127.0.0.1', port: 0 });
    kinds[dialled.localPort] = 'mysql';
    assert.ifError(await write(accepted));
  });

  // The address stays refused as long as this process lives. A later test could get a port again, but never this path.
  it('should not reach a server at the address of a database', async () => {
    const path = join(directory.path, '.s.PGSQL.5432');
    await connectAt({ path });
    assert.equal((await write(dialled))?.message, `refused: ${path}`);
  });
});
