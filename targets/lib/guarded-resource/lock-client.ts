/**
 * The client of a lock and of the resource that it guards. A `LockService` hides the protocol of each lock. Each
 * process is one holder, and keeps its grant until it releases the lock.
 *
 * On purpose, a client continues to work after its lease has ended, like a process that was paused and does not know
 * it. The resource must reject it then. The client only reports the end of the lease (`untilMs`), for the checkers.
 */
import type {
  Client,
  ClientContext,
  ClientFactory,
  Completion,
  Invocation,
} from '../../../harness/client/client.ts';
import type { Reply } from '../../../harness/cluster/cluster.ts';
import { canonical, isJsonObject, asList, type Json, type JsonObject } from '../../../harness/base/json.ts';
import type { NodeId } from '../../../harness/node/program.ts';
import { TTL_MS, type Grant, type LockService, type NotDone } from './lock-service.ts';
import { resourceOf } from './roles.ts';

/** The part of an operation's time that is reserved for the write after the read. */
const WRITE_MS = 200;

const NOT_HELD: Completion = { type: 'fail', error: 'not-held' };

interface VersionedIds {
  readonly ids: readonly Json[];
  readonly version: number;
}

class LockClient implements Client {
  readonly #context: ClientContext;
  readonly #service: LockService;
  readonly #resource: NodeId;
  readonly #held = new Map<string, Grant>();
  #namesUsed = 0;

  constructor(context: ClientContext, service: LockService) {
    this.#context = context;
    this.#service = service;
    this.#resource = resourceOf(context.nodes);
  }

  invoke({ f, value, key = null }: Invocation, timeoutMs: number): Promise<Completion> {
    const startedAt = this.#context.now();
    const deadline = startedAt + timeoutMs;
    switch (f) {
      case 'acquire':
        return this.#acquire(key, value, startedAt, deadline);
      case 'renew':
        return this.#underLock(key, (grant) => this.#renew(key, grant, startedAt, deadline));
      case 'release':
        return this.#underLock(key, (grant) => this.#release(key, grant, deadline));
      case 'update':
        return this.#underLock(key, ({ token, mode }) =>
          mode === 'read' ? NOT_HELD : this.#update(key, value, { token }, deadline),
        );
      case 'examine':
        return this.#underLock(key, (grant) => this.#examine(key, value, grant, deadline));
      case 'cas-update':
        return this.#update(key, value, {}, deadline);
      case 'read':
        return this.#read(key, deadline);
      default:
        return Promise.resolve({
          type: 'fail',
          error: `the lock client does not support the operation ${f}`,
        });
    }
  }

  async #acquire(lock: Json, value: Json, startedAt: number, deadline: number): Promise<Completion> {
    const result = await this.#service.acquire(lock, this.#uniqueName(), deadline, value);
    return result.kind === 'done' ? this.#keepGrant(lock, result.value, startedAt) : toCompletion(result);
  }

  async #renew(lock: Json, grant: Grant, startedAt: number, deadline: number): Promise<Completion> {
    const result = await this.#service.renew(lock, grant, deadline);
    return result.kind === 'done' ? this.#keepGrant(lock, result.value, startedAt) : toCompletion(result);
  }

  #keepGrant(lock: Json, grant: Grant, startedAt: number): Completion {
    this.#held.set(canonical(lock), grant);
    const { token, validUntil, mode } = grant;
    const value = { token, untilMs: validUntil - startedAt };
    return { type: 'ok', value: mode === undefined ? value : { ...value, mode } };
  }

  async #release(lock: Json, grant: Grant, deadline: number): Promise<Completion> {
    this.#held.delete(canonical(lock));
    const result = await this.#service.release(lock, grant, deadline);
    return result.kind === 'done' ? { type: 'ok', value: null } : toCompletion(result);
  }

  async #underLock(
    lock: Json,
    work: (grant: Grant) => Completion | Promise<Completion>,
  ): Promise<Completion> {
    const grant = this.#held.get(canonical(lock));
    return grant === undefined ? NOT_HELD : work(grant);
  }

  /**
   * Reads a list of ids, waits for the think time, and writes the list with a new id. The write carries the fencing
   * token. Without a token, it is conditional on the version that was read.
   */
  async #update(
    key: Json,
    value: Json,
    guard: { readonly token?: number },
    deadline: number,
  ): Promise<Completion> {
    const read = await this.#call('read', { key, ...guard }, deadline);
    const found = parseRead(read);
    // Only the read was sent, so nothing was written.
    if (found === undefined) return { type: 'fail', error: errorOf(read) };
    if (!(await this.#think(value, deadline))) return { type: 'fail', error: 'no time was left to write' };
    const id = this.#uniqueName();
    const { ids, version } = found;
    const condition = guard.token === undefined ? { expected: version } : guard;
    const body = { key, id, holder: this.#context.session, value: [...ids, id], base: version, ...condition };
    const reply = await this.#call('write', body, deadline);
    if (reply.kind === 'answer' && isJsonObject(reply.body)) {
      const written = {
        id,
        token: guard.token ?? null,
        base: version,
        version: reply.body['version'] ?? null,
      };
      return { type: 'ok', value: written, node: this.#resource };
    }
    return { type: reply.kind === 'refused' ? 'fail' : 'info', error: errorOf(reply), node: this.#resource };
  }

  /**
   * Reads the value, waits for the think time, and reads again. A client that holds the lock finds the same version
   * both times. `shared` tells the resource that the client has a read lock.
   */
  async #examine(key: Json, value: Json, { token, mode }: Grant, deadline: number): Promise<Completion> {
    const body = { key, token, shared: mode === 'read' };
    const first = await this.#call('read', body, deadline);
    const before = parseRead(first);
    if (before === undefined) return { type: 'fail', error: errorOf(first) };
    if (!(await this.#think(value, deadline))) return { type: 'fail', error: 'no time was left to read' };
    const second = await this.#call('read', body, deadline);
    const after = parseRead(second);
    if (after === undefined) return { type: 'fail', error: errorOf(second) };
    const found = { before: before.version, after: after.version };
    return { type: 'ok', value: found, node: this.#resource };
  }

  /** Simulates work under the lock, for `value.think` lease lengths. Returns false if too little time is left. */
  async #think(value: Json, deadline: number): Promise<boolean> {
    const { think = 0 } = isJsonObject(value) ? value : {};
    const ms = typeof think === 'number' ? think * TTL_MS : 0;
    if (this.#context.now() + ms + WRITE_MS > deadline) return false;
    await this.#context.sleep(ms);
    return true;
  }

  async #read(key: Json, deadline: number): Promise<Completion> {
    const reply = await this.#call('read', { key }, deadline);
    if (reply.kind === 'answer') return { type: 'ok', value: reply.body, node: this.#resource };
    return { type: 'fail', error: errorOf(reply), node: this.#resource };
  }

  #call(path: string, body: JsonObject, deadline: number): Promise<Reply> {
    const leftMs = Math.max(1, deadline - this.#context.now());
    return this.#context.call(this.#resource, path, body, leftMs);
  }

  #uniqueName(): string {
    return `${this.#context.session}.${++this.#namesUsed}`;
  }
}

function toCompletion(result: NotDone): Completion {
  return { type: result.kind === 'refused' ? 'fail' : 'info', error: result.error };
}

function parseRead(reply: Reply): VersionedIds | undefined {
  if (reply.kind !== 'answer' || !isJsonObject(reply.body)) return undefined;
  const { value = null, version } = reply.body;
  if (typeof version !== 'number') return undefined;
  return { ids: asList(value), version };
}

function errorOf(reply: Reply): string {
  return reply.kind === 'answer' ? 'the answer is no object' : reply.error;
}

export function lockClient(serviceOf: (context: ClientContext) => LockService): ClientFactory {
  return (context) => new LockClient(context, serviceOf(context));
}
