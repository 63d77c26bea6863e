/** Shared lists. Each is a Yjs document, whose updates are kept in Redis. */
import { createClient } from 'redis';
import { Server } from 'socket.io';
import * as Y from 'yjs';

const redis = await createClient({ url: process.env.REDIS_URL }).on('error', console.error).connect();

async function read(key: string): Promise<number[]> {
  const document = new Y.Doc();
  for (const update of await redis.sMembers(key)) Y.applyUpdate(document, Buffer.from(update, 'base64'));
  return document.getArray<number>().toArray();
}

async function add(key: string, value: number): Promise<void> {
  const document = new Y.Doc();
  document.getArray().push([value]);
  await redis.sAdd(key, Buffer.from(Y.encodeStateAsUpdate(document)).toString('base64'));
}

new Server(Number(process.env.PORT)).on('connection', (socket) => {
  console.log('connected', socket.id);
  for (const [event, handle] of Object.entries({ read, add }))
    socket.on(event, ({ key, value }, reply) =>
      handle(key, value).then(
        (result) => reply({ result }),
        (error) => reply({ error: String(error) }),
      ),
    );
});
