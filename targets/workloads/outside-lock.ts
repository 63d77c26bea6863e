/**
 * The workload `lock` for an external system, which supplies only `acquire` and `release`. It has the checkers of
 * lock.ts, but its own generator. A real lock may last as long as its holder's connection, so a holder that does not
 * release the lock must also close its connections, as a crashed process would.
 */
import { eventualRelease } from '../../checkers/locks/eventual-release.ts';
import { fencing } from '../../checkers/locks/fencing.ts';
import { lostUpdate } from '../../checkers/locks/lost-update.ts';
import { mutualExclusion } from '../../checkers/locks/mutual-exclusion.ts';
import { UsageError } from '../../harness/base/errors.ts';
import {
  concurrentKeys,
  cycle,
  eachThread,
  onKey,
  op,
  phases,
  sequence,
} from '../../harness/generator/index.ts';
import { type TypedWorkload, defineWorkload, is } from '../../harness/run/target/define-workload.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { type Holders, type LockProtocol, holdersOf } from '../lib/guarded-resource/outside-holders.ts';
import { RELEASED_WITHIN_MS, CONTENDERS, attempts, withLockSteps } from './contention.ts';
import { numberedKeys } from './keys.ts';

/** Think times. That of a paused holder is well above one lease, because real systems expire leases late. */
const THINK = { usual: 0.02, paused: 2.5 };
const PAUSED_SHARE = 0.1;
const DYING_SHARE = 0.05;
/** A dead holder's lease must end well within RELEASED_WITHIN_MS. */
const LEASE_MS_MAX = 5000;

const acquire = attempts(op('acquire'));

const work = [
  op('update', (random) => ({ think: random.chance(PAUSED_SHARE) ? THINK.paused : THINK.usual })),
  op('release', (random) => ({ dies: random.chance(DYING_SHARE) })),
];
const holding = sequence(acquire, ...work);

const operations = {
  acquire: { does: '{ key } acquires the lock; returns { token, untilMs }' },
  update: {
    does: '{ key, value: { think } } reads the resource, waits `think` times the lease time, and writes',
    value: is.object({ think: is.number }),
  },
  release: {
    does: '{ key, value: { dies } } releases the lock; if `dies` is true, simulates a client crash instead',
    value: is.object({ dies: is.boolean }),
  },
};

const generators: Omit<Workload, 'name' | 'operations' | 'checkers'> = {
  summary:
    'acquire a lock, update the resource that it guards, and release the lock; ' +
    'some lock holders pause, and some crash',
  generator: () =>
    withLockSteps(
      concurrentKeys(CONTENDERS, numberedKeys, () => eachThread(cycle(holding))),
      sequence(...work),
    ),
  // The last holders die, and each lock must become free all the same.
  finalGenerator: ({ keys }) =>
    phases(
      eachThread(sequence(...keys.map((key) => onKey(key, op('release', { dies: true }))))),
      concurrentKeys(1, keys, () =>
        sequence(acquire, op('update', { think: 0 }), op('release', { dies: false })),
      ),
    ),
};

/** The workload and the clients that `outsideLock` returns. */
export interface OutsideLock<Connection> {
  /**
   * The workload, for the target's `workloads`. It checks `mutual-exclusion` and `eventual-release`, and also
   * `fencing` and `lost-update` if the lock has fencing tokens.
   */
  readonly workload: TypedWorkload<
    'lock',
    typeof operations,
    'mutual-exclusion' | 'eventual-release' | 'fencing' | 'lost-update'
  >;
  /** The workload's operations, for the target's `client`. */
  readonly client: Holders<Connection>;
  /** A client that sends no fencing token to the guarded resource. Use it in a broken variant. */
  readonly unfencedClient: Holders<Connection>;
}

/**
 * Creates the workload and the client for testing the distributed lock of an external system.
 *
 * @example
 *   const lock = outsideLock({ leaseMs: 1000, acquire, release, token: (grant) => grant.revision });
 *   export default defineTarget({ name, system, client: lock.client, workloads: [lock.workload] });
 */
export function outsideLock<Grant, Connection = unknown>(
  protocol: LockProtocol<Grant, Connection>,
): OutsideLock<Connection> {
  const { leaseMs, token } = protocol;
  if (!(Number.isFinite(leaseMs) && leaseMs > 0 && leaseMs <= LEASE_MS_MAX))
    throw new UsageError(`outsideLock: leaseMs: expected a number from 1 to ${LEASE_MS_MAX}, got ${leaseMs}`);
  // Without tokens, no lease can keep a paused holder from overwriting an update.
  const resourceCheckers = token === undefined ? [] : [fencing, lostUpdate];
  const checkers = [mutualExclusion, ...resourceCheckers, eventualRelease(RELEASED_WITHIN_MS)];
  return {
    workload: defineWorkload({ ...generators, name: 'lock', operations, checkers }),
    client: holdersOf(protocol, true),
    unfencedClient: holdersOf(protocol, false),
  };
}
