/**
 * Decides linearizability of mutexes and semaphores in O(n log n), by earliest deadlines (schedule.ts). It needs no
 * unique values. Any process may release a permit, whichever process acquired it, as in the models.
 */
import { isJsonObject } from '../../../../harness/base/json.ts';
import type { Calls } from '../../calls.ts';
import { explainStuck, type LockOperations, type Permits, scheduleLock } from './schedule.ts';
import { inapplicable, type Monitor, type MonitorVerdict } from '../monitor.ts';

const IS_ACQUIRE = new Map([
  ['acquire', 1],
  ['release', 0],
]);

/** 1 for each acquire and 0 for each release; or the name of a function that is neither. */
export function acquiresOf(calls: Calls): Uint8Array | string {
  const acquires = new Uint8Array(calls.length);
  const kinds = calls.functions.map((name) => IS_ACQUIRE.get(name));
  for (let call = 0; call < calls.length; call++) {
    const f = calls.columns.f[call];
    const kind = kinds[f];
    if (kind === undefined) return calls.functions[f];
    acquires[call] = kind;
  }
  return acquires;
}

/** Reads the states of the models `mutex` and `semaphore`. */
function permitsOf(state: unknown): Permits | undefined {
  if (state === 'unlocked') return { held: 0, total: 1 };
  if (state === 'locked') return { held: 1, total: 1 };
  if (!isJsonObject(state)) return undefined;
  const { held, total } = state;
  if (typeof held !== 'number' || typeof total !== 'number') return undefined;
  return 0 <= held && held <= total && total >= 1 ? { held, total } : undefined;
}

function check(calls: Calls, initial: unknown): MonitorVerdict {
  const permits = permitsOf(initial);
  if (permits === undefined) return inapplicable('the initial state is not that of a lock');
  const acquires = acquiresOf(calls);
  if (typeof acquires === 'string') return inapplicable(`${acquires} is not a lock operation`);
  const { invoked, returned } = calls.columns;
  const operations: LockOperations = { acquires, earliest: invoked, latest: returned };
  const { done, stuck } = scheduleLock(operations, permits);
  if (stuck === undefined) return { valid: true, order: () => done };
  return explainStuck(calls, acquires, permits, done, stuck);
}

/**
 * A monitor for locks with one or more permits. The model's state is `unlocked`, `locked`, or an object with the
 * numbers of permits `held` and in `total`. It always applies.
 */
export const lockMonitor: Monitor = { name: 'lock-deadlines', check };
