/**
 * A correct system in memory, for the stock workloads that only outside systems run. It answers Maelstrom's messages in
 * place of the cluster, so these workloads keep their own clients. Other workloads reach it through the plain client.
 */
import { plainClient, type ClientFactory } from '../../../../harness/client/client.ts';
import type { Reply } from '../../../../harness/cluster/cluster.ts';
import type { Json, JsonObject } from '../../../../harness/base/json.ts';
import { DRAINED, HOLDING, RAN } from '../../../../harness/history/external/background.ts';
import type { History } from '../../../../harness/history/operation.ts';
import type { Workload } from '../../../../harness/run/target/workload.ts';
import { requestKey } from '../../../../targets/workloads/index.ts';

type Offsets = Readonly<Record<string, number>>;
type Step = readonly [f: string, key: number, value: Json];

/** The fields of all requests. Each request has some of them. */
interface Body {
  readonly key?: string;
  readonly value: Json;
  readonly from: Json;
  readonly to: Json;
  readonly echo: Json;
  readonly message: Json;
  readonly element?: Json;
  readonly delta: number;
  readonly msg: Json;
  readonly offsets: Offsets;
  readonly keys: readonly string[];
  readonly txn: readonly Step[];
}

/** A handler returns the fields of its answer, or the text of a refusal. */
type Handlers = Readonly<Partial<Record<string, (body: Body, now: number) => JsonObject | string>>>;

const LATENCY_MS = 5;

export const REDELIVERY_MS = 200;

/** A queue with acks hides a delivered message for a while. One without them hides it for ever. */
function newQueues(hasAcks: boolean): Handlers {
  const queues: Partial<Record<string, Map<Json, number>>> = {};
  const queueOf = (key = ''): Map<Json, number> => (queues[key] ??= new Map());
  return {
    enqueue: ({ key, value }) => (queueOf(key).set(value, 0), {}),
    dequeue({ key }, now) {
      const [message] = [...queueOf(key)].find(([, hiddenUntil]) => hiddenUntil <= now) ?? [];
      if (message === undefined) return { value: null };
      queueOf(key).set(message, hasAcks ? now + REDELIVERY_MS : Infinity);
      return { value: hasAcks ? { message, receipt: now } : message };
    },
    ack: ({ key, value }) => (queueOf(key).delete((value as JsonObject)['message']) ? {} : 'gone'),
  };
}

/** Devices that are always in sync. */
function newDevices(): Handlers {
  const values: Json[] = [];
  const write = ({ value }: Body): JsonObject => (values.push(value), {});
  const read = (): JsonObject => ({ value: [...values] });
  return { add: write, publish: write, read, received: read };
}

function newSystem(): Handlers {
  const values = new Map<Json | undefined, Json>();
  const committed: Record<string, number> = {};
  const requests = new Set<string>();
  let ids = 0;
  const get = (key?: Json): Json => values.get(key) ?? null;
  const list = (key?: Json): readonly Json[] => (get(key) ?? []) as readonly Json[];
  const put = (key: Json | undefined, value: Json): JsonObject => (values.set(key, value), {});
  const push = (key: Json | undefined, item: Json): JsonObject => put(key, [...list(key), item]);
  const perform = ([f, key, value]: Step): Step => {
    if (f !== 'r') (f === 'w' ? put : push)(key, value);
    return [f, key, f === 'r' ? get(key) : value];
  };
  const polled = ([log, from]: readonly [string, number]): [string, Json] => [
    log,
    [...list(log).entries()].slice(from),
  ];
  return {
    echo: ({ echo }) => ({ echo }),
    generate: () => ({ id: ++ids }),
    read: ({ key }) => ({ value: get(key), messages: get(key) }),
    write: ({ key, value }) => put(key, value),
    cas: ({ key, from, to }) => (get(key) === from ? put(key, to) : 'cas-mismatch'),
    copies: ({ key }) => ({ value: { n1: get(key), n2: get(key) } }),
    txn: ({ txn }) => ({ txn: txn.map(perform) }),
    request({ key = null, value }) {
      const isNew = !requests.has(requestKey({ key, value }));
      requests.add(requestKey({ key, value }));
      return isNew ? put(key, Number(get(key)) + Number(value)) : {};
    },
    publish: ({ key, value }) => push(key, value),
    scan: ({ key }) => ({ value: list(key) }),
    enqueue: () => ({}),
    lock: () => ({}),
    topology: () => ({}),
    broadcast: ({ key, message }) => push(key, message),
    add: ({ key, element, delta }) =>
      element === undefined ? put(key, Number(get(key)) + delta) : push(key, element),
    send: ({ key, msg }) => ({ offset: list(key).length, ...push(key, msg) }),
    poll: ({ offsets }) => ({ msgs: Object.fromEntries(Object.entries(offsets).map(polled)) }),
    commit_offsets({ offsets }) {
      for (const [log, offset] of Object.entries(offsets))
        committed[log] = Math.max(committed[log] ?? 0, offset);
      return {};
    },
    list_committed_offsets: ({ keys }) => ({
      offsets: Object.fromEntries(Object.entries(committed).filter(([log]) => keys.includes(log))),
    }),
  };
}

/** Adds what a correct application reports in the background: each job runs, and instances hold locks in turn. */
export function withBackgroundWork(history: History): History {
  const accepted = history.filter(({ type }) => type === 'ok');
  const events = accepted.map(({ f, key, value }, turn) => ({
    node: `app-${turn % 2}`,
    ...(f === 'lock'
      ? { f: HOLDING, value: { key, hold: `${turn}`, atMs: 10_000 + turn, resumedMs: 0 } }
      : { f: RAN, value }),
  }));
  const entries = [...events, { f: DRAINED, value: { idleMs: 0 } }].map((event, at) => ({
    ...event,
    index: history.length + at,
    time: history.at(-1).time,
    process: 'nemesis',
    type: 'info',
  }));
  return [...history, ...entries];
}

/** The client of this workload, connected to a new system. */
export function standInFor({ name, client, operations, background }: Workload): ClientFactory {
  const system =
    name === 'queue' ? newQueues('ack' in operations) : background?.devices ? newDevices() : newSystem();
  // A read does not tell a counter from a set.
  if (name.endsWith('counter')) system['add']?.({ delta: 0 } as Body, 0);
  return (context) =>
    (client ?? plainClient)({
      ...context,
      async call(_node, path, body): Promise<Reply> {
        const [type] = path.split('/');
        await context.sleep(context.random.between(0, LATENCY_MS));
        const answer =
          system[type]?.(body as unknown as Body, context.now()) ?? `stand-in.ts has no handler for ${type}`;
        if (typeof answer === 'string') return { kind: 'refused', error: answer, details: {} };
        const plain = answer['value'] === undefined ? body['value'] : answer['value'];
        return { kind: 'answer', body: client === undefined ? plain : { type: `${type}_ok`, ...answer } };
      },
    });
}
