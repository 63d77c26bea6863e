/** Compares one result of a batch job with that of a sequential run, and puts the difference into words. */
import { attempt } from '../../harness/base/attempt.ts';
import { canonical, equal, type JsonObject } from '../../harness/base/json.ts';
import type { Problem } from '../../harness/history/checker.ts';

const SHOWN = 3;

/** A sequential version of a batch job, which computes the result that the distributed job must match. */
export interface SequentialJob {
  /** Computes the expected output and counters. Throws if the job must fail on this input. */
  sequential(lines: Iterable<string>, parameters: JsonObject): { lines: string[]; counters: JsonObject };
  /** Whether the order of the lines is a part of the result. */
  readonly ordered: boolean;
}

export type Submission = {
  readonly name: string;
  readonly lines: readonly string[];
  readonly parameters?: JsonObject;
};
type Part = { readonly partition: number; readonly file: string; readonly lines: readonly string[] };
export type Result = {
  readonly state: 'succeeded' | 'failed' | 'cancelled' | 'unknown';
  readonly parts?: readonly Part[];
  readonly counters?: JsonObject;
  readonly error?: string;
};

export interface Flaw {
  readonly kind: 'committed twice' | 'wrong' | 'miscounted' | 'failed';
  readonly explanation: string;
  readonly mismatch?: Problem['mismatch'];
  /** The part of the output that was committed twice. */
  readonly partition?: number;
}

/** Undefined if the job must fail. */
export function runSequentially(
  { lines, parameters = {} }: Submission,
  job: SequentialJob,
): ReturnType<SequentialJob['sequential']> | undefined {
  return attempt(() => job.sequential(lines, parameters));
}

export function findFlaw(result: Result, submission: Submission, job: SequentialJob): Flaw | undefined {
  const { name } = submission;
  if (result.state === 'cancelled')
    return { kind: 'failed', explanation: 'The job was cancelled, but no client had asked for that.' };
  const expected = runSequentially(submission, job);
  if (expected === undefined)
    return result.state === 'failed'
      ? undefined
      : { kind: 'wrong', explanation: `A sequential run of ${name} fails, but the job did not.` };
  if (result.state === 'failed')
    return {
      kind: 'failed',
      explanation: `A sequential run of ${name} succeeds, but the job failed: ${result.error}.`,
    };
  const { parts = [], counters = {} } = result;
  for (const [partition, sameParts] of Map.groupBy(parts, (part) => part.partition)) {
    if (sameParts.length === 1) continue;
    const files = sameParts.map(({ file }) => file).join(' and ');
    const explanation = `Partition ${partition} of the output has the files ${files}.`;
    return {
      kind: 'committed twice',
      explanation,
      partition,
      mismatch: { expected: `1 file for partition ${partition}`, got: String(sameParts.length) },
    };
  }
  const output = parts.flatMap((part) => part.lines);
  const difference = describeDifference(expected.lines, output, job.ordered);
  if (difference !== undefined)
    return {
      kind: 'wrong',
      explanation: `Compared with a sequential run of ${name}, the output ${difference}.`,
      mismatch: { expected: `the output of a sequential run of ${name}`, got: `output that ${difference}` },
    };
  if (result.state === 'unknown' || equal(counters, expected.counters)) return undefined;
  const right = canonical(expected.counters);
  const wrong = canonical(counters);
  const explanation = `A sequential run of ${name} counts ${right}, but the job counted ${wrong}.`;
  return { kind: 'miscounted', explanation, mismatch: { expected: right, got: wrong } };
}

/** How the output differs from the reference, in words that complete "The output …". */
function describeDifference(
  expected: readonly string[],
  got: readonly string[],
  ordered: boolean,
): string | undefined {
  /** For each line, how much more often the output has it than the reference. */
  const surplus = new Map<string, number>();
  for (const line of got) surplus.set(line, (surplus.get(line) ?? 0) + 1);
  for (const line of expected) surplus.set(line, (surplus.get(line) ?? 0) - 1);
  const words = (verb: string, sign: number): string[] => {
    const lines = [...surplus]
      .filter(([, count]) => Math.sign(count) === sign)
      .map(([line]) => canonical(line));
    const more = lines.length > SHOWN ? ` and ${lines.length - SHOWN} more` : '';
    return lines.length === 0 ? [] : [`${verb} ${lines.slice(0, SHOWN).join(', ')}${more}`];
  };
  const differences = [...words('lacks', -1), ...words('has an extra', 1)];
  if (differences.length > 0) return differences.join(', and ');
  const at = ordered ? got.findIndex((line, place) => line !== expected[place]) : -1;
  return at < 0
    ? undefined
    : `has ${canonical(got[at])} in line ${at + 1}, where ${canonical(expected[at])} belongs`;
}
