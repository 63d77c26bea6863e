/**
 * Redis with Sentinel, through ioredis: registers, and the lock `SET key value NX EX`. Each node runs a server and a
 * Sentinel. A client asks its node's Sentinel for the primary, and stays there until it gets an error.
 *
 * The primary answers before its replicas have a write, so a failover loses writes and locks. Under faults, Redis
 * promises only that replicas agree in the end, and that locks expire.
 */
import { Redis } from 'ioredis';
import { type Access, type Call, type NodeAccess, type Placement, Refusal } from 'splitbrain';
import { defineTarget, hostAndPort, service } from 'splitbrain';
import { holderDied, lockContended, outsideLock, replicas } from 'splitbrain/workloads';

/** The node ends as soon as one of its two programs does. */
const START = 'redis-server "$0/redis.conf" & redis-server "$0/sentinel.conf" --sentinel & wait -n';
const DELETE_IF_OWN = "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('del', KEYS[1]) end";

function files({ index, data, listen, reach, nodes }: Placement): Record<string, string> {
  const [primary, ...others] = nodes.map((node) => node.reach.redis.replace(':', ' '));
  const common = (port: string, announce: string): string => `
    dir ${JSON.stringify(data)}
    protected-mode no
    bind ${hostAndPort(listen[port]).host}
    port ${hostAndPort(listen[port]).port}
    ${announce}-ip ${hostAndPort(reach[port]).host}
    ${announce}-port ${hostAndPort(reach[port]).port}`;
  return {
    'redis.conf': `${common('redis', 'replica-announce')}
      appendonly yes
      repl-diskless-sync-delay 0
      ${index === 0 ? '' : `replicaof ${primary}`}`,
    'sentinel.conf': `${common('sentinel', 'sentinel announce')}
      sentinel monitor main ${primary} ${Math.floor(nodes.length / 2) + 1}
      sentinel down-after-milliseconds main 1000
      sentinel failover-timeout main 2000
      ${others.map((other) => `sentinel known-replica main ${other}`).join('\n')}`,
  };
}

function open(address: string): Redis {
  // By default, ioredis connects again and repeats the commands that had no answer.
  const redis = new Redis({ ...hostAndPort(address), retryStrategy: null, enableReadyCheck: false });
  return redis.on('error', () => undefined); // The commands get the error too.
}

/** One command on a connection of its own. */
function ask<Answer>(address: string, command: string, ...args: string[]): Promise<Answer> {
  const redis = open(address);
  return redis.call(command, ...args).finally(() => redis.disconnect()) as Promise<Answer>;
}

async function primaryOf({ reach, nodes }: Access): Promise<NodeAccess> {
  const named = await ask<string[]>(reach.sentinel, 'sentinel', 'get-master-addr-by-name', 'main');
  const primary = nodes.find(({ advertised }) => advertised.redis === named.join(':'));
  if (primary === undefined)
    throw new Error(
      `Redis Sentinel reports ${named.join(':')} as the primary, which is not a node of this cluster`,
    );
  return primary;
}

const lock = outsideLock({
  leaseMs: 1000,
  async acquire({ connection, key, session }: Call<unknown, Redis>) {
    if ((await connection.set(key, session, 'EX', 1, 'NX')) === null) throw new Refusal('taken');
  },
  release: ({ connection, key, session }) => connection.eval(DELETE_IF_OWN, 1, key, session),
});

export default defineTarget({
  name: 'redis',
  system: service({
    image: { debian: ['redis-server'] },
    command: 'bash',
    ports: ['redis', 'sentinel'],
    args: ({ config }) => ['-c', START, config],
    files,
    async ready(node) {
      await ask(node.reach.sentinel, 'sentinel', 'ckquorum', 'main');
      const fields = await ask<string[]>(node.reach.sentinel, 'sentinel', 'master', 'main');
      const flags = fields[fields.indexOf('flags') + 1];
      if (flags !== 'master')
        throw new Error(`Redis Sentinel reports that the primary is not healthy (flags: ${flags})`);
      const info = await ask<string>((await primaryOf(node)).reach.redis, 'info', 'replication');
      const isReplicating =
        info.includes('role:master') && info.split('state=online').length === node.nodes.length;
      if (!isReplicating) throw new Error('not all Redis nodes replicate from the primary yet');
    },
    // A Sentinel that was paused does nothing for 30 s (its TILT mode).
    readyTimeoutMs: 120_000,
    leads: async (node) => (await primaryOf(node)).id === node.id,
  }),
  async connect(node) {
    const redis = open((await primaryOf(node)).reach.redis);
    const [role] = await redis.role();
    if (role !== 'master')
      throw new Error('the node that Redis Sentinel reports as the primary is a replica');
    return redis;
  },
  disconnect: (redis) => redis.disconnect(),
  client: {
    read: async ({ connection, key }) => JSON.parse((await connection.get(key)) ?? 'null') as unknown,
    async write({ connection, key, value }) {
      await connection.set(key, JSON.stringify(value));
    },
    async copies({ connection, key, nodes }) {
      // WAIT counts the replicas that have everything up to the latest write of this connection.
      await connection.incr('barrier');
      const others = nodes.length - 1;
      if ((await connection.wait(others, 1000)) < others)
        throw new Error('a Redis replica has not caught up with the primary');
      const copies = nodes.map(async ({ id, reach }) => [id, await ask(reach.redis, 'get', key)] as const);
      return Object.fromEntries(await Promise.all(copies));
    },
    ...lock.client,
  },
  workloads: [{ ...replicas, name: 'register' }, lock.workload],
  claims: [
    {
      property: 'replicas agree in the end',
      checker: 'convergence',
      under: { except: ['files', 'bit-flip'] },
    },
    {
      property: 'a dead holder loses the lock',
      checker: 'eventual-release',
      needs: [holderDied],
      under: { except: ['clock'] },
    },
    { property: 'acknowledged writes are kept', checker: 'durability', under: [] },
    { property: 'linearizable', checker: 'linearizable', under: [] },
    { property: 'one holder within a lease', checker: 'mutual-exclusion', needs: [lockContended], under: [] },
  ],
});
