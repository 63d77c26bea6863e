/**
 * Leadership transfers while clients work. The answer to a transfer names the term in which the successor leads, and
 * the successor's own log must confirm it. So no clocks are compared.
 */
import { examinedBy } from '../../checkers/common/vocabulary.ts';
import { canonical, isJsonObject } from '../../harness/base/json.ts';
import { op, repeat } from '../../harness/generator/index.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { pairCalls } from '../../harness/history/operation.ts';
import { kv } from '../workloads/kv.ts';
import { withOperator } from '../workloads/store/operator.ts';

const WORDS = { what: 'transfers', needed: [['transfer']], others: Object.keys(kv.operations) };
/** The leader refuses a successor that is no other voter. */
const SUCCESSORS = ['n1', 'n2', 'n3', 'n4', 'n5'];

/** False if a transfer was acknowledged, but the successor did not lead in the term that the answer names. */
export const handover: Checker = {
  name: 'handover',
  check(history, { logs }) {
    const done = pairCalls(history).flatMap(({ invoke, completion }) =>
      invoke.f === 'transfer' && completion?.type === 'ok' ? { invoke, completion } : [],
    );
    const problems = done.flatMap(({ invoke, completion }): Problem[] => {
      const { to = null } = isJsonObject(invoke.value) ? invoke.value : {};
      const { term = null } = isJsonObject(completion.value) ? completion.value : {};
      const [, log = []] = Object.entries(logs).find(([node]) => node === to) ?? [];
      if (log.some((entry) => entry.event === 'became-leader' && entry.term === term)) return [];
      const explanation = `The transfer succeeded, but ${canonical(to)} did not lead term ${canonical(term)}.`;
      return [
        {
          title: 'Leadership was not handed over',
          explanation,
          operations: [invoke.index, completion.index],
        },
      ];
    });
    const summary = `${done.length} transfers, ${problems.length} without effect.`;
    return examinedBy(WORDS, history, done.length, { valid: problems.length === 0, summary, problems });
  },
};

export const handovers = withOperator(kv, {
  name: 'handovers',
  summary: 'the workload kv, while leadership is handed from node to node',
  operations: { transfer: '{ to } makes that node the leader, and returns its term' },
  requests: repeat(op('transfer', (random) => ({ to: random.pick(SUCCESSORS) }))),
  gapMs: 400,
  checker: handover,
});
