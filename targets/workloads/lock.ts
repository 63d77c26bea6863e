/**
 * Locks, and the resource that each lock guards. Clients acquire a lock, read the resource, think, write the value with
 * an addition, and release the lock. Some think for longer than their lease lasts, like a process that was paused. Some
 * never release the lock, like a process that died. So leases end while their holders still work, and the resource must
 * reject those holders. `optimistic` does the same with a version check in place of a lock.
 */
import { eventualRelease } from '../../checkers/locks/eventual-release.ts';
import { fencing } from '../../checkers/locks/fencing.ts';
import { lostUpdate } from '../../checkers/locks/lost-update.ts';
import { mutualExclusion } from '../../checkers/locks/mutual-exclusion.ts';
import {
  type Generator,
  concurrentKeys,
  cycle,
  eachThread,
  onKey,
  op,
  repeat,
  sequence,
  stagger,
} from '../../harness/generator/index.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import {
  attempts,
  byContenders,
  RELEASED_WITHIN_MS,
  pickThinkTime,
  holdLock,
  withLockSteps,
} from './contention.ts';

/** Mean time between optimistic updates. It keeps a resource that is down from filling the history with failures. */
const GAP_MS = 10;
/** An attempt to prove progress lasts up to three seconds, so this gap allows no more contenders than the workload. */
const PROGRESS_GAP_MS = 1000;

export const READ_RESOURCE = '{ key } returns the resource: { value, version, effects }';
export const UPDATE_RESOURCE =
  '{ key, value: { think } } reads the resource, waits `think` times the lease time, and ' +
  'writes; returns { id, token, base, version }';

const holding = cycle(holdLock(op('acquire'), op('update', pickThinkTime)));

/** After the faults, one client performs every operation under each lock, in case the faults left no time for that. */
const finalOperations: Generator = sequence(
  attempts(op('acquire')),
  op('update', { think: 0 }),
  op('renew'),
  attempts(op('read')),
  op('release'),
);

export const lock: Workload = {
  name: 'lock',
  summary:
    'acquire a lock, update the resource that it guards, and release the lock; ' +
    'some clients keep working after their lease expires',
  operations: {
    acquire:
      '{ key } acquires the lock; returns { token, untilMs }; `token` is the fencing token; the ' +
      'client holds the lock for `untilMs` ms after its request',
    renew: '{ key } extends the lease of the lock; returns { token, untilMs }',
    release: '{ key } releases the lock',
    update: UPDATE_RESOURCE,
    read: READ_RESOURCE,
  },
  generator: (options) =>
    withLockSteps(
      byContenders(options, eachThread(holding)),
      sequence(op('update', pickThinkTime), op('renew'), op('release')),
    ),
  progressGenerator: () => onKey('progress', attempts(op('acquire'), PROGRESS_GAP_MS)),
  finalGenerator: ({ keys }) => concurrentKeys(1, keys, () => finalOperations),
  checkers: [mutualExclusion, fencing, lostUpdate, eventualRelease(RELEASED_WITHIN_MS)],
};

export const optimistic: Workload = {
  name: 'optimistic',
  summary:
    'update a resource with a version check instead of a lock (optimistic concurrency); no update may be lost',
  operations: {
    'cas-update':
      '{ key, value: { think } } reads the resource, waits, and writes; fails if the version has ' +
      'changed meanwhile; returns { id, token: null, base, version }',
    read: READ_RESOURCE,
  },
  generator: (options) => byContenders(options, stagger(GAP_MS, repeat(op('cas-update', pickThinkTime)))),
  finalGenerator: ({ keys }) =>
    concurrentKeys(1, keys, () => sequence(attempts(op('cas-update', { think: 0 })), attempts(op('read')))),
  checkers: [lostUpdate],
};
