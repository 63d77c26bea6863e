/**
 * Counts client operations by kind and outcome. A kind of operation that clients tried and that never succeeded was
 * not tested, whatever the other checkers say, so the verdict is `unknown`.
 */
import { formatCount } from '../../harness/base/words.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { countOutcomes, type History, type OutcomeCounts } from '../../harness/history/operation.ts';
import { commonestError } from './error-kinds.ts';

const NONE: OutcomeCounts = { ok: 0, fail: 0, info: 0 };

const inWords = ({ ok, fail, info }: OutcomeCounts): string =>
  `${formatCount(ok)} ok, ${formatCount(fail)} failed, ${formatCount(info)} indeterminate`;

function neverSucceeded(f: string, count: OutcomeCounts, history: History): Problem {
  const error = commonestError(history.filter((operation) => operation.f === f));
  const why =
    error === undefined ? 'Look at their errors' : `The most frequent error is ${error}: find its cause`;
  return {
    title: `No ${f} succeeded`,
    sentence: `No ${f} succeeded, so that operation was not tested.`,
    explanation:
      `Operations "${f}": ${inWords(count)}. None succeeded, so they were not tested. ` +
      `${why}, or give the test more time or fewer faults.`,
  };
}

/** Counts operations by kind and outcome. `unknown` if a kind never succeeded, or if there were no operations. */
export const stats: Checker = {
  name: 'stats',
  check(history) {
    const counts = countOutcomes(history);
    const entries = Object.entries(counts);
    const total = entries.reduce(
      (sum, [, { ok, fail, info }]) => ({ ok: sum.ok + ok, fail: sum.fail + fail, info: sum.info + info }),
      NONE,
    );
    const problems = entries
      .filter(([, { ok }]) => ok === 0)
      .map(([f, count]) => neverSucceeded(f, count, history));
    if (entries.length === 0) {
      problems.push({
        title: 'No operations',
        sentence: 'No client performed an operation, so nothing was tested.',
        explanation: 'The history has no client operation, so nothing was tested.',
      });
    }
    return {
      valid: problems.length === 0 ? true : 'unknown',
      summary: `${formatCount(total.ok + total.fail + total.info)} operations: ${inWords(total)}.`,
      problems,
      examined: { judged: total.ok + total.fail + total.info },
      details: {
        total: { ...total },
        operations: Object.fromEntries(entries.map(([f, count]) => [f, { ...count }])),
      },
    };
  },
};
