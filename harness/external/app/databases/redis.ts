/** `redis`: a service that needs no further description. options.ts says what holds for all databases. */
import { hostAndPort } from '../../../cluster/access.ts';
import type { System } from '../../system.ts';
import { withRedis } from '../queries.ts';
import { type DatabaseOptions, OPTIONS, assertOptions, findExecutable } from './options.ts';

const REDIS_SETTINGS = { appendonly: 'yes', appendfsync: 'always', save: '', 'protected-mode': 'no' };

/** Defines a real Redis server: a local process if this machine has the program, and otherwise a container. */
export function redis(options: DatabaseOptions = {}): System<'db'> {
  assertOptions('redis', OPTIONS, options);
  const { version, image, settings } = options;
  const find = (): string => findExecutable('redis-server', 'redis-server', [], options);
  return {
    kind: 'service',
    image: image ?? (version === undefined ? { debian: ['redis-server'] } : `redis:${version}`),
    command: 'redis-server',
    args({ listen, data }) {
      const { host, port } = hostAndPort(listen.db);
      const all = Object.entries({ ...REDIS_SETTINGS, ...settings, bind: host, port, dir: data });
      return all.flatMap(([name, value]) => [`--${name}`, value]);
    },
    ports: { db: 6379 },
    count: 1,
    protocol: 'redis',
    locate: () => ({ command: find() }),
    findServer: () => ({ kind: 'redis', executable: find(), settings: { ...REDIS_SETTINGS, ...settings } }),
    ready: ({ reach, timeoutMs }) => withRedis(reach.db, timeoutMs, (client) => client.ping()),
  };
}
