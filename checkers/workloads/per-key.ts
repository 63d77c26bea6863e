/**
 * What the checkers for workloads have in common. Each of them judges one object, such as one set. A history may have
 * several objects, told apart by the operations' keys. Then each is judged by itself, and the verdict names the keys
 * that are wrong.
 *
 * A checker knows the functions of its workload. Operations with other functions are left out, and the summary says so:
 * if they change the object as well, the verdict is wrong.
 */
import { worst, type Checker, type Problem, type Verdict } from '../../harness/history/checker.ts';
import { pairCalls, type Call } from '../../harness/history/operation.ts';
import type { Json } from '../../harness/json.ts';
import { byKey } from '../holds.ts';
import { show } from '../../harness/history/words.ts';
import { count } from '../weaker/client-calls.ts';

/** Number of problems in a verdict on several keys, and of keys whose details it has. */
const SHOWN_MAX = 20;
const KEYS_NAMED = 8;

export interface WorkloadChecker {
  readonly name: string;
  /** The functions that the checker knows. Absent if it recognises operations by their values. */
  readonly functions?: readonly string[];
  /** Judges the operations on one object, which are in order of invocation. */
  readonly judge: (calls: readonly Call[]) => Verdict;
}

/** The checker that judges each object of a history. */
export function perKey({ name, functions, judge }: WorkloadChecker): Checker {
  return {
    name,
    check(history) {
      const calls = pairCalls(history);
      const [known, others] = functions === undefined ? [calls, []] : partition(calls, functions);
      const objects = byKey(known);
      const isOne = objects.length === 0 || (objects.length === 1 && known[0].invoke.key === undefined);
      const verdict = isOne ? judge(known) : together(objects.map((own) => [keyOf(own), judge(own)]));
      return { ...verdict, summary: `${verdict.summary}${leftOut(others)}` };
    },
  };
}

const keyOf = ([{ invoke }]: readonly Call[]): Json => invoke.key ?? null;

function partition(calls: readonly Call[], functions: readonly string[]): [known: Call[], others: Call[]] {
  const [known, others]: [Call[], Call[]] = [[], []];
  for (const call of calls) (functions.includes(call.invoke.f) ? known : others).push(call);
  return [known, others];
}

function leftOut(others: readonly Call[]): string {
  if (others.length === 0) return '';
  const counts = [...Map.groupBy(others, ({ invoke: { f } }) => f)].map(
    ([f, { length }]) => `${f} (${length})`,
  );
  return ` Operations with other functions were left out: ${counts.slice(0, SHOWN_MAX).join(', ')}.`;
}

type KeyVerdict = readonly [key: Json, verdict: Verdict];

/** One verdict on several keys. */
function together(verdicts: readonly KeyVerdict[]): Verdict {
  const valid = worst(verdicts.map(([, verdict]) => verdict.valid));
  const bad = verdicts.filter(([, verdict]) => verdict.valid === valid && valid !== true);
  const shown = bad.slice(0, SHOWN_MAX);
  return {
    valid,
    summary: summaryOf(verdicts, bad),
    problems: shown
      .flatMap(([key, { problems }]) => problems.map((problem) => atKey(key, problem)))
      .slice(0, SHOWN_MAX),
    details: {
      keys: verdicts.length,
      [valid === 'unknown' ? 'unknown' : 'invalid']: bad.length,
      evidence: shown.map(([key, { details = {} }]) => ({ key, ...details })),
    },
  };
}

function summaryOf(verdicts: readonly KeyVerdict[], bad: readonly KeyVerdict[]): string {
  const keys = verdicts.length;
  if (keys === 1) return verdicts.map(([key, { summary }]) => `Key ${show(key)}: ${summary}`).join('');
  if (bad.length === 0) return `All ${count(keys, 'key')} are valid.`;
  const [[first, { valid, summary }]] = bad;
  const names = bad.slice(0, KEYS_NAMED).map(([key]) => show(key));
  const more = bad.length > KEYS_NAMED ? ', …' : '';
  const word = valid === false ? 'not valid' : 'undecided';
  return `Of ${count(keys, 'key')}, ${bad.length} ${word}: ${names.join(', ')}${more}. Key ${show(first)}: ${summary}`;
}

function atKey(key: Json, problem: Problem): Problem {
  return { key, ...problem, title: `Key ${show(key)}: ${problem.title}` };
}
