/**
 * The lock server of lease-lock. Clients can wait in a queue for a lock, and each grant has a fencing token, which is
 * the lock's last token plus one. The queue is in memory only: after a restart, waiting clients ask again.
 */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeStatus, type RequestHandler } from '../../harness/node/program.ts';
import { acquireRequest, LockServer, type AcquireRequest } from '../lib/guarded-resource/lock-server.ts';
import { numberOf } from '../lib/requests.ts';
import { assertSynced } from '../lib/storage/durable-state.ts';

interface Waiter {
  readonly request: AcquireRequest;
  readonly since: number;
  readonly until: number;
  /** Called with undefined if the wait is over without a grant. */
  settle(grant: Grant | undefined): void;
}

type Grant = { readonly token: number; readonly waitedMs: number };

export class LeaseLockServer extends LockServer {
  readonly #queues = new Map<string, Waiter[]>();
  readonly #expiryTimers = new Map<string, number>();

  /** Faults that aim at leaders hit this node, because it alone grants locks. */
  override status(): NodeStatus {
    return { ...super.status(), role: 'primary' };
  }

  protected override handlers(): Readonly<Record<string, RequestHandler>> {
    return { acquire: (body) => this.#acquire(body), ...super.handlers() };
  }

  /**
   * Grants the lock within `waitMs`, or refuses. The client uses `waitedMs` to compute the earliest start of its lease.
   */
  async #acquire(body: JsonObject): Promise<Json> {
    const grant = await this.#wait(acquireRequest(body), numberOf(body, 'waitMs'));
    const { recorded } = this.state;
    await this.durable();
    assertSynced(this.state, recorded);
    return grant;
  }

  protected override grant(request: AcquireRequest): void {
    this.raiseFence(request.key, this.fence(request.key) + 1);
    super.grant(request);
  }

  protected override freed(key: string): void {
    this.#serveQueue(key);
  }

  #wait(request: AcquireRequest, waitMs: number): Promise<Grant> {
    const since = this.context.clock.monotonic();
    return new Promise((resolve, reject) => {
      const settle: Waiter['settle'] = (grant) => {
        if (grant === undefined) reject(new Refusal('held'));
        else resolve(grant);
      };
      const waiter = { request, since, until: since + waitMs, settle };
      this.#queues.set(request.key, [...(this.#queues.get(request.key) ?? []), waiter]);
      // `since` counts as the current time. With a new reading of the clock, a `waitMs` of 0 would be over already.
      this.#serveQueue(request.key, since);
      this.context.timers.after(waitMs, () => this.#giveUp(waiter));
    });
  }

  #giveUp(waiter: Waiter): void {
    const { key } = waiter.request;
    const queue = this.#queues.get(key) ?? [];
    if (!queue.includes(waiter)) return;
    const freeAt = this.holder(key)?.expires ?? this.now();
    const hasTimerInTime = (this.#expiryTimers.get(key) ?? Infinity) <= freeAt;
    always(hasTimerInTime, 'a client waits only until the lock is free', { key });
    sometimes(queue.length > 1, 'a client gives up while others wait');
    this.#setQueue(key, queue.toSpliced(queue.indexOf(waiter), 1));
    waiter.settle(undefined);
  }

  /** Grants the lock to the first waiter if it is free. Otherwise tries again when its lease ends. */
  #serveQueue(key: string, now = this.context.clock.monotonic()): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) return;
    const lease = this.holder(key);
    if (lease !== undefined) {
      this.#serveAtExpiry(key, lease.expires);
      return;
    }
    const [first, ...rest] = queue;
    this.#setQueue(key, rest);
    const isOldest = rest.every(({ since }) => since >= first.since);
    always(isOldest, 'clients get a lock in the order in which they asked');
    first.settle(this.#grantTo(first, now));
    this.#serveQueue(key, now);
  }

  /** Grants the lock, unless this node was paused for so long that the client has given up. */
  #grantTo({ request, since, until }: Waiter, now: number): Grant | undefined {
    if (now > until) return undefined;
    const last = this.fence(request.key);
    this.grant(request);
    const grant = { token: this.fence(request.key), waitedMs: now - since };
    always(grant.token > last, 'each grant has a greater token');
    const isWaitPlausible = since + grant.waitedMs <= this.context.clock.monotonic() + 1;
    always(isWaitPlausible, 'a client is not told of a longer wait than it had');
    sometimes(grant.waitedMs > 0, 'a client gets the lock after waiting in line');
    return grant;
  }

  /** Serves the queue when the lease expires. No new timer is needed if an existing one fires by then. */
  #serveAtExpiry(key: string, expires: number): void {
    if ((this.#expiryTimers.get(key) ?? Infinity) <= expires) return;
    this.#expiryTimers.set(key, expires);
    this.context.timers.after(Math.max(expires - this.now(), 0), () => {
      if (this.#expiryTimers.get(key) === expires) this.#expiryTimers.delete(key);
      this.#serveQueue(key);
    });
  }

  #setQueue(key: string, queue: readonly Waiter[]): void {
    if (queue.length === 0) this.#queues.delete(key);
    else this.#queues.set(key, [...queue]);
  }
}
