/**
 * The client of the cache. A `read` asks the key's cache server. On a miss, or if that server does not respond, it
 * reads the store.
 *
 * A `get` asks the cache server once, and reads the store only if it gets a token. So the history shows exactly which
 * clients the cache has sent to the store. The node of a completed read is the node that had the value.
 *
 * Processes with even numbers write to the store, and the others write through the cache.
 */
import {
  completionOf,
  type Client,
  type ClientContext,
  type ClientFactory,
  type Completion,
  type Invocation,
} from '../../harness/client/client.ts';
import type { Reply } from '../../harness/cluster/cluster.ts';
import { canonical, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { callWhenUp } from '../lib/call-when-up.ts';
import { withLargeValues } from '../lib/large-values.ts';
import { ttlOf } from '../workloads/cached.ts';
import { Placement, STORE } from './placement.ts';

const CACHE_MS = 500;
/** Pause before a client asks again for a value that another client is fetching. */
const WAIT_MS = 20;
/** Some clients are slow to fill in the value that they have read, as if their process had been paused. */
const SLOW = { share: 0.2, ms: 500 };
/** A `get` stands for a costly query, during which other clients miss the same key. */
const QUERY_MS = 60;
const FETCHING = 'another client is fetching the value';

type Asked = readonly [reply: Reply, server: NodeId];

class CacheClient implements Client {
  readonly #context: ClientContext;
  #known: { readonly members: string; readonly placement: Placement } | undefined;
  #deadline = 0;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  async invoke({ f, key = null, value }: Invocation, timeoutMs: number): Promise<Completion> {
    this.#deadline = this.#context.now() + timeoutMs;
    if (f === 'read') return this.#read(key);
    if (f === 'get') return this.#get(key);
    const body = f === 'delete' ? { key } : { key, value };
    const send = (node: NodeId, more: JsonObject = {}): Promise<Reply> =>
      callWhenUp(this.#context, node, f, { ...body, ...more }, this.#leftMs());
    if (this.#context.process % 2 === 0) return completionOf(await send(STORE), STORE);
    return completionOf(...(await this.#askOwner(key, (server) => send(server, ttlField(key)))));
  }

  async #read(key: Json): Promise<Completion> {
    const { random } = this.#context;
    const slowMs = (): number => (random.chance(SLOW.share) ? random.between(0, SLOW.ms) : 0);
    while (this.#context.now() < this.#deadline) {
      const [reply, server] = await this.#askForValue(key);
      const { value, wait, token } = bodyOf(reply);
      if (value !== undefined) return { type: 'ok', value, node: server };
      if (wait !== true) return this.#fetch(key, server, token, slowMs);
      await this.#context.sleep(WAIT_MS);
    }
    return { type: 'fail', error: FETCHING };
  }

  async #get(key: Json): Promise<Completion> {
    const [reply, server] = await this.#askForValue(key);
    const { value, token } = bodyOf(reply);
    if (value !== undefined) return { type: 'ok', value, node: server };
    if (token !== undefined) return this.#fetch(key, server, token, () => QUERY_MS);
    await this.#context.sleep(WAIT_MS);
    return { type: 'fail', error: reply.kind === 'answer' ? FETCHING : reply.error, node: server };
  }

  /** Reads the store, and fills in the value after a pause if the cache server has given a token. */
  async #fetch(
    key: Json,
    server: NodeId,
    token: Json | undefined,
    pauseMs: () => number,
  ): Promise<Completion> {
    const reply = await callWhenUp(this.#context, STORE, 'read', { key }, this.#leftMs());
    // A read has no effect, so without an answer it counts as failed.
    if (reply.kind !== 'answer') return { type: 'fail', error: reply.error, node: STORE };
    if (token !== undefined) {
      const ms = pauseMs();
      if (ms > 0) await this.#context.sleep(ms);
      await this.#askCache(server, 'fill', { key, token, row: reply.body, ...ttlField(key) });
    }
    return { type: 'ok', value: bodyOf(reply).value ?? null, node: STORE };
  }

  #askForValue(key: Json): Promise<Asked> {
    return this.#askOwner(key, (server) => this.#askCache(server, 'get', { key }));
  }

  /** Asks the key's server. If that server has another list of members and names another owner, asks that owner. */
  async #askOwner(key: Json, ask: (server: NodeId) => Promise<Reply>): Promise<Asked> {
    const { nodes } = this.#context;
    const members = nodes.join();
    if (this.#known?.members !== members) this.#known = { members, placement: new Placement(nodes) };
    const server = this.#known.placement.serverOf(canonical(key));
    const reply = await ask(server);
    const named = reply.kind === 'refused' ? reply.details['server'] : undefined;
    return typeof named === 'string' ? [await ask(named), named] : [reply, server];
  }

  #askCache(server: NodeId, path: string, body: JsonObject): Promise<Reply> {
    return this.#context.call(server, path, body, Math.min(CACHE_MS, this.#leftMs()));
  }

  #leftMs(): number {
    return Math.max(1, this.#deadline - this.#context.now());
  }
}

function ttlField(key: Json): JsonObject {
  const ttlMs = ttlOf(key);
  return ttlMs === undefined ? {} : { ttlMs };
}

function bodyOf(reply: Reply): Readonly<Record<string, Json | undefined>> {
  return reply.kind === 'answer' && isJsonObject(reply.body) ? reply.body : {};
}

export const client: ClientFactory = withLargeValues((context) => new CacheClient(context));
