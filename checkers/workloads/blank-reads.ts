/**
 * Reads that succeeded with nil. Some clients mean "I do not know" by that, and others "the object is not there". So
 * the checkers of sets, counters, banks and logs judge such a history in both ways, and pass it only if both agree.
 */
import type { Json } from '../../harness/base/json.ts';
import type { Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import { answered, callsOf, isBlank, returnOf, firstChangeIndex } from '../common/elements.ts';

/** A function that reads the object, and its result if the object is empty. */
interface Reading {
  readonly f: string;
  readonly empty: Json;
}

function formatRemedy({ invoke: { f, index } }: Call, empty: Json): string {
  return (
    `The ${f} at operation ${index} returned nil, so the object may have been lost. Record an empty object as ` +
    `${JSON.stringify(empty)}, and a ${f} without a result as failed; or pass --nil-reads absent or --nil-reads ` +
    'unknown to splitbrain check.'
  );
}

/**
 * The verdict of `judge`, which skips reads of nil. They matter if they would change it as reads of an empty object, or
 * if such a read follows a change and no read with a result follows it.
 */
export function judgeWithBlankReads(
  calls: readonly Call[],
  { f, empty }: Reading,
  judge: (calls: readonly Call[]) => Verdict,
): Verdict {
  const verdict = judge(calls);
  const blank = new Set(callsOf(calls, f).filter(isBlank));
  const { valid, examined } = verdict;
  if (blank.size === 0 || examined === undefined) return verdict;
  const suspect = valid === false ? undefined : findSuspect();
  const leftOut = [...(examined.leftOut ?? []), { f, count: blank.size, matters: suspect !== undefined }];
  if (suspect === undefined) return { ...verdict, examined: { ...examined, leftOut } };
  // The verdict may be unknown for lack of these reads. Reset it, so that `requireEvidence` names that reason.
  return {
    ...verdict,
    valid: true,
    examined: { ...examined, leftOut, remedy: formatRemedy(suspect, empty) },
  };

  function findSuspect(): Call | undefined {
    const changed = firstChangeIndex(calls);
    const lastAnswered = answered(calls, f).at(-1)?.invoke.index ?? -1;
    const late = [...blank].filter(({ invoke }) => invoke.index > changed);
    const final = late.find((read) => returnOf(read) > lastAnswered);
    if (final !== undefined) return final;
    const asEmpty = judge(
      calls.map((call) =>
        blank.has(call)
          ? { ...call, completion: call.completion && { ...call.completion, value: empty } }
          : call,
      ),
    );
    if (asEmpty.valid === valid) return undefined;
    const blamed = asEmpty.problems.flatMap(({ operations = [] }) => operations);
    return [...blank].find(({ invoke }) => blamed.includes(invoke.index)) ?? [...blank][0];
  }
}
