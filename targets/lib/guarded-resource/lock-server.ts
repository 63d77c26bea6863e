/**
 * A lock server. For each lock it stores the holder, the end of the lease, and the last fencing token. It
 * works like Redis's `SET key owner NX PX ttl`, together with the script that deletes a key only if it still
 * holds the owner's name.
 *
 * - Only the owner of a lock can release it. The owner's name is different for each acquire. Without the
 *   comparison, a late holder would release the lock of its successor.
 * - Leases end by the monotonic clock, because the wall clock can jump.
 * - A grant is durable before the client learns of it. No monotonic clock survives a restart, so a restarted
 *   server does not know how much of a lease has passed. It gives each stored lease its full length again: a
 *   lock may be held for longer than requested, but never for less. So a renewal need not be durable,
 *   but its grant must be.
 * - The server remembers the last token of the `maxFences` locks that were granted most recently. For all others it
 *   keeps one number, the greatest of their tokens. So a lock's tokens can jump, but never begin again.
 */
import { equal, isJsonObject, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { always, sometimes } from '../../../harness/node/assertions.ts';
import {
  Refusal,
  type NodeContext,
  type NodeStatus,
  type RequestHandler,
  type RunningNode,
} from '../../../harness/node/program.ts';
import { assertSynced, assertDurable, DurableState } from '../storage/durable-state.ts';
import { unknownRecord } from '../storage/record.ts';
import { keyOf, numberOf, textOf } from '../requests.ts';
import { withinLimits } from '../sizes.ts';
import { lockOptions } from './options.ts';

const FILE = 'locks.journal';
/** Stands for all locks whose own last token is forgotten. No real key is empty, because keys are JSON. */
const FORGOTTEN = '';

export interface Lease {
  readonly owner: string;
  readonly ttlMs: number;
  /** When the lease ends, on the clock that the server's `now()` reads. */
  readonly expires: number;
  /** The number of the record that granted it; 0 if that was before the restart. */
  readonly record: number;
}

export interface AcquireRequest {
  readonly key: string;
  readonly owner: string;
  readonly ttlMs: number;
}

export type LockChange =
  | { readonly type: 'grant'; readonly key: string; readonly owner: string; readonly ttlMs: number }
  | { readonly type: 'release'; readonly key: string }
  | { readonly type: 'fence'; readonly key: string; readonly fence: number };

export class LockServer implements RunningNode {
  protected readonly context: NodeContext;
  protected readonly state: DurableState;
  readonly #leases = new Map<string, Lease>();
  /** The greatest fencing token of each lock, the least recently raised first. `#forgotten` covers all other locks. */
  readonly #fences = new Map<string, number>();
  readonly #maxFences: number;
  #forgotten = 0;

  constructor(context: NodeContext) {
    this.context = context;
    const { maxFences, journalBytes } = lockOptions(context.options);
    this.#maxFences = maxFences;
    this.state = new DurableState(context.disk, FILE, () => this.#checkedImage(), journalBytes);
  }

  async start(): Promise<void> {
    await this.state.recover((record) => this.recovered(parseChange(record)));
    sometimes(this.#leases.size > 0, 'a lease survives a restart');
    this.context.clients.serve(withinLimits(this.handlers()));
  }

  status(): NodeStatus {
    const held = [...this.#leases.keys()].filter((key) => this.holder(key) !== undefined);
    return { role: 'lock-server', held: held.length };
  }

  /** Each kind of server adds its own `acquire`. */
  protected handlers(): Readonly<Record<string, RequestHandler>> {
    return {
      renew: (body) => this.#renew(body),
      release: (body) => assertDurable(this.state, this.#release(body)),
    };
  }

  protected now(): number {
    return this.context.clock.monotonic();
  }

  protected holder(key: string): Lease | undefined {
    const lease = this.#leases.get(key);
    return lease !== undefined && lease.expires > this.now() ? lease : undefined;
  }

  protected grant({ key, owner, ttlMs }: AcquireRequest): void {
    const before = this.#leases.get(key);
    const now = this.now();
    always(before === undefined || before.expires <= now, 'a lock is granted only when it is free', { key });
    sometimes(before !== undefined, 'a lock is granted after a lease has run out');
    this.#record({ type: 'grant', key, owner, ttlMs });
    this.#assertLease(key, owner, now + ttlMs);
    this.context.failPoint('lock-granted');
  }

  protected mayRelease(owner: string, lease: Lease): boolean {
    return lease.owner === owner;
  }

  protected fence(key: string): number {
    return this.#fences.get(key) ?? this.#forgotten;
  }

  /** From now on, every new token of this lock is greater than `fence`. */
  protected raiseFence(key: string, fence: number): void {
    const oldest = this.#fences.entries().next().value;
    const before = this.fence(key);
    sometimes(!this.#fences.has(key) && before > 0, 'a lock goes on from a forgotten token');
    if (fence > before) this.#record({ type: 'fence', key, fence });
    always(this.fence(key) >= Math.max(before, fence), 'the token of a lock never falls', { key });
    always(oldest === undefined || this.fence(oldest[0]) >= oldest[1], 'a forgotten token never falls');
    always(this.#fences.size <= this.#maxFences, 'a server remembers at most maxFences tokens');
  }

  protected durable(): Promise<void> {
    return this.state.durable();
  }

  protected freed(_key: string): void {
    // No client waits in line at this server.
  }

  protected recovered(change: LockChange): void {
    this.#apply(change);
  }

  async #renew(body: JsonObject): Promise<Json> {
    const key = keyOf(body);
    const lease = this.holder(key);
    if (lease?.owner !== textOf(body, 'owner')) throw new Refusal('not-held');
    const now = this.now();
    this.#leases.set(key, { ...lease, expires: this.now() + lease.ttlMs });
    this.#assertLease(key, textOf(body, 'owner'), now + lease.ttlMs);
    // A client of several servers can renew at one whose grant it has not waited for.
    if (!this.state.hasSynced(lease.record)) await this.durable();
    assertSynced(this.state, lease.record);
    return { ttlMs: lease.ttlMs };
  }

  #assertLease(key: string, owner: string, earliestEnd: number): void {
    const lease = this.#leases.get(key);
    const lastsLongEnough = lease?.owner === owner && lease.expires >= earliestEnd;
    always(lastsLongEnough, 'a lease lasts as long as its owner is told', { key });
  }

  async #release(body: JsonObject): Promise<Json> {
    const key = keyOf(body);
    const lease = this.holder(key);
    if (lease === undefined || !this.mayRelease(textOf(body, 'owner'), lease)) throw new Refusal('not-held');
    always(lease.owner === body['owner'], 'only its owner releases a lock', { key });
    this.#record({ type: 'release', key });
    always(this.holder(key) === undefined, 'a released lock is free', { key });
    this.context.failPoint('lock-released');
    this.freed(key);
    await this.durable();
    return {};
  }

  #record(change: LockChange): void {
    this.state.record(change);
    this.#apply(change);
  }

  #apply(change: LockChange): void {
    const { type, key } = change;
    if (type === 'release') this.#leases.delete(key);
    else if (type === 'fence') this.#keepFence(key, change.fence);
    else {
      const { owner, ttlMs } = change;
      this.#leases.set(key, { owner, ttlMs, expires: this.now() + ttlMs, record: this.state.recorded });
    }
  }

  #keepFence(key: string, fence: number): void {
    this.#fences.delete(key);
    if (key === FORGOTTEN) this.#forgotten = Math.max(this.#forgotten, fence);
    else this.#fences.set(key, fence);
    if (this.#fences.size <= this.#maxFences) return;
    const [[oldestKey, oldestFence]] = this.#fences;
    this.#fences.delete(oldestKey);
    this.#keepFence(FORGOTTEN, oldestFence);
  }

  /** The records of a rewritten journal, after asserting that they restore the current state. */
  #checkedImage(): LockChange[] {
    const records = [...this.#image()];
    const restored = new LockServer(this.context);
    for (const record of records) restored.#apply(parseChange(record));
    const stateOf = (server: LockServer): Json => {
      const leases = [...server.#leases].map(([key, { owner, ttlMs }]) => [key, owner, ttlMs]);
      return [server.#forgotten, [...server.#fences], leases];
    };
    always(equal(stateOf(restored), stateOf(this)), 'a new journal restores every lease and token');
    sometimes(this.state.recorded > 0, 'a running server shortens its journal');
    return records;
  }

  /** Also drops the leases that have ended without a release. */
  *#image(): Iterable<LockChange> {
    for (const key of this.#leases.keys()) if (this.holder(key) === undefined) this.#leases.delete(key);
    if (this.#forgotten > 0) yield { type: 'fence', key: FORGOTTEN, fence: this.#forgotten };
    for (const [key, fence] of this.#fences) yield { type: 'fence', key, fence };
    for (const [key, { owner, ttlMs }] of this.#leases) yield { type: 'grant', key, owner, ttlMs };
  }
}

export function acquireRequest(body: JsonObject): AcquireRequest {
  return { key: keyOf(body), owner: textOf(body, 'owner'), ttlMs: numberOf(body, 'ttlMs') };
}

function parseChange(record: Json): LockChange {
  if (isJsonObject(record) && typeof record['key'] === 'string') {
    const { type, owner, ttlMs, fence } = record;
    if (type === 'grant' && typeof owner === 'string' && typeof ttlMs === 'number')
      return record as LockChange;
    if (type === 'release' || (type === 'fence' && typeof fence === 'number')) return record as LockChange;
  }
  throw unknownRecord(FILE, record);
}
