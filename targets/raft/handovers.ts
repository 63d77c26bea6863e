/**
 * Leadership transfers while clients work. The answer to a transfer names the term in which the successor leads, and
 * the successor's own log must confirm it. So no clocks are compared.
 */
import { blame, labelledCalls } from '../../checkers/common/blame.ts';
import { entriesOf } from '../../checkers/common/calls.ts';
import { withExamined } from '../../checkers/common/vocabulary.ts';
import { isJsonObject } from '../../harness/base/json.ts';
import { formatList, plural } from '../../harness/base/words.ts';
import { op, repeat } from '../../harness/generator/index.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { pairCalls, type Call } from '../../harness/history/operation.ts';
import { keyText, show } from '../../harness/history/words.ts';
import { kv } from '../workloads/kv.ts';
import { withOperator } from '../workloads/store/operator.ts';

const WORDS = { what: 'transfers', needed: [['transfer']], others: Object.keys(kv.operations) };
/** The leader rejects a transfer to itself or to a node that is not a voter, so any of these is safe to request. */
const SUCCESSORS = ['n1', 'n2', 'n3', 'n4', 'n5'];

/** @param leaders the nodes whose logs say that they led the term */
function describeFailedTransfer(call: Call, to: string, term: string, leaders: readonly string[]): Problem {
  const title = 'Leadership was not handed over';
  return {
    title,
    explanation:
      'A leadership transfer reported success, ' +
      `but the log of ${to} has no "became-leader" entry for term ${term}.`,
    operations: entriesOf([call]),
    ...blame(title, call, `reported that ${to} is the leader of term ${term}, but ${to} never led that term`),
    mismatch: {
      expected: `${to} as leader of term ${term}`,
      got: leaders.length === 0 ? 'no leader' : formatList(leaders),
    },
    figures: [
      labelledCalls('Leadership transfer requests and their responses', [
        call,
        `transfer to ${to} → term ${term}`,
      ]),
    ],
  };
}

/** False if a transfer was acknowledged, but the successor did not lead in the term that the answer names. */
export const handover: Checker = {
  name: 'handover',
  check(history, { logs }) {
    const transfers = pairCalls(history).flatMap(({ invoke, completion }) =>
      invoke.f === 'transfer' && completion?.type === 'ok' ? { invoke, completion } : [],
    );
    const elected = Object.entries(logs).flatMap(([node, log]) =>
      log.flatMap(({ event, term }) => (event === 'became-leader' ? { node, term } : [])),
    );
    const byTerm = Map.groupBy(elected, ({ term }) => term);
    const problems = transfers.flatMap((call) => {
      const { to = null } = isJsonObject(call.invoke.value) ? call.invoke.value : {};
      const { term = null } = isJsonObject(call.completion.value) ? call.completion.value : {};
      const leaders = byTerm.get(term)?.map(({ node }) => node) ?? [];
      return leaders.some((node) => node === to)
        ? []
        : describeFailedTransfer(call, keyText(to), show(term), leaders);
    });
    const summary = `${plural(transfers.length, 'leadership transfer')}, ${problems.length} without effect.`;
    return withExamined(WORDS, history, transfers.length, {
      valid: problems.length === 0,
      summary,
      problems,
    });
  },
};

export const handovers = withOperator(kv, {
  name: 'handovers',
  summary: 'run the kv workload while transferring leadership from node to node',
  operations: { transfer: '{ to } makes the given node the leader, and returns its term' },
  requests: repeat(op('transfer', (random) => ({ to: random.pick(SUCCESSORS) }))),
  gapMs: 400,
  checker: handover,
});
