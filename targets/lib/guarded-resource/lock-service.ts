/** The contract between the client that all locks share (lock-client.ts) and the protocol of each lock. */
import type { Json } from '../../../harness/base/json.ts';

/** Requested length of leases, in milliseconds. */
export const TTL_MS = 1000;

/** How much faster one clock may run than another (redlock-rb's CLOCK_DRIFT_FACTOR). */
export const DRIFT = 0.01;
const CLOCK_RESOLUTION_MS = 2;

/** A granted lock. Times are on the client's clock. */
export interface Grant {
  readonly owner: string;
  readonly token: number;
  /** The earliest time at which the lease can end. The holder can rely on it until then. */
  readonly validUntil: number;
  readonly mode?: 'read' | 'write';
}

/** A request that did not succeed. A `refused` one has no effect, now or later. An `unknown` one may have one. */
export type NotDone = { readonly kind: 'refused' | 'unknown'; readonly error: string };

export type Asked<T> = { readonly kind: 'done'; readonly value: T } | NotDone;

export interface LockService {
  /** Waits for the lock until `deadline` at most. `options` selects the mode, for locks that have several. */
  acquire(lock: Json, owner: string, deadline: number, options: Json): Promise<Asked<Grant>>;
  renew(lock: Json, grant: Grant, deadline: number): Promise<Asked<Grant>>;
  release(lock: Json, grant: Grant, deadline: number): Promise<Asked<null>>;
}

/** The earliest possible end of a lease that was granted at `since` or later, allowing for drift between two clocks. */
export function leaseEnd(since: number, ttlMs = TTL_MS): number {
  return since + ttlMs - (ttlMs * DRIFT + CLOCK_RESOLUTION_MS);
}
