/**
 * Availability as Maelstrom defines it: the share of all operations that succeeded, whatever faults were in force. A
 * definite refusal, such as a failed compare-and-set, counts against it like a time-out.
 */
import { blame } from '../../checkers/common/blame.ts';
import { entriesOf } from '../../checkers/common/calls.ts';
import { errorWords } from '../../checkers/standard/errors.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { pairCalls } from '../../harness/history/operation.ts';

/** Rounds down, so that only a run without any error shows 100%. */
const percent = (share: number): string => `${Math.floor(share * 10_000 + 1e-9) / 100}%`;

/** `availability`: false if less than this share of the operations succeeded. */
export function availability(least: number): Checker {
  return {
    name: 'availability',
    check(history) {
      // The topology belongs to the setup.
      const calls = pairCalls(history).filter(({ invoke }) => invoke.f !== 'topology');
      const missed = calls.filter(({ completion }) => completion?.type !== 'ok');
      const served = calls.length - missed.length;
      const share = calls.length === 0 ? 1 : served / calls.length;
      const summary =
        `${formatCount(served)} of ${plural(calls.length, 'operation')} succeeded (${percent(share)}), ` +
        `and ${percent(least)} must.`;
      const problem = (): Problem => ({
        title: 'Too few operations succeeded',
        explanation: `${summary} The errors were ${errorWords(missed.map(({ completion }) => completion))}.`,
        operations: entriesOf([missed[0]]),
        ...blame('unavailable', missed[0], 'did not succeed'),
        mismatch: { expected: `an availability of ${percent(least)}`, got: percent(share) },
      });
      return {
        valid: share >= least,
        summary,
        problems: share >= least ? [] : [problem()],
        examined: { judged: calls.length },
        details: { okFraction: share },
      };
    },
  };
}
