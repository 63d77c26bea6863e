import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { PostgresSessions } from '../../../../../harness/databases/postgres/client.ts';

/** AuthenticationOk and ReadyForQuery. */
const WELCOME = 'R\0\0\0\b\0\0\0\0Z\0\0\0\x05I';

describe("the harness's sessions with PostgreSQL", () => {
  it('should keep a connection until it breaks, its work fails, or all are closed', async () => {
    const sockets = [];
    await using server = createServer((socket) => {
      sockets.push(socket.on('error', () => undefined).once('data', () => socket.write(WELCOME)));
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const sessions = new PostgresSessions();
    const use = (work = async (client) => client) =>
      sessions.use(`127.0.0.1:${server.address().port}`, 60_000, work);
    let client;
    try {
      client = await use();
      await use();
      assert.equal(sockets.length, 1);
      sockets[0].end();
      await once(client, 'error');
      await assert.rejects(
        use(() => Promise.reject(new Error('wrong'))),
        /wrong/,
      );
      client = await use();
      assert.equal(sockets.length, 3);
    } finally {
      sessions.close();
    }
    assert.ok(client.connection.stream.destroyed);
  });
});
