/** `redis`: a service that needs no further description. options.ts says what holds for all databases. */
import { hostAndPort } from '../../cluster/access.ts';
import type { Placement, System } from '../../external/system.ts';
import { withRedis } from './client.ts';
import {
  type DatabaseOptions,
  type InstalledServer,
  OPTIONS,
  assertOptions,
  findExecutable,
  listServers,
  mayHaveEntrypoint,
} from '../options.ts';

const REDIS_SETTINGS = { appendonly: 'yes', appendfsync: 'always', save: '', 'protected-mode': 'no' };
/**
 * The entrypoint of the official images loads their modules. It changes the owner of the current directory, but since
 * Redis 8 not if that has other files, such as `lost+found`; so the server then keeps its user. The script of Redis
 * Stack takes no arguments and does not wait for a shutdown, so its modules are loaded here.
 *
 * The arguments are the data directory, and then those of the server.
 */
const START_IMAGE = `
  cd "$1"; shift
  for name in rediscompat redisearch redistimeseries rejson redisbloom; do
    if [ -f /opt/redis-stack/lib/$name.so ]; then set -- "$@" --loadmodule /opt/redis-stack/lib/$name.so; fi
  done
  if command -v valkey-server > /dev/null; then server=valkey-server; else server=redis-server; fi
  export SKIP_DROP_PRIVS=1
  exec $(PATH=$PATH:/ command -v docker-entrypoint.sh) $server "$@"`;

/**
 * Defines a real Redis server, which runs as a local process if it is installed, and otherwise in a container.
 * @example
 * const cache = redis({ version: '7.2' });
 * const system = app({ uses: { cache }, image: 'shop', env: ({ cache }) => ({ REDIS_URL: cache.url }) });
 */
export function redis(options: DatabaseOptions = {}): System<'db'> {
  assertOptions('redis', OPTIONS, options);
  const { version, image, settings } = options;
  const find = (): string => findExecutable('redis-server', 'redis-server', [], options);
  const args = ({ listen, data }: Placement<'db'>): (string | number)[] => {
    const { host, port } = hostAndPort(listen.db);
    const allSettings = Object.entries({ ...REDIS_SETTINGS, ...settings, bind: host, port, dir: data });
    return allSettings.flatMap(([name, value]) => [`--${name}`, value]);
  };
  return {
    kind: 'service',
    image: image ?? (version === undefined ? { debian: ['redis-server'] } : `redis:${version}`),
    ...(mayHaveEntrypoint(options)
      ? { command: 'sh', args: (node) => ['-ec', START_IMAGE, 'sh', node.data, ...args(node)] }
      : { command: 'redis-server', args }),
    ports: { db: 6379 },
    count: 1,
    protocol: 'redis',
    locate: () => ({ command: find(), args }),
    findServer: () => ({ kind: 'redis', executable: find(), settings: { ...REDIS_SETTINGS, ...settings } }),
    ready: ({ reach, timeoutMs }) => withRedis(reach.db, timeoutMs, (client) => client.ping()),
  };
}

export function listRedisServers(): InstalledServer[] {
  return listServers('Redis', 'redis-server', []);
}
