/**
 * Durability of a key with one value. The last read must show a value whose write can be the last one: no acknowledged
 * write may have begun after that write ended. The same holds for a read that shows no value, and the last delete.
 */
import type { Call } from '../../harness/history/operation.ts';
import type { Json } from '../../harness/base/json.ts';
import { returnOf, type Elements } from '../common/elements.ts';
import { isRead, type LossFound, type Read, type Value } from './values.ts';

/** The value that a call leaves under the key, or null if it leaves none. */
export function valueOf({ invoke: { f, value } }: Call): Json {
  return f === 'delete' ? null : value;
}

export function findRegisterLosses(
  calls: readonly Call[],
  values: Elements<Value>,
  last: Read,
): readonly LossFound[] {
  const newest = calls.findLast((call) => call.invoke.f !== 'read' && returnOf(call) < last.invoke.index);
  const shown = values.of(last.completion.value);
  if (newest === undefined) return [];
  const shownMayBeNewer = newest.invoke.index < shown.settled;
  if (shownMayBeNewer) return [];
  const missed = valueOf(newest);
  const evidence = { write: newest, read: last };
  if (shown.value === null) return [{ ...evidence, kind: 'lost', value: missed }];
  // A value that no client wrote is reported as unexpected, not as a loss.
  if (shown.begun === undefined) return [];
  // An old value is resurrected if it was deleted, or if a read in between showed that it was gone.
  const showsItGone = (call: Call): boolean =>
    isRead(call) &&
    call.invoke.index > shown.settled &&
    returnOf(call) < last.invoke.index &&
    values.of(call.completion.value) !== shown;
  if (missed === null || calls.some(showsItGone))
    return [{ ...evidence, kind: 'resurrected', value: shown.value }];
  return [{ ...evidence, kind: 'stale', value: missed }];
}
