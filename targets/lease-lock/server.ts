/**
 * The lock server of lease-lock. It extends the common lock server (lib/guarded-resource/lock-server.ts) by two
 * things: clients can wait in line for a lock, and each grant has a fencing token, which is the lock's last
 * token plus one.
 *
 * The first client in line gets the lock as soon as it is released or its lease ends. The line is in memory
 * only. In a restart the waiting clients lose their connections, and ask again.
 */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeStatus, type RequestHandler } from '../../harness/node/program.ts';
import { acquireRequest, LockServer, type AcquireRequest } from '../lib/guarded-resource/lock-server.ts';
import { numberOf } from '../lib/requests.ts';
import { assertSynced } from '../lib/storage/durable-state.ts';

interface Waiter {
  readonly request: AcquireRequest;
  /** Start and end of the wait, on the monotonic clock. */
  readonly since: number;
  readonly until: number;
  settle(grant: Grant | undefined): void;
}

/** The answer to an acquire: the token, and how long the request waited in line. */
type Grant = { readonly token: number; readonly waitedMs: number };

export class LeaseLockServer extends LockServer {
  readonly #lines = new Map<string, Waiter[]>();
  /** The locks that have a timer for the end of their lease, and when it is due. */
  readonly #watched = new Map<string, number>();

  /** Faults that aim at leaders hit this node, because it alone grants locks. */
  override status(): NodeStatus {
    return { ...super.status(), role: 'primary' };
  }

  protected override handlers(): Readonly<Record<string, RequestHandler>> {
    return { acquire: (body) => this.#acquire(body), ...super.handlers() };
  }

  /**
   * Grants the lock within `waitMs`, or refuses. The client uses `waitedMs` to compute the earliest start of
   * its lease.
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
    this.#serve(key);
  }

  /** Resolves when the lock is granted. Rejects with a refusal when the wait is over. */
  #wait(request: AcquireRequest, waitMs: number): Promise<Grant> {
    const since = this.context.clock.monotonic();
    return new Promise((resolve, reject) => {
      const settle: Waiter['settle'] = (grant) => {
        if (grant === undefined) reject(new Refusal('held'));
        else resolve(grant);
      };
      const waiter = { request, since, until: since + waitMs, settle };
      this.#lines.set(request.key, [...(this.#lines.get(request.key) ?? []), waiter]);
      // A real clock moves between two readings, which would be too late for a client that does not wait.
      this.#serve(request.key, since);
      this.context.timers.after(waitMs, () => this.#giveUp(waiter));
    });
  }

  #giveUp(waiter: Waiter): void {
    const { key } = waiter.request;
    const line = this.#lines.get(key) ?? [];
    if (!line.includes(waiter)) return;
    const freeAt = this.holder(key)?.expires ?? this.now();
    always((this.#watched.get(key) ?? Infinity) <= freeAt, 'a client waits only until the lock is free', {
      key,
    });
    sometimes(line.length > 1, 'a client gives up while others wait');
    this.#setLine(
      key,
      line.filter((other) => other !== waiter),
    );
    waiter.settle(undefined);
  }

  /** Grants the lock to the first in line if it is free. Otherwise tries again when its lease ends. */
  #serve(key: string, now = this.context.clock.monotonic()): void {
    const line = this.#lines.get(key);
    if (line === undefined) return;
    const lease = this.holder(key);
    if (lease !== undefined) {
      this.#watch(key, lease.expires);
      return;
    }
    const [first, ...rest] = line;
    this.#setLine(key, rest);
    always(
      rest.every(({ since }) => since >= first.since),
      'clients get a lock in the order in which they asked',
    );
    first.settle(this.#grantTo(first, now));
    this.#serve(key, now);
  }

  /** Grants the lock, unless this node was paused for so long that the client has given up. */
  #grantTo({ request, since, until }: Waiter, now: number): Grant | undefined {
    if (now > until) return undefined;
    const last = this.fence(request.key);
    this.grant(request);
    const grant = { token: this.fence(request.key), waitedMs: now - since };
    always(grant.token > last, 'each grant has a greater token');
    always(
      since + grant.waitedMs <= this.context.clock.monotonic() + 1,
      'a client is not told of a longer wait than it had',
    );
    sometimes(grant.waitedMs > 0, 'a client gets the lock after waiting in line');
    return grant;
  }

  /** The timer of an earlier lease will do, unless that lease was longer and was released. */
  #watch(key: string, expires: number): void {
    if ((this.#watched.get(key) ?? Infinity) <= expires) return;
    this.#watched.set(key, expires);
    this.context.timers.after(Math.max(expires - this.now(), 0), () => {
      if (this.#watched.get(key) === expires) this.#watched.delete(key);
      this.#serve(key);
    });
  }

  #setLine(key: string, line: readonly Waiter[]): void {
    if (line.length === 0) this.#lines.delete(key);
    else this.#lines.set(key, [...line]);
  }
}
