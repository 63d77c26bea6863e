/**
 * Availability as Maelstrom defines it: the share of all operations that succeeded, whatever faults were in force. A
 * definite refusal, such as a failed compare-and-set, counts against it like a time-out.
 */
import { entriesOf } from '../../checkers/common/calls.ts';
import { errorWords } from '../../checkers/standard/errors.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import type { TableFigure } from '../../harness/history/figure.ts';
import { pairCalls, type Call } from '../../harness/history/operation.ts';
import { nodeOf } from '../../harness/history/words.ts';
import { inOrder } from '../lib/node-order.ts';

/** Rounds down, so that only a run without any error shows 100%. */
const percent = (share: number): string => `${Math.floor(share * 10_000 + 1e-9) / 100}%`;

const isMissed = ({ completion }: Call): boolean => completion?.type !== 'ok';

/** From the first miss to the one after which the share was out of reach. */
function windowOf(missed: readonly Call[], total: number, least: number): [number, number] {
  const ends = missed.map(({ invoke, completion = invoke }) => completion.time).sort((a, b) => a - b);
  return [missed[0].invoke.time, ends[ends.findIndex((_, before) => (total - before - 1) / total < least)]];
}

function sharesByNode(calls: readonly Call[], least: number): TableFigure {
  const byNode = [...Map.groupBy(calls, (call) => nodeOf(call) ?? 'unknown')].sort(([a], [b]) =>
    inOrder(a, b),
  );
  return {
    shape: 'table',
    title: 'Operations by node',
    columns: ['Node', 'Operations', 'Succeeded', 'Errors'],
    rows: byNode.map(([node, own]) => {
      const errors = own.filter(isMissed).map(({ completion }) => completion);
      const share = (own.length - errors.length) / own.length;
      return [
        node,
        own.length,
        share < least ? { wrong: percent(share) } : percent(share),
        errorWords(errors),
      ];
    }),
  };
}

/** `availability`: false if less than this share of the operations succeeded. */
export function availability(least: number): Checker {
  return {
    name: 'availability',
    check(history) {
      // The topology belongs to the setup.
      const calls = pairCalls(history).filter(({ invoke }) => invoke.f !== 'topology');
      const missed = calls.filter(isMissed);
      const served = calls.length - missed.length;
      const share = calls.length === 0 ? 1 : served / calls.length;
      const summary =
        `${formatCount(served)} of ${plural(calls.length, 'operation')} succeeded (${percent(share)}), ` +
        `and at least ${percent(least)} must succeed.`;
      const problem = (): Problem => ({
        title: 'Too few operations succeeded',
        explanation: `${summary} The errors were ${errorWords(missed.map(({ completion }) => completion))}.`,
        operations: entriesOf([missed[0]]),
        kind: 'unavailable',
        sentence: `${formatCount(missed.length)} of ${plural(calls.length, 'operation')} did not succeed.`,
        mismatch: { expected: `an availability of ${percent(least)}`, got: percent(share) },
        window: windowOf(missed, calls.length, least),
        nodes: [...new Set(missed.flatMap((call) => nodeOf(call) ?? []))],
        figures: [sharesByNode(calls, least)],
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
