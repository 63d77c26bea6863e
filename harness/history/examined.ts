/**
 * The rule that every verdict of a checker goes through, in runs, searches and `splitbrain check`: a verdict needs
 * evidence. A checker that judged nothing has not passed anything. A checker that left out operations which could
 * change its answer has neither passed nor failed the history.
 */
import { formatCount, plural } from '../base/words.ts';
import type { Examined, LeftOut, Verdict } from './checker.ts';

/** The most left-out functions that a message lists by name. */
const NAMED_MAX = 8;
const DEFAULT_REMEDY = {
  none: 'Make sure that the operations which this checker reads succeed: run longer, or with fewer faults.',
  leftOut:
    'Rename these operations to names that the checker supports, or choose a checker that supports them.',
};

/** Turns a verdict with too little evidence into `unknown`. A second call changes nothing. */
export function requireEvidence(verdict: Verdict): Verdict {
  const { valid, examined } = verdict;
  if (examined === undefined || valid === 'unknown') return verdict;
  const missed = examined.leftOut?.filter(({ matters }) => matters) ?? [];
  if (missed.length > 0) {
    const why = `The checker skipped operations that could change the verdict: ${leftOutWords(missed)}.`;
    return toUnknownVerdict(
      verdict,
      'Operations were left out',
      why,
      examined.remedy ?? DEFAULT_REMEDY.leftOut,
    );
  }
  if (!valid || examined.judged > 0) return verdict;
  const why = `There were no ${examined.what ?? 'operations'} to check.`;
  return toUnknownVerdict(verdict, 'Nothing was judged', why, examined.remedy ?? DEFAULT_REMEDY.none);
}

function toUnknownVerdict(verdict: Verdict, title: string, why: string, remedy: string): Verdict {
  const summary = `${why} ${remedy}`;
  return {
    ...verdict,
    valid: 'unknown',
    summary,
    problems: [{ title, sentence: why, explanation: summary }],
  };
}

/** `1,204 reads`, `1 log entry`. */
export function judgedWords({ judged, what = 'operations' }: Examined): string {
  const singular = what.replace(/(ies|(?<=ch)es|s)\b/, (ending) => (ending === 'ies' ? 'y' : ''));
  return plural(judged, singular, what);
}

/** `incr (12), decr (3)`. */
export function leftOutWords(leftOut: readonly LeftOut[]): string {
  const named = leftOut.slice(0, NAMED_MAX).map(({ f, count }) => `${f} (${formatCount(count)})`);
  return [...named, ...(leftOut.length > NAMED_MAX ? ['…'] : [])].join(', ');
}
