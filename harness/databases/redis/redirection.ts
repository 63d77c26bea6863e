/** How connections to Redis and Valkey are recognized and redirected. */
import type { Redirection } from '../redirection.ts';
import { REDIS_CLIENTS, rewriteRedis } from './programs.ts';

export const REDIS_REDIRECTION: Redirection = {
  title: 'Redis',
  port: 6379,
  schemes: ['redis', 'valkey'],
  tlsSchemes: { rediss: 'redis', valkeys: 'valkey' },
  driverFiles: /\/node_modules\/(?:ioredis|iovalkey|redis|@(?:node-)?redis\/client)\//,
  handshakes: [
    { sender: 'client', pattern: /^\*\d+\r\n\$/ },
    // Commands that a script types into `nc`. Memcached's `set` has more words.
    {
      sender: 'client',
      pattern: /^(?:PING\s+)*(?:FLUSH(?:ALL|DB)|SELECT \d|(?:DEL|UNLINK|EVAL) |SET \S+ \S+\r?\n)/i,
    },
  ],
  isSecondary: true,
  // node-redis does.
  looksUpHost: true,
  socketPaths: /redis[\w-]*\.sock$/,
  serverPrograms: /^(?:(?:redis|valkey|keydb)-(?:server|sentinel)|dragonfly)$/,
  hidesBehindTls: true,
  clients: { names: REDIS_CLIENTS, redirect: (_, call, choosePort) => rewriteRedis(call, choosePort) },
};
