/**
 * Locks and elections that renew themselves. Each instance competes for a few locks all the time, and holds one for a
 * while when it gets it. Unlike in `outsideLock`, a holder never pretends to die, because its library would go on
 * renewing. It dies only when the nemesis kills its process.
 */
import { oneHolder as checker } from '../../../checkers/application/one-holder.ts';
import { delay, fromFunction } from '../../../harness/generator/index.ts';
import { HOLDING } from '../../../harness/history/external/background.ts';
import { type TypedWorkload, defineWorkload, is } from '../../../harness/run/target/define-workload.ts';
import { requireOptions } from '../messages/common.ts';

/** The options of `oneHolder.with()`. */
export interface OneHolderOptions {
  /** How long a holder may take to notice that it lost the lock during a pause, in milliseconds. Default: 1,000. */
  readonly noticeMs?: number;
  /**
   * Set to true if a holder that cannot reach its database gives up the lock before its lease ends. By default, the
   * checker lets that holder overlap with the next holder, as it lets a paused holder overlap.
   */
  readonly strict?: boolean;
}

/** With several locks, one fault hits an instance as the holder of some locks and as a waiter for others. */
const LOCKS = 10;
/** Short holds give many handovers. Long ones outlast a lease of a few seconds, so that the library must renew it. */
const HOLD_MS = { short: [50, 500], long: [3000, 6000] } as const;
const LONG_SHARE = 0.4;
const GAP_MS = 10;

const operations = {
  lock: {
    does:
      '{ key, work } waits for the lock or the leadership, awaits `work(signal)`, and releases the lock; ' +
      'abort the signal if the lock is lost',
    value: is.number,
  },
};

function createWorkload(
  options: OneHolderOptions,
): TypedWorkload<'one-holder', typeof operations, 'one-holder'> {
  requireOptions('one-holder', options, { noticeMs: 'ms', strict: [true, false] });
  const { noticeMs = 1000, strict = false } = options;
  const attempts = fromFunction((_index, { random }) => {
    const [least, most] = HOLD_MS[random.chance(LONG_SHARE) ? 'long' : 'short'];
    return { f: 'lock', key: `lock${random.int(LOCKS)}`, value: Math.round(random.between(least, most)) };
  });
  return defineWorkload({
    name: 'one-holder',
    summary: "compete for an application's locks or elections; only one instance at a time may hold a lock",
    operations,
    generator: () => delay(GAP_MS, attempts),
    background: { detached: ['lock'], recurring: { [HOLDING]: 'held no lock' } },
    checkers: [checker({ noticeMs, strict })],
  });
}

/**
 * A workload for an application's locks or elections that renew themselves: one instance at a time may hold each.
 * `start` must return `lock`. Give the lock a lease of 1 to 2 s, so that faults outlast it.
 * @example
 * import pg from 'pg';
 * const system = app({
 *   uses: { db: postgres() },
 *   start: ({ db }) => ({
 *     async lock({ key, work }) {
 *       const lost = new AbortController();
 *       const client = new pg.Client(db.url).on('error', () => lost.abort());
 *       await client.connect();
 *       await client.query('SELECT pg_advisory_lock(hashtext($1))', [key]);
 *       await work(lost.signal).finally(() => client.end()); // Closing the connection releases the lock.
 *     },
 *   }),
 * });
 * export default defineTarget({ name: 'locks', system, workloads: [oneHolder] });
 */
export const oneHolder = { ...createWorkload({}), with: createWorkload };
