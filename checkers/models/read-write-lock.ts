/** A lock for many readers or one writer. Like the mutex, the model does not record the holders. */
import { UsageError } from '../../harness/base/errors.ts';
import { readWriteLockMonitor, nextHolders, WRITER } from '../linearizable/monitors/lock/read-write.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel } from './model.ts';

/**
 * The model of a read-write lock. It starts `unlocked` unless `init` is `write-locked` or the number of readers
 * that hold it.
 */
export const readWriteLock = defineModel<number>({
  name: 'read-write-lock',
  summary: 'a lock for many readers or one writer',
  operations: {
    'acquire-read': 'acquires a shared read lock',
    'release-read': 'releases a read lock',
    'acquire-write': 'acquires the exclusive write lock',
    'release-write': 'releases the write lock',
  },
  init(value = null) {
    if (value === null || value === 'unlocked') return 0;
    if (value === 'write-locked') return WRITER;
    if (typeof value === 'number' && Number.isInteger(value) && value >= 0) return value;
    throw new UsageError(
      `the initial value of read-write-lock must be "unlocked", "write-locked" or a reader count, not ${show(value)}`,
    );
  },
  step: (holders, { f }) => nextHolders(holders, f),
  key: (holders) => holders,
  monitors: [readWriteLockMonitor],
  describe: ({ f, result }) => (result === undefined ? `${f} → ?` : f),
  describeState(holders) {
    if (holders === 0) return 'unlocked';
    return holders === WRITER ? 'write-locked' : `read-locked by ${holders}`;
  },
});
