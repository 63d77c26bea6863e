/**
 * Client operations for testing the lock of an external system, and the resource that the lock guards. Such a system
 * has no node for the resource, so the harness keeps one in memory for each run. Faults cannot reach it there, and the
 * outcome of every update is known. So the resource stores only a version and the greatest token. resource.ts explains
 * the rule for tokens.
 */
import { Refusal } from '../../../harness/node/program.ts';
import type { Json } from '../../../harness/base/json.ts';
import type { Call, Perform } from '../../../harness/external/clients/client.ts';
import { leaseEnd } from './lock-service.ts';

/** How a client acquires and releases the lock `call.key`. Errors are handled as in any other operation. */
export interface LockProtocol<Grant, Connection = unknown> {
  /** The minimum duration of a lease in milliseconds, measured from the call of `acquire`. About 1,000 works best. */
  readonly leaseMs: number;
  /** Acquires the lock, and returns whatever `release` needs. If the lock is taken, wait or throw a `Refusal`. */
  acquire(this: void, call: Call<unknown, Connection>): Promise<Grant>;
  /** Releases the lock. `grant` is the value that `acquire` returned. */
  release(this: void, call: Call<unknown, Connection>, grant: Grant): unknown;
  /** Returns the fencing token, if the lock has one: a number that increases with each new holder. */
  token?(this: void, grant: Grant): number;
}

/** The client functions `acquire`, `update` and `release` of the workload that `outsideLock` creates. */
export type Holders<Connection, Code = Perform<Json, Connection, string>> = Readonly<
  Record<'acquire' | 'update' | 'release', Code> & Partial<Record<string, Code>>
>;

interface GuardedState<Grant> {
  /** By the holder's session. */
  readonly grants: Map<string, Grant>;
  version: number;
  greatestToken: number;
}

/** The operations `acquire`, `update` and `release`. Updates carry a fencing token only if `isFenced` is true. */
export function holdersOf<Grant, Connection>(
  protocol: LockProtocol<Grant, Connection>,
  isFenced: boolean,
): Holders<Connection> {
  // Each run has its own locks, because a new cluster restarts its tokens.
  const locksByRun = new WeakMap<object, Map<string, GuardedState<Grant>>>();
  const guardedOf = ({ run, key }: Call): GuardedState<Grant> =>
    locksByRun
      .getOrInsertComputed(run, () => new Map())
      .getOrInsertComputed(key, () => ({ grants: new Map(), version: 0, greatestToken: -Infinity }));
  const grantOf = (call: Call): Grant => {
    const { grants } = guardedOf(call);
    if (!grants.has(call.session)) throw new Refusal('not-held');
    return grants.get(call.session) as Grant;
  };
  return {
    async acquire(call) {
      const grant = await protocol.acquire(call);
      const token = protocol.token?.(grant);
      if (protocol.token !== undefined && !Number.isFinite(token))
        throw new TypeError(`the lock's token() must return a number, got ${typeof token} ${token}`);
      guardedOf(call).grants.set(call.session, grant);
      return { token, untilMs: leaseEnd(0, protocol.leaseMs) };
    },
    async update(call: Call<{ think: number }, Connection>) {
      const guarded = guardedOf(call);
      const grant = grantOf(call);
      const token = (isFenced ? protocol.token?.(grant) : null) ?? null;
      acceptToken(guarded, token);
      const base = guarded.version;
      await call.sleep(Math.min(call.value.think * protocol.leaseMs, call.timeoutMs));
      acceptToken(guarded, token);
      const version = ++guarded.version;
      return { id: `u${version}`, token, base, version };
    },
    async release(call: Call<{ dies: boolean }, Connection>) {
      const grant = grantOf(call);
      guardedOf(call).grants.delete(call.session);
      // After an unknown outcome, the harness ends the process and its connections.
      if (call.value.dies) throw new Error('the holder dies on purpose');
      await protocol.release(call, grant);
    },
  };
}

function acceptToken(guarded: GuardedState<unknown>, token: number | null): void {
  if (token === null) return;
  if (token < guarded.greatestToken) throw new Refusal('stale-token');
  guarded.greatestToken = token;
}
