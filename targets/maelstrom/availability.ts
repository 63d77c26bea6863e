/**
 * Availability as Maelstrom defines it: the share of all operations that succeeded, whatever faults were in force. A
 * definite refusal, such as a failed compare-and-set, counts against it like a time-out.
 */
import { entriesOf } from '../../checkers/common/calls.ts';
import { errorWords } from '../../checkers/standard/error-kinds.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import type { TableFigure } from '../../harness/history/figure.ts';
import { pairCalls, type Call } from '../../harness/history/operation.ts';
import { nodeOf } from '../../harness/history/words.ts';
import { inOrder } from '../lib/node-order.ts';

/** Rounds down, so that only a run without any error shows 100%. The tiny addend cancels floating-point error. */
const percent = (share: number): string => `${Math.floor(share * 10_000 + 1e-9) / 100}%`;

const hasFailed = ({ completion }: Call): boolean => completion?.type !== 'ok';

/** From the first failure to the one after which the required share was out of reach. */
function findFailureWindow(failed: readonly Call[], total: number, required: number): [number, number] {
  const ends = failed.map(({ invoke, completion = invoke }) => completion.time).sort((a, b) => a - b);
  const decisive = ends.findIndex((_, earlier) => (total - earlier - 1) / total < required);
  return [failed[0].invoke.time, ends[decisive]];
}

function sharesByNode(calls: readonly Call[], required: number): TableFigure {
  const byNode = [...Map.groupBy(calls, (call) => nodeOf(call) ?? 'unknown')];
  byNode.sort(([a], [b]) => inOrder(a, b));
  return {
    shape: 'table',
    title: 'Operations by node',
    columns: ['Node', 'Operations', 'Succeeded', 'Errors'],
    rows: byNode.map(([node, nodeCalls]) => {
      const errors = nodeCalls.filter(hasFailed).map(({ completion }) => completion);
      const share = (nodeCalls.length - errors.length) / nodeCalls.length;
      const shareCell = share < required ? { wrong: percent(share) } : percent(share);
      return [node, nodeCalls.length, shareCell, errorWords(errors)];
    }),
  };
}

/** The checker `availability`, which fails if less than the `required` share of the operations succeeded. */
export function availability(required: number): Checker {
  return {
    name: 'availability',
    check(history) {
      // The topology belongs to the setup.
      const calls = pairCalls(history).filter(({ invoke }) => invoke.f !== 'topology');
      const failed = calls.filter(hasFailed);
      const succeeded = calls.length - failed.length;
      const share = calls.length === 0 ? 1 : succeeded / calls.length;
      const summary =
        `${formatCount(succeeded)} of ${plural(calls.length, 'operation')} succeeded (${percent(share)}), ` +
        `and at least ${percent(required)} must succeed.`;
      const problem = (): Problem => ({
        title: 'Too few operations succeeded',
        explanation: `${summary} The errors were ${errorWords(failed.map(({ completion }) => completion))}.`,
        operations: entriesOf([failed[0]]),
        kind: 'unavailable',
        sentence: `${formatCount(failed.length)} of ${plural(calls.length, 'operation')} did not succeed.`,
        mismatch: { expected: `an availability of ${percent(required)}`, got: percent(share) },
        window: findFailureWindow(failed, calls.length, required),
        nodes: [...new Set(failed.flatMap((call) => nodeOf(call) ?? []))],
        figures: [sharesByNode(calls, required)],
      });
      return {
        valid: share >= required,
        summary,
        problems: share >= required ? [] : [problem()],
        examined: { judged: calls.length },
        details: { okFraction: share },
      };
    },
  };
}
