/**
 * Applies a checker of one object, such as a set, to each key of a history. The evidence of all keys is added up before
 * `requireEvidence` weighs it: a long run always has some key that no client read, and that must not make it `unknown`.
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

export function perKey({ judge, ...rules }: Rules): WorkloadChecker {
  return workloadChecker({
    ...rules,
    judge(calls, context) {
      const objects = byKey(calls);
      const hasNoKeys = objects.length === 0 || (objects.length === 1 && getKey(calls[0]) === undefined);
      return hasNoKeys
        ? judge(calls, context)
        : mergeVerdicts(objects.map((keyCalls) => [keyOf(keyCalls), judge(keyCalls, context)]));
    },
  });
}

const keyOf = ([call]: readonly Call[]): Json => getKey(call) ?? null;

type KeyVerdict = readonly [key: Json, verdict: Verdict];

function mergeVerdicts(verdicts: readonly KeyVerdict[]): Verdict {
  const valid = worst(verdicts.map(([, verdict]) => verdict.valid));
  const bad = verdicts.filter(([, verdict]) => verdict.valid === valid && valid !== true);
  const shown = bad.slice(0, SHOWN_MAX);
  const examined = verdicts.flatMap(([, verdict]) => verdict.examined ?? []);
  return {
    valid,
    ...(examined.length > 0 && { examined: mergeExamined(examined, valid === false) }),
    summary: summarize(verdicts, bad),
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
function mergeExamined(perKeyExamined: readonly Examined[], isViolated: boolean): Examined {
  const allLeftOut = perKeyExamined.flatMap(({ leftOut = [] }) => leftOut);
  const byFunction = Map.groupBy(allLeftOut, ({ f }) => f);
  const leftOut = [...byFunction].map(([f, parts]) => ({
    f,
    count: parts.reduce((sum, part) => sum + part.count, 0),
    matters: !isViolated && parts.some(({ matters }) => matters),
  }));
  return {
    // Take the remedy from a key whose left-out operations matter, if there is one.
    ...(perKeyExamined.find((examined) => examined.leftOut?.some(({ matters }) => matters)) ??
      perKeyExamined[0]),
    judged: perKeyExamined.reduce((sum, { judged }) => sum + judged, 0),
    ...(leftOut.length > 0 && { leftOut }),
  };
}

function summarize(verdicts: readonly KeyVerdict[], bad: readonly KeyVerdict[]): string {
  const keys = verdicts.length;
  if (keys === 1) return verdicts.map(([key, { summary }]) => `Key ${show(key)}: ${summary}`).join('');
  if (bad.length === 0) {
    const unexamined = verdicts.filter(([, { examined }]) => examined?.judged === 0).length;
    if (unexamined === 0) return `All ${plural(keys, 'key')} are valid.`;
    return `Of ${plural(keys, 'key')}, ${keys - unexamined} valid and ${unexamined} with nothing to check.`;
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
