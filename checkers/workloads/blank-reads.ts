/**
 * Reads that succeeded with nil. Some clients mean "I do not know" by that, and others "the object is not there". The
 * checkers of sets, counters and banks cannot judge such a read, so they report it as left out.
 */
import type { Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import { answered, callsOf, hasAnswer, returnOf, firstChangeIndex } from '../common/elements.ts';

const REMEDY =
  'A final read returned nil after an update, so the object may be lost. Record an empty object as [] or 0, ' +
  'and a read without a result as failed.';

/**
 * Reports reads of nil as left out. If such a read follows a change, and no read with an answer follows it, a pass
 * becomes `unknown`.
 */
export function withBlankReads(calls: readonly Call[], verdict: Verdict): Verdict {
  const blank = callsOf(calls, 'read').filter((read) => returnOf(read) < Infinity && !hasAnswer(read));
  if (blank.length === 0 || verdict.examined === undefined) return verdict;
  const changed = firstChangeIndex(calls);
  const lastAnswered = answered(calls, 'read').at(-1)?.invoke.index ?? -1;
  const matters =
    verdict.valid === true &&
    blank.some((read) => read.invoke.index > changed && returnOf(read) > lastAnswered);
  const leftOut = [...(verdict.examined.leftOut ?? []), { f: 'read', count: blank.length, matters }];
  return { ...verdict, examined: { ...verdict.examined, leftOut, ...(matters && { remedy: REMEDY }) } };
}
