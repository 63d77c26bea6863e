/**
 * Redlock. The client runs the whole algorithm, as described on Redis's page "Distributed Locks with Redis":
 *
 * 1. It reads the clock.
 * 2. It tries to acquire the lock on all N servers, one after another, with the same owner's name. Its
 *    timeout for each server is short compared to the lease, so that a server that is down costs little time.
 * 3. It has the lock if a majority, floor(N/2) + 1, granted it, and less time has passed than the lease
 *    lasts.
 * 4. The lease is valid for its length, less that time, less the possible clock drift.
 * 5. If it does not have the lock, it releases it on all servers, including those that did not answer. It
 *    tries again after a random delay, so that competing clients do not split the servers between them for
 *    ever.
 *
 * The algorithm relies on time: clocks must run at about the same rate, and the holder must observe the end
 * of its lease.
 *
 * Fencing tokens are not part of Redlock. Here, a client that has the lock picks a token above the greatest that the
 * granting majority has seen, and writes it to a majority before it uses it. Any two majorities share a server, so a
 * later client gets a greater token, whatever the clocks do. Paxos proposers pick their ballots in the same way.
 */
import type { ClientContext, ClientFactory } from '../../harness/client/client.ts';
import type { Reply } from '../../harness/cluster/cluster.ts';
import { isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { lockClient } from '../lib/guarded-resource/lock-client.ts';
import {
  leaseEnd,
  TTL_MS,
  type Asked,
  type Grant,
  type LockService,
} from '../lib/guarded-resource/lock-service.ts';
import { lockServersOf } from '../lib/guarded-resource/roles.ts';

const SERVER_TIMEOUT_MS = 200;
const RETRY_PAUSE_MS_MAX = 100;
/** How long the client retries, if the operation's timeout allows it. */
const RETRY_FOR_MS = 2000;
/** A token modulo this number is the number of its process, so tokens are unique. No run has this many processes. */
const PROCESSES_MAX = 1_000_000;

export class Redlock implements LockService {
  protected readonly context: ClientContext;
  readonly #servers: readonly NodeId[];
  readonly #ttlMs: number;

  constructor(context: ClientContext, ttlMs = TTL_MS) {
    this.context = context;
    this.#ttlMs = ttlMs;
    this.#servers = lockServersOf(context.nodes);
  }

  async acquire(lock: Json, owner: string, deadline: number): Promise<Asked<Grant>> {
    const { context } = this;
    // One attempt can take a timeout for each server, one for the token, and one for the release.
    const longestTryMs = (this.#servers.length + 2) * SERVER_TIMEOUT_MS;
    const until = Math.min(deadline - longestTryMs, context.now() + RETRY_FOR_MS);
    for (let attempt = 1; ; attempt++) {
      // Each attempt has a new owner name, so that a lock left from an earlier attempt does not count for this one.
      const grant = await this.#tryOnce(lock, `${owner}/${attempt}`);
      if (grant !== undefined) return { kind: 'done', value: grant };
      const pauseMs = context.random.between(0, RETRY_PAUSE_MS_MAX);
      if (context.now() + pauseMs > until) return { kind: 'refused', error: 'no majority granted the lock' };
      await context.sleep(pauseMs);
    }
  }

  async renew(lock: Json, grant: Grant): Promise<Asked<Grant>> {
    const startedAt = this.context.now();
    const replies = await this.#askAll('renew', { key: lock, owner: grant.owner });
    const validUntil = this.validUntil(startedAt);
    if (countAnswers(replies) < this.quorum(replies.length) || this.context.now() >= validUntil) {
      return { kind: 'refused', error: 'no majority renewed the lock' };
    }
    return { kind: 'done', value: { ...grant, validUntil } };
  }

  async release(lock: Json, { owner }: Grant): Promise<Asked<null>> {
    const replies = await this.#askAll('release', { key: lock, owner });
    if (countAnswers(replies) >= this.quorum(replies.length)) return { kind: 'done', value: null };
    const lost = replies.some(({ kind }) => kind === 'lost');
    return { kind: lost ? 'unknown' : 'refused', error: 'no majority held the lock' };
  }

  /** The number of servers that must grant a lock. Two clients can never both have that many. */
  protected quorum(servers: number): number {
    return Math.floor(servers / 2) + 1;
  }

  protected validUntil(startedAt: number): number {
    return leaseEnd(startedAt, this.#ttlMs);
  }

  /** One attempt. If it fails, the client releases everything that it acquired. */
  async #tryOnce(lock: Json, owner: string): Promise<Grant | undefined> {
    const startedAt = this.context.now();
    const fences = await this.#takeOneByOne(lock, owner);
    const servers = this.#servers.length;
    if (fences.length >= this.quorum(servers)) {
      const token = this.#tokenAbove(Math.max(...fences));
      const stored = countAnswers(await this.#askAll('raise-fence', { key: lock, fence: token }));
      const validUntil = this.validUntil(startedAt);
      if (stored >= this.quorum(servers) && this.context.now() < validUntil)
        return { owner, token, validUntil };
    }
    await this.#askAll('release', { key: lock, owner });
    return undefined;
  }

  /** Asks each server for the lock while a majority is still possible. Returns each granter's greatest token. */
  async #takeOneByOne(lock: Json, owner: string): Promise<number[]> {
    const servers = this.context.random.shuffle(this.#servers);
    const fences: number[] = [];
    for (const [asked, server] of servers.entries()) {
      if (fences.length + servers.length - asked < this.quorum(servers.length)) break;
      const reply = await this.#ask(server, 'acquire', { key: lock, owner, ttlMs: this.#ttlMs });
      const fence = reply.kind === 'answer' && isJsonObject(reply.body) ? reply.body['fence'] : undefined;
      if (typeof fence === 'number') fences.push(fence);
    }
    return fences;
  }

  #tokenAbove(fence: number): number {
    return (Math.floor(fence / PROCESSES_MAX) + 1) * PROCESSES_MAX + (this.context.process % PROCESSES_MAX);
  }

  #askAll(path: string, body: JsonObject): Promise<Reply[]> {
    return Promise.all(this.#servers.map((server) => this.#ask(server, path, body)));
  }

  #ask(server: NodeId, path: string, body: JsonObject): Promise<Reply> {
    return this.context.call(server, path, body, SERVER_TIMEOUT_MS);
  }
}

function countAnswers(replies: readonly Reply[]): number {
  return replies.filter(({ kind }) => kind === 'answer').length;
}

export const client: ClientFactory = lockClient((context) => new Redlock(context));
