/** How Redis and Valkey are found in a project, and started for its tests. */
import type { ProjectSupport } from '../project-support.ts';
import type { LoginFilter } from '../login-filter.ts';
import { listRedisServers, redis } from './service.ts';

const MAJOR = /^\d+/;
/** AUTH, or the option of HELLO, with a password and perhaps a user. */
const LOGIN = /(?:\*[23]|(HELLO\r\n\$1\r\n\d))\r\n\$4\r\nAUTH\r\n(?:\$\d+\r\n.*\r\n){1,2}/i;

export const REDIS_PROJECT: ProjectSupport = {
  packages: /^(?:redis|ioredis|iovalkey|bull|bullmq|bee-queue|@redis\/client|@keyv\/redis)$/,
  // Such as `@nestjs/bullmq` and `connect-redis`.
  relatedPackages: /redis|valkey|\bbull(?:mq)?\b/,
  variableWords: /^(?:rediss?|valkey)$/i,
  usualVariables: ['REDIS_URL=redis://'],
  login: { user: '', password: '', name: 0 },
  createServer: redis,
  listInstalled: listRedisServers,
  images: {
    families: [
      { name: /^redis$/, product: 'Redis', series: MAJOR },
      { name: /^redis-stack(?:-server)?$/, product: 'Redis', series: MAJOR, hasExtensions: true },
      { name: /^valkey$/, product: 'Valkey', series: MAJOR },
    ],
    startable: ['redis', 'valkey/valkey', 'redis/redis-stack', 'redis/redis-stack-server'],
    debianProduct: 'Redis',
  },
  acceptAnyLogin: () => () => logInAsDefault,
};

/** Rewrites the login in a connection's first bytes to the user `default`, which accepts any password. */
function logInAsDefault(): LoginFilter {
  let isFirst = true;
  return {
    rewrite(way, bytes) {
      if (way === 'back' || !isFirst) return bytes;
      isFirst = false;
      const toDefault = (_: string, head = '*3'): string =>
        `${head}\r\n$4\r\nAUTH\r\n$7\r\ndefault\r\n$3\r\nany\r\n`;
      return Buffer.from(bytes.toString('latin1').replace(LOGIN, toDefault), 'latin1');
    },
    prepare: () => undefined,
  };
}
