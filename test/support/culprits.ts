/** Compares the evidence of a violated invariant with the truth that the target has put into its second row. */
import { INVARIANTS, backgroundEntries } from '../../harness/history/external/background.ts';
import { callsAt, pairCalls } from '../../harness/history/operation.ts';

/** The truth names a request by its key, or by the id that it has returned. */
export function compareCulprits(problem, history) {
  const { broken } = backgroundEntries(history, INVARIANTS).find(({ value }) => value.broken).value;
  const { culprits, others = [] } = broken.rows[1];
  const find = (name) =>
    pairCalls(history).find(({ invoke, completion }) => invoke.key === name || completion?.value === name)?.invoke
      .index ?? name;
  const shown = callsAt(problem.operations, history).map(({ invoke }) => invoke.index);
  const related = new Set([...culprits, ...others].map(find));
  return {
    missing: culprits.map(find).filter((index) => !shown.includes(index)),
    unrelated: shown.filter((index) => !related.has(index)),
  };
}
