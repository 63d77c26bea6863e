import { once } from 'node:events';
import { app, defineTarget, redis } from 'splitbrain';
import { readWrite } from 'splitbrain/workloads';
import { WebSocket } from 'ws';

export default defineTarget({
  name: 'fastify',
  system: app({
    uses: { db: redis() },
    command: 'node',
    args: ['server.js'],
    env: ({ db, port }) => ({ REDIS_URL: db.url, PORT: port }),
  }),
  async connect({ reach }) {
    const socket = new WebSocket(`ws://${reach.http}`).on('error', () => undefined);
    await once(socket, 'open');
    return socket;
  },
  disconnect: (socket) => socket.terminate(),
  client: {
    read: async ({ get, key }) => (await get('http', `/registers/${encodeURIComponent(key)}`)).value,
    async write({ connection, key, value }) {
      connection.send(JSON.stringify({ key, value }));
      const reply = String((await once(connection, 'message'))[0]);
      if (reply !== 'OK') throw new Error(reply);
    },
  },
  workloads: [readWrite],
});
