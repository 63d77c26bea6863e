import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { duringVisit } from '../../../../../harness/external/visit.ts';
import { guardHooks } from '../../../../../harness/project/barrier/hooks.ts';

describe('a write to a socket in a function of a target', () => {
  const state = {};
  const write = (socket) =>
    new Promise((resolve) => {
      duringVisit({ access: { state }, harmless: 0 }, () => socket.write('hello', resolve));
    });
  let server, dialled, accepted, kinds, release;
  beforeEach(async () => {
    kinds = {};
    const refuse = ({ address }) => new Error(`refused: ${address}`);
    release = guardHooks(state, { routes: { servers: {}, kinds }, listOwnAddresses: () => [], refuse });
    server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    dialled = connect(server.address().port, '127.0.0.1').on('error', () => undefined);
    [[accepted]] = await Promise.all([once(server, 'connection'), once(dialled, 'connect')]);
  });
  afterEach(() => {
    release();
    dialled.destroy();
    accepted.destroy();
    server.close();
  });

  it('should reach a client that happens to connect from the port of a database', async () => {
    kinds[dialled.localPort] = 'mysql';
    assert.ifError(await write(accepted));
  });

  it('should not reach a server at the port of a database', async () => {
    kinds[dialled.remotePort] = 'mysql';
    assert.match(String(await write(dialled)), /refused: 127\.0\.0\.1:\d+/);
  });
});
