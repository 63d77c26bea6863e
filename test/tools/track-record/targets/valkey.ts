/**
 * Valkey with a fixed primary, its replicas, and `appendfsync always`. The manual says that MULTI is isolated, that the
 * append-only file survives power loss and its own rewrite, and that WAITAOF waits for the disks of replicas. It
 * promises nothing for a failover or for damaged files.
 */
import { Redis } from 'ioredis';
import { defineTarget, hostAndPort, service } from 'splitbrain';
import { listAppend, stream } from 'splitbrain/workloads';

const under = { except: ['bit-flip', 'files'] };

/** The driver would otherwise reconnect, and repeat commands. */
async function open({ reach }) {
  const options = {
    lazyConnect: true,
    retryStrategy: null,
    enableOfflineQueue: false,
    enableReadyCheck: false,
  };
  const db = new Redis({ ...hostAndPort(reach.db), ...options }).on('error', () => {});
  await db.connect();
  return db;
}

const command = (node, ...words) => open(node).then((db) => db.call(...words).finally(() => db.disconnect()));

export default defineTarget({
  name: 'valkey',
  nodesMin: 2,
  hasNoElections: true,
  system: service({
    command: 'valkey-server',
    ports: ['db'],
    args: ({ index, data, listen, nodes }) =>
      Object.entries({
        bind: hostAndPort(listen.db).host,
        port: hostAndPort(listen.db).port,
        dir: data,
        appendonly: 'yes',
        appendfsync: 'always',
        'repl-diskless-sync-delay': 0,
        ...(index > 0 && { replicaof: nodes[0].reach.db.split(':') }),
      }).flatMap(([name, value]) => [`--${name}`, value].flat()),
    ready: async (node) =>
      /^loading:0.*(?:role:master|master_link_status:up)/ms.test(await command(node, 'INFO')),
    leads: ({ id, nodes }) => id === nodes[0].id,
    maintenance: {
      rewrite: (node) => command(node, 'BGREWRITEAOF'),
      snapshot: (node) => command(node, 'BGSAVE', 'SCHEDULE'),
    },
  }),
  connect: async (node) => ({ primary: await open(node.nodes[0]), own: await open(node) }),
  disconnect: (connection) => Object.values(connection).forEach((db) => db.disconnect()),
  client: {
    async txn({ connection: { primary }, key, value: steps }) {
      const commands = steps.map(([f, list, element]) =>
        f === 'r' ? ['lrange', `${key}/${list}`, 0, -1] : ['rpush', `${key}/${list}`, element],
      );
      return (await primary.multi(commands).exec()).map(([error, reply], at) => {
        if (error) throw error;
        return steps[at][0] === 'r' ? steps[at].with(2, reply.map(Number)) : steps[at];
      });
    },
    async publish({ connection: { primary }, key, value, timeoutMs }) {
      await primary.rpush(key, value);
      const synced = await primary.call('WAITAOF', 1, 1, Math.ceil(timeoutMs));
      if (synced.includes(0)) throw new Error('the message was not synced on the primary and a replica');
    },
    scan: async ({ connection: { own }, key }) => (await own.lrange(key, 0, -1)).map(Number),
  },
  workloads: [listAppend, stream.with({ settleMs: 5000 })],
  claims: [
    { property: 'transactions are isolated', checker: 'isolation', under },
    { property: 'writes are durable', checker: 'durability', under },
    { property: 'replicas get all synced writes, in order', checker: 'stream-order', under },
  ],
});
