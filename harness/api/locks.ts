/**
 * Locks for programs outside a test. The protocols are the clients that the targets' workloads use. This file adds what
 * a program needs around them: it waits for a lock, renews the lease, and says when the lock cannot be trusted.
 */
import { directoryOf, Line } from '../../targets/coordination/line.ts';
import { Session } from '../../targets/coordination/session.ts';
import { LeaseLockService } from '../../targets/lease-lock/service.ts';
import { connect, type Addresses } from '../client/connection.ts';
import type { Grant, LockService } from '../../targets/lib/guarded-resource/lock-service.ts';
import { fits, KEY_BYTES_MAX } from '../../targets/lib/sizes.ts';
import { Redlock } from '../../targets/redlock/service.ts';
import { UsageError } from '../base/errors.ts';
import { sleep, startTimer } from '../base/time.ts';
import type { ClientContext } from '../client/client.ts';
import { Refusal } from '../node/program.ts';

const SERVICES = {
  'lease-lock': (context, ttlMs) => new LeaseLockService(context, ttlMs),
  redlock: (context, ttlMs) => new Redlock(context, ttlMs),
  coordination: (context, ttlMs) => new Line(context, new Session(context, ttlMs)),
} satisfies Record<string, (context: ClientContext, ttlMs: number) => LockService>;

/** The time for one attempt of a protocol to acquire or release a lock. */
const ATTEMPT_MS = 3000;
const RETRY_MS = 50;
/** Shorter leases leave no time to renew them, and `coordination` grants no longer ones. */
const TTL_MS = { min: 500, default: 10_000, max: 60_000 };
/** `coordination` makes a path of the name, and needs the rest of that path for the owner and its place in line. */
const DIRECTORY_BYTES_MAX = KEY_BYTES_MAX - 100;

/** The settings of `acquireLock`. */
export interface LockSettings {
  /** The name of the built-in lock target that runs at `addresses`. */
  readonly service: keyof typeof SERVICES;
  /** The addresses of all nodes of the lock target, including the node with the resource that the lock protects. */
  readonly addresses: Addresses;
  /** How long the lock stays taken after its holder has died, from 500 to 60,000. Default: 10,000. */
  readonly ttlMs?: number;
  /** How long to keep trying for the lock. The last attempt can take 3 s longer. Default: 30,000. */
  readonly waitMs?: number;
}

/** A lock that this program holds. Its lease is renewed until it is released. */
export interface Lock {
  /** The fencing token, which is greater for each later holder. Send it with each change that the lock guards. */
  readonly token: number;
  /** Aborts when the lock is released, or when its lease may have ended. */
  readonly signal: AbortSignal;
  /** Releases the lock, and never throws. If the service does not respond, the lock ends with its lease. */
  release(): Promise<void>;
}

/** Waits for the lock with this name. Rejects with a `Refusal` if it is not granted in time. */
export async function acquireLock(name: string, settings: LockSettings): Promise<Lock> {
  const { service: kind, addresses, ttlMs = TTL_MS.default, waitMs = 30_000 } = settings;
  if (!Object.hasOwn(SERVICES, kind))
    throw new UsageError(`service: expected one of ${Object.keys(SERVICES).join(', ')}, got "${kind}"`);
  if (!(Number.isFinite(ttlMs) && ttlMs >= TTL_MS.min && ttlMs <= TTL_MS.max))
    throw new UsageError(`ttlMs: expected ${TTL_MS.min} to ${TTL_MS.max}, got ${ttlMs}`);
  if (!(waitMs >= 0)) throw new UsageError(`waitMs: expected a number of at least 0, got ${waitMs}`);
  assertValidName(name, kind);
  const context = connect(addresses);
  if (context.nodes.length < 2)
    throw new UsageError(
      'addresses: expected the addresses of all nodes, including the resource node that the lock protects',
    );
  const service = SERVICES[kind](context, ttlMs);
  const deadline = context.now() + waitMs;
  for (let attempt = 1; ; attempt++) {
    const reply = await service.acquire(
      name,
      `${context.session}.${attempt}`,
      context.now() + ATTEMPT_MS,
      null,
    );
    if (reply.kind === 'done' && context.now() < reply.value.validUntil)
      return holdLock({ name, service, context }, reply.value);
    const error =
      reply.kind === 'done' ? 'the lease had already expired when the response arrived' : reply.error;
    if (context.now() >= deadline) throw new Refusal(`the lock "${name}" was not granted: ${error}`);
    await context.sleep(RETRY_MS);
  }
}

/** The protocols cannot tell a rejected name from a lock that is held, and would retry until the wait is over. */
function assertValidName(name: unknown, kind: LockSettings['service']): void {
  if (typeof name !== 'string') throw new UsageError(`name: expected a string, got ${typeof name}`);
  if (kind === 'coordination' && directoryOf(name).length > DIRECTORY_BYTES_MAX)
    throw new UsageError(
      `name: expected at most ${DIRECTORY_BYTES_MAX} bytes as a URL-encoded path; shorten it`,
    );
  if (!fits(name, KEY_BYTES_MAX))
    throw new UsageError(`name: expected at most ${KEY_BYTES_MAX} bytes as JSON; shorten it`);
}

interface Holder {
  readonly name: string;
  readonly service: LockService;
  readonly context: ClientContext;
}

function holdLock({ name, service, context }: Holder, firstGrant: Grant): Lock {
  const ended = new AbortController();
  const { signal } = ended;
  let grant = firstGrant;
  const leftMs = (): number => grant.validUntil - context.now();
  const startExpiryTimer = (): (() => void) =>
    startTimer(leftMs(), () =>
      ended.abort(
        new Error(`the lease of the lock "${name}" may have expired, so another client may hold the lock`),
      ),
    );
  const renew = async (): Promise<void> => {
    let cancelExpiryTimer = startExpiryTimer();
    for (;;) {
      // Renewing after a third of the remaining time, for at most half of the rest, leaves room for retries.
      await sleep(Math.max(RETRY_MS, leftMs() / 3), signal);
      if (signal.aborted) break;
      const reply = await service.renew(name, grant, context.now() + leftMs() / 2);
      if (reply.kind !== 'done') continue;
      cancelExpiryTimer();
      grant = reply.value;
      cancelExpiryTimer = startExpiryTimer();
    }
    cancelExpiryTimer();
  };
  const renewing = renew();
  return {
    token: firstGrant.token,
    signal,
    async release() {
      ended.abort(new Error(`the lock "${name}" was released`));
      await renewing;
      await service.release(name, grant, context.now() + ATTEMPT_MS);
    },
  };
}
