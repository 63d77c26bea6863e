/**
 * Jepsen's workload `sequential`, from its tests of CockroachDB and TiDB. A writer stores the subkeys of a key one
 * after another, and a reader fetches them in the opposite order. So once a read has found a subkey, it must find all
 * that follow in its list. The result of a read is `[key, [subkey or nil, …]]`.
 */
import type { Json } from '../../harness/base/json.ts';
import { plural } from '../../harness/base/words.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { pairCalls } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { blame } from '../common/blame.ts';
import { entriesOf } from '../common/calls.ts';
import { type Answered, answered, elementsIn } from '../common/elements.ts';
import { finding, verdictOn } from '../common/findings.ts';

interface Read {
  readonly call: Answered;
  /** The subkeys that the read has found, with null for each missing subkey. */
  readonly value: readonly Json[];
}

function explainGap({ call, value: subkeys }: Read): Problem {
  const found = show(subkeys.find((subkey) => subkey !== null));
  return {
    title: `A read found the subkey ${found} without an earlier one`,
    explanation: `The read returned ${show(subkeys)}. The writer stored these subkeys from the last to the first.`,
    operations: entriesOf([call]),
    ...blame('missing subkey', call, `found ${found}, and missed a subkey that was written before it`),
  };
}

/** Fails if a read found a subkey, and missed one that the same client had written earlier. */
export const subkeyOrder: Checker = {
  name: 'subkeys',
  prefixClosed: true,
  check(history) {
    const reads = answered(pairCalls(history), 'read').map((call): Read => {
      const parts = elementsIn(call);
      // The parser of the history file may already have moved the key out of the pair.
      return { call, value: Array.isArray(parts[1]) ? (parts[1] as readonly Json[]) : parts };
    });
    // A read can show a gap only if it found a subkey before the end of its list.
    const conclusive = reads.filter(({ value }) => value.slice(0, -1).some((subkey) => subkey !== null));
    const gaps = conclusive.filter(
      ({ value }) => value.lastIndexOf(null) > value.findIndex((subkey) => subkey !== null),
    );
    const examined = {
      judged: conclusive.length,
      what: 'reads',
      remedy: 'A read must return its key and the list of its subkeys, and find some of them.',
    };
    return verdictOn(plural(reads.length, 'read'), [finding('with a gap', gaps, explainGap)], {}, examined);
  },
};
