/**
 * Locks for many readers or one writer, and the resource that each lock guards. Writers work like the holders
 * of a plain lock (lock.ts). Readers read the resource, think, and read it again. If the two values differ, a
 * client wrote while a reader held the lock.
 *
 * A reader presents its token to the resource, like a writer. The resource refuses it if a *writer* with a
 * greater token was there before. From then on, the resource also refuses writers with a lower token.
 * Otherwise a writer that was paused could write between the two reads of a later reader. Readers do not
 * exclude each other.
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
import { attempts, byContenders, RELEASED_WITHIN_MS, thought, holdLock } from './contention.ts';

/** Clients that compete for a lock: two readers, a waiting writer, and one more. */
const CONTENDERS = 4;

const reading = holdLock(op('acquire', { mode: 'read' }), op('examine', thought));
const writing = holdLock(op('acquire', { mode: 'write' }), op('update', thought));

/**
 * After the faults are healed, one client completes every step in both modes, in case the faults left no time
 * for it.
 */
const lastly: Generator = sequence(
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
    read: '{ key } returns the resource: { value, version, effects }',
  },
  generator: (options) =>
    byContenders(options, eachThread(cycle(sequence(reading, reading, writing))), CONTENDERS),
  progressGenerator: () => onKey('progress', attempts(op('acquire', { mode: 'write' }))),
  finalGenerator: ({ keys }) => concurrentKeys(1, keys, () => lastly),
  checkers: [mutualExclusion, readerIsolation, fencing, lostUpdate, eventualRelease(RELEASED_WITHIN_MS)],
};
