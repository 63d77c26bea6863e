// Stores orders in Redis.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import Redis from 'ioredis';

const redis = new Redis(process.env.REDIS_URL);
redis.on('error', (error) => console.log(`reconnecting to Redis: ${error.message}`));

createServer(async (request, response) => {
  try {
    if (request.method === 'POST' && request.url === '/orders') {
      const { id, item } = await json(request);
      await redis.hset('orders', id, item);
      response.writeHead(201).end();
    } else if (request.url === '/health') {
      response.end(await redis.ping());
    } else {
      response.writeHead(404).end();
    }
  } catch {
    response.writeHead(503).end();
  }
}).listen(8080);
