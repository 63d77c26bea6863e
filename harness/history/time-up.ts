/**
 * Tells the user how to give a check more time. Checkers say only that their time was up, because each command has its
 * own option for it. A run's time can be up too (run/drive/cut.ts), which its history then says.
 */
import type { History } from './operation.ts';
import { capitalized } from '../base/words.ts';
import type { Verdict } from './checker.ts';

/** Timeouts are recognized by these phrases, because journals keep only the text of a summary. */
export const TIMED_OUT = 'the check timed out';
export const TIME_UP = 'the time was up';

export const MORE_TIME = {
  test: 'Raise --check-limit.',
  suite: "Raise the entry's checkLimit.",
  check: 'Raise --timeout.',
  /** For the runs of commands without such an option. */
  stored: 'Give it longer with `splitbrain check <run> --timeout 10m`.',
} as const;

export function mentionsTimeout(text: string): boolean {
  return [TIMED_OUT, TIME_UP].some((words) => text.toLowerCase().includes(words));
}

/**
 * If a check timed out, adds that to its summary, because searches and suites keep only the summary.
 *
 * @param isLate whether the checker has used all of its time. A user's checker may not use the phrases above.
 */
export function withTimeUp(verdict: Verdict, isLate: boolean): Verdict {
  const { valid, summary, problems } = verdict;
  if (valid !== 'unknown' || mentionsTimeout(summary)) return verdict;
  const hasTimedOut = isLate || problems.some(({ explanation }) => mentionsTimeout(explanation));
  return hasTimedOut ? { ...verdict, summary: `${endSentence(summary)} ${capitalized(TIME_UP)}.` } : verdict;
}

/** If the text mentions a timeout, appends this command's remedy, and removes the remedy of any other command. */
export function withMoreTime(text: string, command: keyof typeof MORE_TIME): string {
  if (!mentionsTimeout(text)) return text;
  const withoutRemedy = Object.values(MORE_TIME).reduce(
    (rest, remedy) => rest.replace(` ${remedy}`, ''),
    text,
  );
  return `${endSentence(withoutRemedy)} ${MORE_TIME[command]}`;
}

/** The checks of a stored run, with the remedy for the command that made the run. */
export function addTimeoutAdvice<Check extends Verdict>(
  checks: readonly Check[],
  commandName: string | undefined,
): Check[] {
  const command = commandName === 'test' ? 'test' : 'stored';
  return checks.map((check) =>
    check.valid === 'unknown' ? { ...check, summary: withMoreTime(check.summary, command) } : check,
  );
}

function endSentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/** The last entry of a run that has run out of real time. Its value is a `Cut`. */
export const CUT = 'cut-short';

/** `events` is the number of the simulator's events until then. */
export type Cut = { readonly why: string; readonly events?: number };

export function findCut(history: History): Cut | undefined {
  const last = history.at(-1);
  return last?.process === 'nemesis' && last.f === CUT ? (last.value as Cut) : undefined;
}
