/**
 * Handles blank reads, which succeeded with nil. Some clients mean "I do not know" by that, and others "the object is
 * empty". A history passes only if it passes under both meanings.
 */
import type { Json } from '../../harness/base/json.ts';
import type { LeftOut, Verdict } from '../../harness/history/checker.ts';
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

type Judge = (calls: readonly Call[]) => Verdict;

/**
 * A blank read at the end of the history: it began after the object was changed, and no read with a result began after
 * it. The object may have been lost, and no later read could show that.
 */
function findUnrefutedRead(calls: readonly Call[], blanks: readonly Call[], f: string): Call | undefined {
  const firstChange = firstChangeIndex(calls);
  const lastReadWithResult = answered(calls, f).at(-1)?.invoke.index ?? -1;
  return blanks.find((read) => read.invoke.index > firstChange && returnOf(read) > lastReadWithResult);
}

function replaceBlanks(calls: readonly Call[], { f, empty }: Reading): Call[] {
  return calls.map((call) => {
    if (call.invoke.f !== f || call.completion === undefined || !isBlank(call)) return call;
    return { ...call, completion: { ...call.completion, value: empty } };
  });
}

/** The first blank read that a problem of the verdict names, or else the first of all. */
function findBlamedRead(blanks: readonly Call[], { problems }: Verdict): Call {
  const blamed = problems.flatMap(({ operations = [] }) => operations);
  return blanks.find(({ invoke }) => blamed.includes(invoke.index)) ?? blanks[0];
}

/** The verdict of `judge`, which skips blank reads. It cannot pass if one of them could hide a violation. */
export function judgeWithBlankReads(calls: readonly Call[], reading: Reading, judge: Judge): Verdict {
  const { f, empty } = reading;
  const verdict = judge(calls);
  const { valid, examined } = verdict;
  const blanks = callsOf(calls, f).filter(isBlank);
  if (blanks.length === 0 || examined === undefined) return verdict;

  const listLeftOut = (matters: boolean): LeftOut[] => [
    ...(examined.leftOut ?? []),
    { f, count: blanks.length, matters },
  ];
  const unchanged = { ...verdict, examined: { ...examined, leftOut: listLeftOut(false) } };
  if (valid === false) return unchanged;

  let suspect = findUnrefutedRead(calls, blanks, f);
  if (suspect === undefined) {
    const verdictIfEmpty = judge(replaceBlanks(calls, reading));
    if (verdictIfEmpty.valid === valid) return unchanged;
    suspect = findBlamedRead(blanks, verdictIfEmpty);
  }
  // The caller's `requireEvidence` turns a pass with left-out calls that matter into `unknown`, and gives the remedy.
  const remedy = formatRemedy(suspect, empty);
  return { ...verdict, valid: true, examined: { ...examined, leftOut: listLeftOut(true), remedy } };
}
