/**
 * The workload `leases`, for an external system. Any client renews and inspects any lease, as a driver with several
 * endpoints does, so leases stay alive while one node is stuck. Some are kept for the whole run, so that every fault
 * hits them. The others are abandoned after a while.
 */
import { keptLeases } from '../../../checkers/locks/kept-leases.ts';
import { FINAL } from '../../../checkers/messages/verdict.ts';
import { UsageError } from '../../../harness/base/errors.ts';
import type { Json } from '../../../harness/base/json.ts';
import { NANOS_PER_MS, startTimer } from '../../../harness/base/time.ts';
import {
  type Generator,
  type GeneratorContext,
  type Step,
  concurrentKeys,
  delay,
  fromFunction,
  nothing,
} from '../../../harness/generator/index.ts';
import type { Operation } from '../../../harness/history/operation.ts';
import { Refusal } from '../../../harness/node/program.ts';
import type { Call, Perform } from '../../../harness/external/clients/client.ts';
import { type TypedWorkload, defineWorkload, is } from '../../../harness/run/target/define-workload.ts';
import { retried } from '../keys.ts';
import { RETRY_MS } from '../messages/common.ts';
import { requireFunctions } from './require-functions.ts';

/** Your functions that grant, renew and check a lease. Any client may get the `lease` of another client. */
export interface LeaseProtocol<Lease, Connection = unknown> {
  /** The time to live that `grant` and `renew` ask for, in milliseconds. About 2,000 works best. */
  readonly ttlMs: number;
  /** How many milliseconds an abandoned lease may outlast `ttlMs` on a healthy cluster. Default: 15,000. */
  readonly graceMs?: number;
  /** Creates the lease with the name `call.key`, and returns whatever the other functions need. */
  grant(this: void, call: Call<unknown, Connection>): Promise<Lease>;
  /** Renews the lease, and returns whether the renewal succeeded. */
  renew(this: void, call: Call<unknown, Connection>, lease: Lease): Promise<boolean>;
  /** Returns whether the lease exists. This read must not be stale. */
  isAlive(this: void, call: Call<unknown, Connection>, lease: Lease): Promise<boolean>;
}

const OPERATIONS = {
  grant: { does: '{ key } creates the lease' },
  renew: { does: '{ key } renews the lease, or fails' },
  inspect: { does: '{ key } returns whether the lease exists', value: is.json },
};

/** There is one slot for each lease that exists at one time. The slot's lease is renewed for this many TTLs. */
const KEPT_FOR_TTLS = [Infinity, Infinity, Infinity, Infinity, 8, 4, 2, 0];
const OPERATIONS_PER_TTL = 30;
const TIMEOUT_MS_MIN = 1000;
const MS_MAX = 600_000;

type Slot =
  | { readonly state: 'empty' }
  | { readonly state: 'granting'; readonly key: number }
  | { readonly state: 'granted'; readonly key: number; readonly grantedNs: number };

const EMPTY: Slot = { state: 'empty' };

/** Grants, renews and inspects leases. It replaces each lease that was seen to end, or whose grant did not succeed. */
class LeaseSlots implements Generator {
  readonly #ttlNs: number;
  readonly #slots: readonly Slot[];
  readonly #nextKey: number;

  constructor(ttlNs: number, slots = KEPT_FOR_TTLS.map((): Slot => EMPTY), nextKey = 0) {
    this.#ttlNs = ttlNs;
    this.#slots = slots;
    this.#nextKey = nextKey;
  }

  next({ time, free, random }: GeneratorContext): Step {
    const ready = [...this.#slots.entries()].filter(([, { state }]) => state !== 'granting');
    if (free.length === 0 || ready.length === 0) return 'pending';
    const [index, slot] = random.pick(ready);
    const key = slot.state === 'empty' ? this.#nextKey : slot.key;
    const operation = { key, value: null, time, thread: random.pick(free) };
    if (slot.state !== 'granted') {
      const next = new LeaseSlots(this.#ttlNs, this.#slots.with(index, { state: 'granting', key }), key + 1);
      return { operation: { ...operation, f: 'grant' }, next };
    }
    const isKept = time < slot.grantedNs + KEPT_FOR_TTLS[index] * this.#ttlNs;
    return { operation: { ...operation, f: isKept && random.chance(0.5) ? 'renew' : 'inspect' }, next: this };
  }

  update(_: GeneratorContext, { type, f, key, value, time }: Operation): Generator {
    const index = this.#slots.findIndex((slot) => slot.state !== 'empty' && slot.key === key);
    const hasEnded = value === false;
    if (index < 0 || type === 'invoke' || (f !== 'grant' && !hasEnded)) return this;
    const isGranted = f === 'grant' && type === 'ok';
    const slot: Slot = isGranted ? { state: 'granted', key: key as number, grantedNs: time } : EMPTY;
    return new LeaseSlots(this.#ttlNs, this.#slots.with(index, slot), this.#nextKey);
  }
}

function awaitEnd(dueNs: number): Generator {
  const generator: Generator = {
    next({ time, free }) {
      if (free.length === 0) return 'pending';
      return {
        operation: { f: 'inspect', value: FINAL, time: Math.max(time, dueNs), thread: free[0] },
        next: generator,
      };
    },
    update: (_, { value, time }) => (value === false ? nothing : awaitEnd(time + RETRY_MS * NANOS_PER_MS)),
  };
  return generator;
}

function createClient<Lease, Connection>(
  protocol: LeaseProtocol<Lease, Connection>,
): RenewedLeases<Connection>['client'] {
  const runs = new WeakMap<object, Map<string, Lease>>();
  const ask = async (name: 'renew' | 'isAlive', call: Call<Json, Connection>): Promise<boolean> => {
    const granted = runs.get(call.run);
    // The checker ignores a lease whose grant did not succeed.
    if (granted?.has(call.key) !== true) return false;
    // A holder that waited longer for a stuck node would lose its lease.
    const timeoutMs = call.value === FINAL ? call.timeoutMs : Math.max(TIMEOUT_MS_MIN, protocol.ttlMs / 2);
    const response = protocol[name](call, granted.get(call.key) as Lease);
    const timeout = Promise.withResolvers<never>();
    const stopTimer = startTimer(timeoutMs, () =>
      timeout.reject(new Error(`no answer within ${timeoutMs} ms`)),
    );
    const result: unknown = await Promise.race([response, timeout.promise]).finally(stopTimer);
    if (typeof result === 'boolean') return result;
    throw new TypeError(`the lease's ${name}() must return a boolean, got ${typeof result}`);
  };
  return {
    async grant(call) {
      const lease = await protocol.grant(call);
      runs.getOrInsertComputed(call.run, () => new Map()).set(call.key, lease);
    },
    async renew(call) {
      if (!(await ask('renew', call))) throw new Refusal('not renewed');
    },
    inspect: (call) => ask('isAlive', call),
  };
}

/** The workload and the client that `renewedLeases` returns. */
export interface RenewedLeases<Connection> {
  /** The workload `leases`, for the target's `workloads`. Its checker is also called `leases`. */
  readonly workload: TypedWorkload<'leases', typeof OPERATIONS, 'leases'>;
  /** The workload's operations, for the target's `client`. */
  readonly client: Readonly<Record<keyof typeof OPERATIONS, Perform<Json, Connection, string>>>;
}

/**
 * Creates the workload and the client for testing leases, sessions or expiring keys that clients keep alive.
 *
 * @example
 *   const leases = renewedLeases({ ttlMs: 2000, grant, renew, isAlive });
 *   export default defineTarget({ name, system, client: leases.client, workloads: [leases.workload] });
 */
export function renewedLeases<Lease, Connection = unknown>(
  protocol: LeaseProtocol<Lease, Connection>,
): RenewedLeases<Connection> {
  requireFunctions('renewedLeases', protocol, ['grant', 'renew', 'isAlive'], ['ttlMs', 'graceMs']);
  const { ttlMs, graceMs = 15_000 } = protocol;
  for (const [name, ms] of Object.entries({ ttlMs, graceMs }))
    if (!(Number.isFinite(ms) && ms >= 1 && ms <= MS_MAX))
      throw new UsageError(`renewedLeases: ${name}: expected a number from 1 to ${MS_MAX}, got ${ms}`);
  const slots = new LeaseSlots(ttlMs * NANOS_PER_MS);
  const workload = defineWorkload({
    name: 'leases',
    summary: 'grant, renew and abandon leases; a renewed lease must last, and an abandoned one must end',
    operations: OPERATIONS,
    generator: () => delay(ttlMs / OPERATIONS_PER_TTL / KEPT_FOR_TTLS.length, slots),
    progressGenerator: () => retried(fromFunction((index) => ({ f: 'grant', key: -1 - index, value: null }))),
    finalGenerator: ({ keys }) => concurrentKeys(1, keys, () => awaitEnd(0)),
    finalLimitMs: 2 * (ttlMs + graceMs + TIMEOUT_MS_MIN),
    checkers: [keptLeases({ ttlMs, graceMs })],
  });
  return { workload, client: createClient(protocol) };
}
