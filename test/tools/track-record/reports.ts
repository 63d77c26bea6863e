/** Where each bug of bugs.ts was published, and how the manual describes it. */
export const REPORTS: Readonly<Record<string, readonly [title: string, symptom: string, url?: string]>> = {
  mysql: ['MySQL (Jepsen)', 'reads are not repeatable'],
  mariadb: ['MariaDB (Jepsen)', 'reads are not repeatable'],
  'etcd-14370': [
    'etcd 14370',
    'a single-node cluster loses a write',
    'https://github.com/etcd-io/etcd/issues/14370',
  ],
  postgres: ['PostgreSQL (Jepsen)', 'write skew under SERIALIZABLE'],
  'etcd-18089': [
    'etcd 18089',
    'a watch misses a delete event',
    'https://github.com/etcd-io/etcd/issues/18089',
  ],
  'etcd-17529': ['etcd 17529', 'a watch loses events', 'https://github.com/etcd-io/etcd/issues/17529'],
  'nats-7564': [
    'NATS 7564',
    'power loss destroys messages',
    'https://github.com/nats-io/nats-server/issues/7564',
  ],
  'etcd-15247': [
    'etcd 15247',
    'a stuck leader revokes leases',
    'https://github.com/etcd-io/etcd/issues/15247',
  ],
  'nats-7549': [
    'NATS 7549',
    'flipped bits destroy messages',
    'https://github.com/nats-io/nats-server/issues/7549',
  ],
  'etcd-15271': [
    'etcd 15271',
    'a watch jumps back to older events',
    'https://github.com/etcd-io/etcd/issues/15271',
  ],
  'etcd-17780': ['etcd 17780', 'the revision decreases', 'https://github.com/etcd-io/etcd/issues/17780'],
  'etcd-20418': ['etcd 20418', 'a stale read', 'https://github.com/etcd-io/etcd/issues/20418'],
  'etcd-19179': [
    'etcd 19179',
    'a watch misses a delete event after a crash during compaction',
    'https://github.com/etcd-io/etcd/issues/19179',
  ],
  'nats-7556': [
    'NATS 7556',
    'a corrupt snapshot deletes a replica',
    'https://github.com/nats-io/nats-server/issues/7556',
  ],
  'rate-limit-redis': [
    'rate-limit-redis 144',
    'after Redis restarts, requests keep failing with NOSCRIPT',
    'https://github.com/express-rate-limit/rate-limit-redis/issues/144',
  ],
  'node-redis-replies': [
    'node-redis 2092',
    'replies go to the wrong commands',
    'https://github.com/redis/node-redis/pull/2092',
  ],
  'node-redis-watch': [
    'node-redis 2682',
    'a WATCH is lost when the client reconnects',
    'https://github.com/redis/node-redis/pull/2682',
  ],
  ioredis: [
    'ioredis 1084',
    'commands get wrong replies after a disconnect during MULTI',
    'https://github.com/redis/ioredis/pull/1084',
  ],
  'postgres-js': [
    'postgres.js 1155',
    'an uncaught TypeError after a disconnect',
    'https://github.com/porsager/postgres/pull/1155',
  ],
  knex: [
    'knex 3847',
    '`commit()` reports success although it failed',
    'https://github.com/knex/knex/issues/3847',
  ],
  'knex-migrations': [
    'knex 4694',
    'the table for the migration lock gets two rows',
    'https://github.com/knex/knex/pull/4694',
  ],
  'mikro-orm': [
    'MikroORM 1703',
    'the version column is not incremented',
    'https://github.com/mikro-orm/mikro-orm/issues/1703',
  ],
  drizzle: [
    'Drizzle 6023',
    'the pool leaks connections',
    'https://github.com/drizzle-team/drizzle-orm/issues/6023',
  ],
  bullmq: [
    'BullMQ 4585',
    'a worker never resumes after an outage',
    'https://github.com/taskforcesh/bullmq/issues/4585',
  ],
  'graphile-worker': [
    'graphile-worker 621',
    'two jobs of one named queue run at the same time',
    'https://github.com/graphile/worker/issues/621',
  ],
  dbos: [
    'DBOS Transact 1252',
    'some workflows never finish',
    'https://github.com/dbos-inc/dbos-transact-ts/pull/1252',
  ],
  bentocache: ['bentocache 72', 'a stale local cache', 'https://github.com/Julien-R44/bentocache/issues/72'],
  'connect-redis': [
    'connect-redis 285',
    '`touch` overwrites a session',
    'https://github.com/tj/connect-redis/pull/285',
  ],
  etcd3: ['etcd3 176', 'two leaders after a candidate dies', 'https://github.com/microsoft/etcd3/issues/176'],
  'redis-semaphore': [
    'redis-semaphore 175',
    'a client is not told that it has lost its lock',
    'https://github.com/swarthy/redis-semaphore/issues/175',
  ],
  redlock: [
    'node-redlock 296',
    'a client gets a lock that has already expired',
    'https://github.com/mike-marcacci/node-redlock/issues/296',
  ],
  sequelize: [
    'sequelize 14535',
    'a connection returns to the pool with an open transaction',
    'https://github.com/sequelize/sequelize/pull/14535',
  ],
  'pg-boss': [
    'pg-boss 492',
    'expired jobs stop all maintenance',
    'https://github.com/timgit/pg-boss/issues/492',
  ],
  'pg-pool': [
    'pg-pool 111',
    'callers hang after failed connection attempts',
    'https://github.com/brianc/node-pg-pool/pull/111',
  ],
  sharedb: ['ShareDB 327', 'an edit during a reconnect is lost', 'https://github.com/share/sharedb/pull/327'],
};
