/** Registers in Redis, which are read over HTTP and written over a WebSocket. */
import { randomUUID } from 'node:crypto';
import Fastify from 'fastify';
import { Redis } from 'ioredis';
import pino from 'pino';
import { WebSocketServer } from 'ws';

const log = pino();
// A write that was sent again could undo a later one.
const redis = new Redis(process.env.REDIS_URL, {
  autoResendUnfulfilledCommands: false,
  commandTimeout: 1000,
});
redis.on('error', (error) => log.warn(error));

const app = Fastify({ loggerInstance: log, genReqId: () => randomUUID() });
const schema = { params: { type: 'object', properties: { key: { type: 'string', maxLength: 100 } } } };
app.get('/registers/:key', { schema }, async ({ params }) => ({
  value: JSON.parse(await redis.get(params.key)),
}));

const sockets = new WebSocketServer({ server: app.server, perMessageDeflate: { threshold: 0 } });
sockets.on('connection', (socket) => {
  socket.on('error', (error) => log.warn(error));
  socket.on('message', async (message) => {
    const { key, value } = JSON.parse(message);
    socket.send(await redis.set(key, JSON.stringify(value)).catch((error) => error.message));
  });
});

await app.listen({ port: Number(process.env.PORT) });
