/**
 * A lock that returns a fencing token with every acquire. Each token is greater than all before, so that a resource can
 * refuse earlier holders of the lock.
 *
 * A crashed acquire takes the lock and leaves the last token as it is. Its own token is unknown and need not be an
 * integer, so it may lie between the last token and any later one.
 */
import { compare, isDecimal, type Decimal } from '../../harness/base/decimal.ts';
import { UsageError } from '../../harness/base/errors.ts';
import { fencedLockMonitor } from '../linearizable/monitors/lock/fenced.ts';
import { show } from '../../harness/history/words.ts';
import { showNonNumber } from '../common/rounding.ts';
import { defineModel } from './model.ts';
import type { ModelOperation } from './operation.ts';

interface FencedLock {
  readonly held: boolean;
  /** The greatest token so far. Null before the first. */
  readonly token: Decimal | null;
}

function acquire(last: Decimal | null, { result }: ModelOperation): FencedLock | undefined {
  if (result === undefined) return { held: true, token: last };
  if (!isDecimal(result)) {
    throw new UsageError(
      `the acquire of a fenced lock must return its token, a number, not ${showNonNumber(result)}`,
    );
  }
  return last === null || compare(result, last) > 0 ? { held: true, token: result } : undefined;
}

/** The model of a fenced lock. It starts free. A number as `init` is the last token. */
export const fencedLock = defineModel<FencedLock>({
  name: 'fenced-lock',
  summary: 'a lock that returns an increasing fencing token on each acquire',
  operations: { acquire: 'takes the lock and returns its fencing token', release: 'releases the lock' },
  init(value = null) {
    if (value === null || isDecimal(value)) return { held: false, token: value };
    throw new UsageError(
      `the initial value of fenced-lock must be the last token, a number, not ${show(value)}`,
    );
  },
  step({ held, token }, operation) {
    if (operation.f === 'release') return held ? { held: false, token } : undefined;
    return held ? undefined : acquire(token, operation);
  },
  monitors: [fencedLockMonitor],
  describe({ f, result }) {
    if (result === undefined) return `${f} → ?`;
    return f === 'acquire' ? `acquire → ${show(result)}` : f;
  },
  describeState: ({ held, token }) => `${held ? 'held' : 'free'}, last token ${show(token)}`,
});
