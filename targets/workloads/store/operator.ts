/**
 * A workload in which an operator acts on the cluster while clients work. The clients' checkers must hold meanwhile,
 * and a checker of its own judges what the operator is told.
 */
import { any, delay, type Generator } from '../../../harness/generator/index.ts';
import type { Checker } from '../../../harness/history/checker.ts';
import type { Operation } from '../../../harness/history/operation.ts';
import type { Workload } from '../../../harness/run/target/workload.ts';

interface Operator extends Pick<Workload, 'name' | 'summary' | 'operations'> {
  /** The operator's requests, and the time between two of them. */
  readonly requests: Generator;
  readonly gapMs: number;
  readonly checker: Checker;
}

export function withOperator(workload: Workload, operator: Operator): Workload {
  const { name, summary, operations, requests, gapMs, checker } = operator;
  const functions = Object.keys(operations);
  // To the clients' checkers, the operator is part of the nemesis. Its entries keep their places in the history.
  const hideOperator = (entry: Operation): Operation =>
    functions.includes(entry.f) ? { ...entry, process: 'nemesis', type: 'info' } : entry;
  const clientCheckers = workload.checkers.map((inner): Checker => ({
    name: inner.name,
    check: (history, context) => inner.check(history.map(hideOperator), context),
  }));
  return {
    ...workload,
    name,
    summary,
    operations: { ...workload.operations, ...operations },
    mayFail: functions,
    generator: (options) => any(delay(gapMs, requests), workload.generator(options)),
    checkers: [...clientCheckers, checker],
  };
}
