/**
 * The workload `leases`, for an external system. Any client renews and inspects any lease, as a driver with several
 * endpoints does, so leases stay alive while one node is stuck. Some are kept for the whole run, to meet every fault.
 * The others are abandoned after a while.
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

/** For how long each of the leases that exist at one time is renewed, in times to live. */
const KEPT_FOR = [Infinity, Infinity, Infinity, Infinity, 8, 4, 2, 0];
/** Operations on each lease within one time to live. */
const OPERATIONS_PER_TTL = 30;
const PATIENCE_MS_MIN = 1000;
const MS_MAX = 600_000;

/** A lease has no `grantedNs` while its grant is under way. */
type Held = { readonly key: number; readonly grantedNs?: number } | undefined;

/** Replaces each lease that was seen to end, or whose grant did not succeed. */
class Holders implements Generator {
  readonly #ttlNs: number;
  readonly #held: readonly Held[];
  readonly #nextKey: number;

  constructor(ttlNs: number, held: readonly Held[], nextKey: number) {
    this.#ttlNs = ttlNs;
    this.#held = held;
    this.#nextKey = nextKey;
  }

  next({ time, free, random }: GeneratorContext): Step {
    const ready = [...this.#held.entries()].filter(([, held]) => held === undefined || 'grantedNs' in held);
    if (free.length === 0 || ready.length === 0) return 'pending';
    const [place, held] = random.pick(ready);
    const operation = { key: held?.key ?? this.#nextKey, value: null, time, thread: random.pick(free) };
    if (held?.grantedNs === undefined) {
      const next = new Holders(
        this.#ttlNs,
        this.#held.with(place, { key: operation.key }),
        this.#nextKey + 1,
      );
      return { operation: { ...operation, f: 'grant' }, next };
    }
    const isKept = time < held.grantedNs + KEPT_FOR[place] * this.#ttlNs;
    return { operation: { ...operation, f: isKept && random.chance(0.5) ? 'renew' : 'inspect' }, next: this };
  }

  update(_: GeneratorContext, { type, f, key, value, time }: Operation): Generator {
    const place = this.#held.findIndex((held) => held !== undefined && held.key === key);
    if (place < 0 || type === 'invoke' || (f !== 'grant' && value !== false)) return this;
    const held = f === 'grant' && type === 'ok' ? { key: key as number, grantedNs: time } : undefined;
    return new Holders(this.#ttlNs, this.#held.with(place, held), this.#nextKey);
  }
}

/** Inspects one lease until it is gone. */
function awaitEnd(dueNs: number): Generator {
  const generator: Generator = {
    next({ time, free }) {
      if (dueNs === Infinity) return undefined;
      if (free.length === 0) return 'pending';
      return {
        operation: { f: 'inspect', value: FINAL, time: Math.max(time, dueNs), thread: free[0] },
        next: generator,
      };
    },
    update: (_, { value, time }) => awaitEnd(value === false ? Infinity : time + RETRY_MS * NANOS_PER_MS),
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
    const patienceMs = call.value === FINAL ? call.timeoutMs : Math.max(PATIENCE_MS_MIN, protocol.ttlMs / 2);
    const response = protocol[name](call, granted.get(call.key) as Lease);
    const late = Promise.withResolvers<never>();
    const stopTimer = startTimer(patienceMs, () =>
      late.reject(new Error(`no answer within ${patienceMs} ms`)),
    );
    const result: unknown = await Promise.race([response, late.promise]).finally(stopTimer);
    if (typeof result === 'boolean') return result;
    throw new TypeError(`the lease's ${name}() must return a boolean, got ${typeof result}`);
  };
  return {
    async grant(call) {
      const lease = await protocol.grant(call);
      runs.set(call.run, (runs.get(call.run) ?? new Map<string, Lease>()).set(call.key, lease));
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
  const holders = new Holders(
    ttlMs * NANOS_PER_MS,
    KEPT_FOR.map(() => undefined),
    0,
  );
  const workload = defineWorkload({
    name: 'leases',
    summary: 'grant, renew and abandon leases; a renewed lease must last, and an abandoned one must end',
    operations: OPERATIONS,
    generator: () => delay(ttlMs / OPERATIONS_PER_TTL / KEPT_FOR.length, holders),
    progressGenerator: () => retried(fromFunction((index) => ({ f: 'grant', key: -1 - index, value: null }))),
    finalGenerator: ({ keys }) => concurrentKeys(1, keys, () => awaitEnd(0)),
    finalLimitMs: 2 * (ttlMs + graceMs + PATIENCE_MS_MIN),
    checkers: [keptLeases({ ttlMs, graceMs })],
  });
  return { workload, client: createClient(protocol) };
}
