/**
 * Redis Cluster, through ioredis: lists on three shards, each with a primary and a replica. A client asks its own node
 * first, and follows its redirects. With `--param leads=no`, splitbrain has to find the failovers by itself.
 *
 * A primary responds before its replica has a write, and goes on responding for a while when it is cut off. So a
 * failover loses writes, as the manual of Redis says. The claim below is what many users assume, and a search refutes
 * it.
 */
import { setTimeout } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { type Access, type Call, type NodeAccess, Refusal } from 'splitbrain';
import { defineTarget, hostAndPort, parameters, service } from 'splitbrain';
import { append } from 'splitbrain/workloads';

/** A client's connection to each node that it has used, by the node's address. */
type Connections = Map<string, Redis>;

const { leads } = parameters({ leads: 'yes' });
if (leads !== 'yes' && leads !== 'no') throw new Error(`--param leads: expected yes or no, not ${leads}`);

const SLOTS = 16_384;
const SHARDS = 3;
const SETUP_RETRIES = { attempts: 600, gapMs: 100 };
/** A node that responds with such an error has not executed the command. */
const NOT_EXECUTED = /^(?:MOVED|CLUSTERDOWN|LOADING|READONLY|MASTERDOWN)\b/;

function open(address: string): Redis {
  // By default, ioredis connects again and repeats the commands that had no response.
  const redis = new Redis({ ...hostAndPort(address), retryStrategy: null, enableReadyCheck: false });
  return redis.on('error', () => undefined); // The commands get the error too.
}

/** One command on a connection of its own. */
function ask({ reach }: NodeAccess, command: string, ...args: (string | number)[]): Promise<string> {
  const redis = open(reach.redis);
  return redis.call(command, ...args).finally(() => redis.disconnect()) as Promise<string>;
}

async function send(call: Call<unknown, Connections>, command: string, ...args: number[]): Promise<unknown> {
  const { connection, key, nodes } = call;
  const sendTo = ({ reach }: NodeAccess): Promise<unknown> => {
    const redis = connection.get(reach.redis) ?? open(reach.redis);
    connection.set(reach.redis, redis);
    return redis.call(command, key, ...args).catch((error: unknown) => {
      throw error instanceof Error && NOT_EXECUTED.test(error.message) ? new Refusal(error.message) : error;
    });
  };
  return sendTo(call).catch((error: unknown) => {
    const address = error instanceof Refusal ? /^MOVED \d+ (.+)/.exec(error.message)?.[1] : undefined;
    const owner = nodes.find(({ advertised }) => advertised.redis === address);
    if (owner === undefined) throw error;
    return sendTo(owner);
  });
}

async function retry(attempt: () => Promise<unknown>): Promise<unknown> {
  for (let attempts = 1; ; attempts++) {
    try {
      return await attempt();
    } catch (error) {
      if (attempts === SETUP_RETRIES.attempts) throw error;
      await setTimeout(SETUP_RETRIES.gapMs);
    }
  }
}

/** A node that knows no other node counts as ready, because `setup` has yet to form the cluster. */
async function requireReady(node: NodeAccess): Promise<void> {
  const info = await ask(node, 'cluster', 'info');
  if (/cluster_known_nodes:1\b/.test(info)) return;
  if (!info.includes('cluster_state:ok')) throw new Error('the node has no primary for some slots');
  if ((await ask(node, 'info', 'replication')).includes('master_link_status:down'))
    throw new Error('the node does not replicate from its primary yet');
}

async function formCluster({ nodes }: Access): Promise<void> {
  const findFirstSlot = (shard: number): number => Math.floor((shard * SLOTS) / SHARDS);
  for (const [index, node] of nodes.entries()) {
    await ask(node, 'cluster', 'set-config-epoch', index + 1);
    if (index < SHARDS)
      await ask(node, 'cluster', 'addslotsrange', findFirstSlot(index), findFirstSlot(index + 1) - 1);
    for (const { advertised } of nodes.slice(0, index)) {
      const { host, port } = hostAndPort(advertised.redis);
      await ask(node, 'cluster', 'meet', host, port, hostAndPort(advertised.bus).port);
    }
  }
  for (const [index, node] of nodes.slice(SHARDS).entries()) {
    const primary = await ask(nodes[index % SHARDS], 'cluster', 'myid');
    await retry(() => ask(node, 'cluster', 'replicate', primary));
  }
  for (const node of nodes) await retry(() => requireReady(node));
}

/** The ranges of slots, such as `0-5460`, for which the node is the primary. */
async function listShards(node: NodeAccess): Promise<string[]> {
  const ownLine = /^.*myself,master.* connected(.*)$/m.exec(await ask(node, 'cluster', 'nodes'));
  return ownLine?.[1].match(/\S+/g) ?? [];
}

export default defineTarget({
  name: 'redis-cluster',
  nodes: 2 * SHARDS,
  nodesMin: 2 * SHARDS,
  system: service({
    image: { debian: ['redis-server'] },
    command: 'redis-server',
    ports: ['redis', 'bus'],
    args: ({ config }) => [`${config}/redis.conf`],
    files: ({ data, listen, reach }) => ({
      'redis.conf': `dir ${JSON.stringify(data)}
        protected-mode no
        bind ${hostAndPort(listen.redis).host}
        port ${hostAndPort(listen.redis).port}
        appendonly yes
        repl-diskless-sync-delay 0
        cluster-enabled yes
        cluster-node-timeout 5000
        cluster-port ${hostAndPort(listen.bus).port}
        cluster-announce-ip ${hostAndPort(reach.redis).host}
        cluster-announce-port ${hostAndPort(reach.redis).port}
        cluster-announce-bus-port ${hostAndPort(reach.bus).port}`,
    }),
    ready: requireReady,
    setup: formCluster,
    ...(leads === 'yes' && { leads: listShards }),
  }),
  connect: (): Connections => new Map(),
  disconnect(connections) {
    for (const redis of connections.values()) redis.disconnect();
  },
  client: {
    async read(call) {
      const list = (await send(call, 'lrange', 0, -1)) as string[];
      return list.length === 0 ? null : list.map(Number);
    },
    async append(call) {
      await send(call, 'rpush', call.value);
    },
  },
  workloads: [append],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: ['partition', 'kill', 'pause'] }],
});
