/**
 * The client's side of lease-lock: one request per operation.
 *
 * The difficult part is to know when the lease ends. The server counts from the moment of the grant, which
 * the client cannot see. So the client counts from the earliest possible moment: when it sent the request,
 * plus the time that the request waited in line, which the server reports. The answer can take long. If the
 * client counted from its arrival, it could trust its lease while another client has the lock.
 */
import type { ClientContext, ClientFactory } from '../../harness/client/client.ts';
import type { Reply } from '../../harness/cluster/cluster.ts';
import { isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { lockClient } from '../lib/guarded-resource/lock-client.ts';
import {
  DRIFT,
  leaseEnd,
  TTL_MS,
  type Asked,
  type Grant,
  type LockService,
  type NotDone,
} from '../lib/guarded-resource/lock-service.ts';
import { lockServersOf } from '../lib/guarded-resource/roles.ts';

const QUEUE_WAIT_MS_MAX = 1500;
/** The part of the operation's time that is reserved for the answer. */
const ANSWER_MS = 500;
/** Longest pause before a server that is down is asked again. */
const RETRY_MS = 100;

export class LeaseLockService implements LockService {
  protected readonly context: ClientContext;
  readonly #server: string;
  readonly #ttlMs: number;

  constructor(context: ClientContext, ttlMs = TTL_MS) {
    this.context = context;
    this.#ttlMs = ttlMs;
    this.#server = lockServersOf(context.nodes)[0];
  }

  async acquire(lock: Json, owner: string, deadline: number): Promise<Asked<Grant>> {
    const { context } = this;
    const until = Math.min(context.now() + QUEUE_WAIT_MS_MAX, deadline - ANSWER_MS);
    let uncertain = false;
    for (let attempt = 1; ; attempt++) {
      const [reply, grant] = await this.#tryOnce(lock, `${owner}/${attempt}`, until, deadline);
      if (grant !== undefined) return { kind: 'done', value: grant };
      const pauseMs = context.random.between(0, RETRY_MS);
      if (!isTransient(reply) || context.now() + pauseMs > until) {
        const failure = notDone(reply);
        return uncertain ? { ...failure, kind: 'unknown' } : failure;
      }
      uncertain ||= reply.kind === 'lost';
      await context.sleep(pauseMs);
    }
  }

  /** Sends one request, under an owner name of its own. If the answer is lost, the lease has no holder and expires. */
  async #tryOnce(lock: Json, owner: string, until: number, deadline: number): Promise<[Reply, Grant?]> {
    const sentAt = this.context.now();
    const waitMs = Math.max(0, until - sentAt);
    const reply = await this.#call('acquire', { key: lock, owner, ttlMs: this.#ttlMs, waitMs }, deadline);
    const { token, waitedMs } = reply.kind === 'answer' && isJsonObject(reply.body) ? reply.body : {};
    if (typeof token !== 'number' || typeof waitedMs !== 'number') return [reply];
    // The server measured the wait on its own clock, which may be faster.
    return [reply, { owner, token, validUntil: this.validUntil(sentAt + waitedMs * (1 - DRIFT)) }];
  }

  async renew(lock: Json, grant: Grant, deadline: number): Promise<Asked<Grant>> {
    const sentAt = this.context.now();
    const reply = await this.#call('renew', { key: lock, owner: grant.owner }, deadline);
    if (reply.kind !== 'answer') return notDone(reply);
    return { kind: 'done', value: { ...grant, validUntil: this.validUntil(sentAt) } };
  }

  async release(lock: Json, { owner }: Grant, deadline: number): Promise<Asked<null>> {
    const reply = await this.#call('release', { key: lock, owner }, deadline);
    return reply.kind === 'answer' ? { kind: 'done', value: null } : notDone(reply);
  }

  protected validUntil(granted: number): number {
    return leaseEnd(granted, this.#ttlMs);
  }

  #call(path: string, body: JsonObject, deadline: number): Promise<Reply> {
    const leftMs = Math.max(1, deadline - this.context.now());
    return this.context.call(this.#server, path, body, leftMs);
  }
}

/** True if the server may come back soon, so that the client should ask again. */
function isTransient(reply: Reply): boolean {
  return reply.kind === 'lost' || (reply.kind === 'refused' && reply.unreachable === true);
}

function notDone(reply: Reply): NotDone {
  if (reply.kind === 'answer') return { kind: 'unknown', error: 'the answer is not what was asked for' };
  return { kind: reply.kind === 'refused' ? 'refused' : 'unknown', error: reply.error };
}

export const client: ClientFactory = lockClient((context) => new LeaseLockService(context));
