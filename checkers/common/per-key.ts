/**
 * Most workload checkers judge one object, such as one set. A history may have several objects, told apart by the
 * operations' keys. Each object is then judged separately, and the verdict names the keys that are wrong.
 *
 * The evidence of all keys is added up before `weighed` decides whether it suffices. A long run always has some key
 * that no client read, and that must not make the verdict on the others `unknown`.
 */
import { worst, type Examined, type Problem, type Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import type { Json } from '../../harness/base/json.ts';
import { byKey, getKey } from './calls.ts';
import { show } from '../../harness/history/words.ts';
import { plural } from '../../harness/base/words.ts';
import { workloadChecker, type Rules, type WorkloadChecker } from './known-functions.ts';
import { firstProblems } from './findings.ts';

/** A verdict on several keys has the details of at most this many keys. */
const SHOWN_MAX = 20;
const KEYS_NAMED = 8;

/** The checker that applies these rules to each object of a history. */
export function perKey({ judge, ...rules }: Rules): WorkloadChecker {
  return workloadChecker({
    ...rules,
    judge(calls, context) {
      const objects = byKey(calls);
      const isOne = objects.length === 0 || (objects.length === 1 && getKey(calls[0]) === undefined);
      return isOne
        ? judge(calls, context)
        : together(objects.map((own) => [keyOf(own), judge(own, context)]));
    },
  });
}

const keyOf = ([call]: readonly Call[]): Json => getKey(call) ?? null;

type KeyVerdict = readonly [key: Json, verdict: Verdict];

/** Merges the verdicts on several keys. */
function together(verdicts: readonly KeyVerdict[]): Verdict {
  const valid = worst(verdicts.map(([, verdict]) => verdict.valid));
  const bad = verdicts.filter(([, verdict]) => verdict.valid === valid && valid !== true);
  const shown = bad.slice(0, SHOWN_MAX);
  const examined = verdicts.flatMap(([, verdict]) => verdict.examined ?? []);
  return {
    valid,
    ...(examined.length > 0 && { examined: sumOf(examined, valid === false) }),
    summary: summaryOf(verdicts, bad),
    problems: firstProblems(
      bad.flatMap(([key, { problems }]) => problems.map((problem) => atKey(key, problem))),
    ),
    details: {
      keys: verdicts.length,
      [valid === 'unknown' ? 'unknown' : 'invalid']: bad.length,
      evidence: shown.map(([key, { details = {} }]) => ({ key, ...details })),
    },
  };
}

/** Keys are independent, so nothing that was left out on one key undoes a violation on another. */
function sumOf(all: readonly Examined[], isViolated: boolean): Examined {
  const byFunction = Map.groupBy(
    all.flatMap(({ leftOut = [] }) => leftOut),
    ({ f }) => f,
  );
  const leftOut = [...byFunction].map(([f, parts]) => ({
    f,
    count: parts.reduce((sum, part) => sum + part.count, 0),
    matters: !isViolated && parts.some(({ matters }) => matters),
  }));
  return {
    // Take the remedy from a key whose left-out operations matter, if there is one.
    ...(all.find((one) => one.leftOut?.some(({ matters }) => matters)) ?? all[0]),
    judged: all.reduce((sum, { judged }) => sum + judged, 0),
    ...(leftOut.length > 0 && { leftOut }),
  };
}

function summaryOf(verdicts: readonly KeyVerdict[], bad: readonly KeyVerdict[]): string {
  const keys = verdicts.length;
  if (keys === 1) return verdicts.map(([key, { summary }]) => `Key ${show(key)}: ${summary}`).join('');
  if (bad.length === 0) {
    const idle = verdicts.filter(([, { examined }]) => examined?.judged === 0).length;
    if (idle === 0) return `All ${plural(keys, 'key')} are valid.`;
    return `Of ${plural(keys, 'key')}, ${keys - idle} valid and ${idle} with nothing to check.`;
  }
  const [[first, { valid, summary }]] = bad;
  const names = bad.slice(0, KEYS_NAMED).map(([key]) => show(key));
  const more = bad.length > KEYS_NAMED ? ', …' : '';
  const word = valid === false ? 'not valid' : 'unknown';
  return `Of ${plural(keys, 'key')}, ${bad.length} ${word}: ${names.join(', ')}${more}. Key ${show(first)}: ${summary}`;
}

function atKey(key: Json, problem: Problem): Problem {
  return { key, ...problem, title: `Key ${show(key)}: ${problem.title}` };
}
