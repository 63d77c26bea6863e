/**
 * A counting semaphore with a fixed number of permits. As with the mutex, any client may release a permit. But only
 * a held permit can be released, so there are never more permits than at the start.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { lockMonitor } from '../linearizable/monitors/lock/monitor.ts';
import type { Permits } from '../linearizable/monitors/lock/schedule.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel } from './model.ts';

/** The model of a semaphore. It starts with `init` free permits, or with one. */
export const semaphore = defineModel<Permits>({
  name: 'semaphore',
  summary: 'a number of permits: acquire while there are some, release when held',
  operations: { acquire: 'takes a permit', release: 'releases a permit' },
  init(value = null) {
    if (value === null) return { held: 0, total: 1 };
    if (typeof value === 'number' && Number.isInteger(value) && value > 0) return { held: 0, total: value };
    throw new UsageError(
      `the initial value of semaphore must be a number of permits such as 3, not ${show(value)}`,
    );
  },
  step({ held, total }, { f }) {
    if (f === 'acquire') return held < total ? { held: held + 1, total } : undefined;
    return held > 0 ? { held: held - 1, total } : undefined;
  },
  key: ({ held }) => held,
  monitors: [lockMonitor],
  describe: ({ f, result }) => (result === undefined ? `${f} → ?` : f),
  describeState: ({ held, total }) => `${held} of ${total} held`,
});
