/**
 * Locks for many readers or one writer, and the resource that each lock guards. Writers work like the holders
 * of a plain lock (lock.ts). Readers read the resource, think, and read it again. If the two values differ, a
 * client wrote while a reader held the lock.
 */
import { eventualRelease } from '../../checkers/locks/eventual-release.ts';
import { fencing } from '../../checkers/locks/fencing.ts';
import { lostUpdate } from '../../checkers/locks/lost-update.ts';
import { mutualExclusion } from '../../checkers/locks/mutual-exclusion.ts';
import { readerIsolation } from '../../checkers/locks/reader-isolation.ts';
import {
  type Generator,
  concurrentKeys,
  cycle,
  eachThread,
  onKey,
  op,
  sequence,
} from '../../harness/generator/index.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { attempts, byContenders, RELEASED_WITHIN_MS, pickThinkTime, holdLock } from './contention.ts';
import { READ_RESOURCE } from './lock.ts';

/** Clients that compete for a lock: two readers, a waiting writer, and one more. */
const CONTENDERS = 4;

const reading = holdLock(op('acquire', { mode: 'read' }), op('examine', pickThinkTime));
const writing = holdLock(op('acquire', { mode: 'write' }), op('update', pickThinkTime));

/** After the faults, one client performs every operation in both modes, in case the faults left no time for that. */
const finalOperations: Generator = sequence(
  attempts(op('acquire', { mode: 'read' })),
  op('examine', { think: 0 }),
  op('renew'),
  op('release'),
  attempts(op('acquire', { mode: 'write' })),
  op('update', { think: 0 }),
  attempts(op('read')),
);

export const readWriteLock: Workload = {
  name: 'read-write-lock',
  summary:
    'acquire a read or write lock, use the resource, and release the lock; ' +
    'some clients keep working after their lease expires',
  operations: {
    acquire:
      '{ key, value: { mode: "read" | "write" } } acquires the lock; returns { token, untilMs, mode }; ' +
      '`token` is the fencing token; the client holds the lock for `untilMs` ms after its request',
    renew: '{ key } extends the lease of the lock; returns the same fields as acquire',
    release: '{ key } releases the lock',
    update:
      '{ key, value: { think } } under a write lock, reads the resource, waits `think` times the lease ' +
      'time, and writes; returns { id, token, base, version }',
    examine:
      '{ key, value: { think } } under a read lock, reads the resource, waits, and reads it again; ' +
      'returns both versions, { before, after }',
    read: READ_RESOURCE,
  },
  generator: (options) =>
    byContenders(options, eachThread(cycle(sequence(reading, reading, writing))), CONTENDERS),
  progressGenerator: () => onKey('progress', attempts(op('acquire', { mode: 'write' }))),
  finalGenerator: ({ keys }) => concurrentKeys(1, keys, () => finalOperations),
  checkers: [mutualExclusion, readerIsolation, fencing, lostUpdate, eventualRelease(RELEASED_WITHIN_MS)],
};
