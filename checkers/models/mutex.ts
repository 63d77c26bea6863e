/**
 * A lock that one client holds at a time. The model does not record the holder: a release by any client frees the
 * lock, as in Knossos's mutex, because clients of a lock service may release on each other's behalf.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { lockMonitor } from '../linearizable/monitors/lock/monitor.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel } from './model.ts';

type Lock = 'unlocked' | 'locked';

/** The model of a mutex. It starts `unlocked` unless `init` is `locked`. */
export const mutex = defineModel<Lock>({
  name: 'mutex',
  summary: 'a lock: acquire when free, release when held',
  operations: { acquire: 'takes the lock', release: 'releases the lock' },
  init(value = null) {
    if (value === null || value === 'unlocked') return 'unlocked';
    if (value === 'locked') return value;
    throw new UsageError(`the initial value of mutex must be "unlocked" or "locked", not ${show(value)}`);
  },
  step(lock, { f }) {
    if (f === 'acquire') return lock === 'unlocked' ? 'locked' : undefined;
    return lock === 'locked' ? 'unlocked' : undefined;
  },
  key: (lock) => lock,
  monitors: [lockMonitor],
  describe: ({ f, result }) => (result === undefined ? `${f} → ?` : f),
  describeState: (lock) => lock,
});
