/**
 * NATS JetStream with three replicas, through nats: streams, queues with acks, and the key-value store. Streams and
 * queues are subjects of one stream, and each queue has a durable consumer.
 */
import { AckPolicy, type NatsConnection, NatsError, connect, nanos } from 'nats';
import { type Access, type Call, type Json, Refusal, defineTarget, hostAndPort, service } from 'splitbrain';
import { queue, register, stream } from 'splitbrain/workloads';

type Keyed = Pick<Call<Json, NatsConnection>, 'connection' | 'key' | 'timeoutMs'>;
type Status = { account_details?: { stream_detail?: { name: string; cluster?: { leader?: string } }[] }[] };

const ACK_WAIT_MS = 1000;
/** Any replica may serve a consumer, and one that was down needs this time to catch up. */
const CATCH_UP_MS = 5000;
const SETUP_REQUEST_MS = 5000;
const WRONG_REVISION = 10_071;
const NO_MESSAGES = 404;
/** NATS acknowledges a message before it is synced. */
const INTACT_FILES = { except: ['files', 'bit-flip', 'power'] };

/** The driver would otherwise move to other nodes by itself. */
const open = ({ reach, timeoutMs }: Access): Promise<NatsConnection> =>
  connect({ servers: reach.client, reconnect: false, ignoreClusterUpdates: true, timeout: timeoutMs });

const manager = ({ connection, timeoutMs }: Omit<Keyed, 'key'>) =>
  connection.jetstreamManager({ checkAPI: false, timeout: timeoutMs });

/** Nodes are healthy before they all have routes to each other, so NATS may lose a response. A repeat is harmless. */
async function createStreams(connection: NatsConnection, triesLeft = 10): Promise<void> {
  try {
    const api = await manager({ connection, timeoutMs: SETUP_REQUEST_MS });
    await api.streams.add({ name: 'log', subjects: ['log.*'], num_replicas: 3 });
    await api.jetstream().views.kv('registers', { replicas: 3 });
  } catch (error) {
    const hasTimedOut = error instanceof NatsError && error.code === 'TIMEOUT';
    if (!hasTimedOut || triesLeft === 1) throw error;
    await createStreams(connection, triesLeft - 1);
  }
}

async function publish({ connection, key, value, timeoutMs }: Call<Json, NatsConnection>): Promise<void> {
  await connection.jetstream({ timeout: timeoutMs }).publish(`log.${key}`, JSON.stringify(value));
}

/** Reads a subject from its beginning, through a consumer that lives on any one replica. */
async function scan(call: Keyed): Promise<number[]> {
  const api = await manager(call);
  const info = await api.consumers.add('log', {
    filter_subject: `log.${call.key}`,
    ack_policy: AckPolicy.None,
    mem_storage: true,
    num_replicas: 1,
  });
  const messages: number[] = [];
  if (info.num_pending === 0) return messages;
  const consumer = api.jetstream().consumers.getPullConsumerFor(info);
  for await (const message of await consumer.fetch({ max_messages: info.num_pending, expires: 1000 }))
    messages.push(message.json());
  if (messages.length < info.num_pending)
    throw new Error('the NATS consumer stopped before the end of the stream');
  return messages;
}

/** The queues whose consumers a connection has declared. */
const declared = new WeakMap<NatsConnection, Set<string>>();

/** The driver's `next` returns null after a timeout too, but then the outcome is unknown. So this asks the server. */
async function dequeue(call: Keyed): Promise<{ message: number; receipt: string } | null> {
  const { connection, key, timeoutMs } = call;
  const known = declared.get(connection) ?? new Set();
  if (!known.has(key)) {
    const config = {
      filter_subject: `log.${key}`,
      ack_policy: AckPolicy.Explicit,
      ack_wait: nanos(ACK_WAIT_MS),
    };
    await (await manager(call)).consumers.add('log', { ...config, durable_name: key });
    declared.set(connection, known.add(key));
  }
  const next = `$JS.API.CONSUMER.MSG.NEXT.log.${key}`;
  const answer = await connection.request(next, '{"no_wait":true}', { noMux: true, timeout: timeoutMs });
  if (answer.headers?.code === NO_MESSAGES) return null;
  if (!answer.reply) throw new Error(`no message: ${answer.headers?.status}`);
  return { message: answer.json(), receipt: answer.reply };
}

/** With `allow_direct`, the default of a new bucket, any replica answers a read. */
const bucket = ({ connection, timeoutMs }: Keyed) =>
  connection.jetstream({ timeout: timeoutMs }).views.kv('registers', { bindOnly: true, allow_direct: true });

export default defineTarget({
  name: 'nats',
  nodesMin: 3,
  system: service({
    image: { debian: ['nats-server'] },
    command: 'nats-server',
    ports: ['client', 'peer', 'monitor'],
    args: ({ id, data, listen, nodes }) => [
      '--jetstream',
      `--name=${id}`,
      `--store_dir=${data}`,
      `--addr=${hostAndPort(listen.client).host}`,
      `--port=${hostAndPort(listen.client).port}`,
      `--http_port=${hostAndPort(listen.monitor).port}`,
      '--cluster_name=test',
      `--cluster=nats://${listen.peer}`,
      `--routes=${nodes.map((node) => `nats://${node.reach.peer}`).join()}`,
    ],
    ready: ({ get }) => get('monitor', '/healthz'),
    async leads({ id, get }) {
      const { account_details } = await get<Status>('monitor', '/jsz?streams=true');
      const streams = account_details?.flatMap(({ stream_detail }) => stream_detail ?? []) ?? [];
      return streams.some(({ name, cluster }) => name === 'log' && cluster?.leader === id);
    },
    async setup(node) {
      const connection = await open(node);
      await createStreams(connection).finally(() => connection.close());
    },
  }),
  connect: open,
  disconnect: (connection) => connection.close(),
  client: {
    publish,
    scan,
    enqueue: publish,
    dequeue,
    async ack({ connection, value, timeoutMs }) {
      const { receipt } = value as { receipt: string };
      await connection.request(receipt, '+ACK', { timeout: timeoutMs });
    },
    read: async (call) => (await (await bucket(call)).get(call.key))?.json<number>() ?? null,
    async write(call) {
      await (await bucket(call)).put(call.key, JSON.stringify(call.value));
    },
    async cas(call) {
      const [expected, next] = call.value;
      const registers = await bucket(call);
      const entry = await registers.get(call.key);
      if (entry?.string() !== JSON.stringify(expected)) return false;
      await registers.update(call.key, JSON.stringify(next), entry.revision).catch((error: unknown) => {
        const isOvertaken = error instanceof NatsError && error.api_error?.err_code === WRONG_REVISION;
        throw isOvertaken ? new Refusal(error.message) : error;
      });
      return true;
    },
  },
  workloads: [
    stream.with({ settleMs: CATCH_UP_MS }),
    queue.with({ delivery: 'at-least-once', redeliveryMs: ACK_WAIT_MS, settleMs: CATCH_UP_MS }),
    register,
  ],
  claims: [
    // NATS 2.9 can break these two when its leader is paused or cut off, and now and then after kills.
    { property: 'acknowledged messages are kept, in order', checker: 'stream-order', under: INTACT_FILES },
    { property: 'each message is delivered at least once', checker: 'delivery', under: INTACT_FILES },
    // NATS does not promise this of reads at any replica. 2.9 also breaks it for updates, without any fault.
    { property: 'the key-value store is linearizable', checker: 'linearizable', under: [] },
  ],
});
