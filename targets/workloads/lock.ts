/**
 * Locks, and the resource that each lock guards. Clients acquire a lock, read the resource, think, write the
 * value with an addition, and release the lock. Some think for longer than their lease lasts, like a process
 * that was paused. Some never release the lock, like a process that died. So leases end while their holders
 * still work, and the resource must refuse those holders.
 *
 * The second workload does the same without a lock: its writes require that the version has not changed since
 * the read.
 *
 * checkers/locks/mutual-exclusion.ts and checkers/locks/effects.ts explain how the checkers judge the history. A target
 * needs a client that implements the operations; targets/lib/guarded-resource/lock-client.ts is one for all
 * locks.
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
  thought,
  holdLock,
  withLockSteps,
} from './contention.ts';

/**
 * Mean time between two updates without a lock, in milliseconds. A resource that is down refuses at once, so without
 * this pause its refusals would use up the key's quota of operations.
 */
const GAP_MS = 10;
/**
 * Pause between two attempts to prove progress, in milliseconds. An attempt lasts two or three seconds at
 * most, so there are never more contenders than in the workload itself. Under heavy contention, a lock on several
 * servers can remain without a holder for long.
 */
const PROGRESS_GAP_MS = 1000;

const holding = cycle(holdLock(op('acquire'), op('update', thought)));

/**
 * After the faults are healed, one client completes every step under each lock, in case the faults left no
 * time for it.
 */
const lastly: Generator = sequence(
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
    update:
      '{ key, value: { think } } reads the resource, waits `think` times the lease time, and ' +
      'writes; returns { id, token, base, version }',
    read: '{ key } returns the resource: { value, version, effects }',
  },
  generator: (options) =>
    withLockSteps(
      byContenders(options, eachThread(holding)),
      sequence(op('update', thought), op('renew'), op('release')),
    ),
  progressGenerator: () => onKey('progress', attempts(op('acquire'), PROGRESS_GAP_MS)),
  finalGenerator: ({ keys }) => concurrentKeys(1, keys, () => lastly),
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
    read: '{ key } returns the resource: { value, version, effects }',
  },
  generator: (options) => byContenders(options, stagger(GAP_MS, repeat(op('cas-update', thought)))),
  finalGenerator: ({ keys }) =>
    concurrentKeys(1, keys, () => sequence(attempts(op('cas-update', { think: 0 })), attempts(op('read')))),
  checkers: [lostUpdate],
};
