/** Builds the headline and the figure of a problem in which one call returned a wrong result. */
import { assert } from './assert.ts';
import type { Problem } from '../../harness/history/checker.ts';
import { callMark, processLanes, type LanesFigure } from '../../harness/history/figure.ts';
import { callsAt, type Call, type History } from '../../harness/history/operation.ts';
import { spanWords } from '../../harness/base/words.ts';
import { nodeOf, subjectOf } from '../../harness/history/words.ts';

/** The fields of a problem that blames one call. `did` completes the sentence "Read on n5 …". */
export function blame(kind: string, call: Call, did: string): Pick<Problem, 'kind' | 'culprit' | 'sentence'> {
  return { kind, culprit: call.invoke.index, sentence: `${subjectOf(call)} ${did}.` };
}

/** The time from the end of one call to the start of a later one, in words such as `6 ms earlier`. */
export function earlierWords({ invoke, completion = invoke }: Call, later: Call): string {
  const nanos = later.invoke.time - completion.time;
  // A history without timestamps uses the indices as times, and these give no real duration.
  return nanos > later.invoke.index - completion.index ? `${spanWords(nanos)} earlier` : 'earlier';
}

/** Words for a duration that exceeds a limit. After rounding, both may read the same, as in "5 s" and "5 s". */
export function overWords(span: string, limit: string): string {
  return span === limit ? `just over ${limit}` : span;
}

/** A `Problem.labels` that says how the list or set of a read differs. `how` completes "n1 …", as "lacks 40" does. */
export function labelRead(read: Call, how: string): Record<number, string> {
  return { [read.invoke.index]: `${read.invoke.f}: ${nodeOf(read) ?? 'the result'} ${how}` };
}

/** Draws calls with the given labels, for values that are too long to draw. The last call is marked as wrong. */
export function labelledCalls(title: string, ...calls: (readonly [Call, label: string])[]): LanesFigure {
  const labels = new Map(calls);
  const wrong = calls.at(-1)?.[0];
  const lanes = processLanes([...labels.keys()], (call) => callMark(call, call === wrong, labels.get(call)));
  return { shape: 'lanes', title, lanes };
}

export function callAt(index: number, history: History): Call {
  const call = callsAt([index], history).at(0);
  assert(call !== undefined, 'the evidence must refer only to operations in the history');
  return call;
}
