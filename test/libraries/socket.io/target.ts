import { io } from 'socket.io-client';
import { app, defineTarget, redis } from 'splitbrain';
import { counter } from 'splitbrain/workloads';

async function ask(event, { connection, key, value }) {
  const { result, error } = await connection.timeout(2000).emitWithAck(event, { key, value });
  if (error !== undefined) throw new Error(error);
  return result;
}

export default defineTarget({
  name: 'socket-io',
  system: app({
    uses: { db: redis() },
    command: 'node',
    args: ['server.ts'],
    env: ({ db, port }) => ({ REDIS_URL: db.url, PORT: port }),
  }),
  connect: ({ reach }) =>
    new Promise((resolve, reject) => {
      const socket = io(`http://${reach.http}`, { forceNew: true, reconnection: false });
      socket.on('connect', () => resolve(socket)).on('connect_error', reject);
    }),
  disconnect: (socket) => void socket.close(),
  client: {
    read: async (call) => (await ask('read', call)).reduce((sum, value) => sum + value, 0),
    add: (call) => ask('add', call),
  },
  workloads: [counter],
});
