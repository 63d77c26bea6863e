/**
 * The same store with a claim that it does not meet: linearizability. Pass this file to a command in place of the
 * target's name, and the checker shows a history that violates the claim.
 *
 * A read asks some of the owners and answers while a write is still on its way to others. So one client can see the new
 * value, and a later read by another client can miss it. A store avoids that by writing back what it has read before it
 * answers (Attiya, Bar-Noy and Dolev, "Sharing Memory Robustly in Message-Passing Systems", 1995).
 */
import { linearizable } from '../../checkers/linearizable/index.ts';
import { defineModel, oneOf } from '../../checkers/models/model.ts';
import { canonical, equal, type Json } from '../../harness/base/json.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { siblings } from '../workloads/siblings.ts';
import { readEveryKey } from '../workloads/keys.ts';
import dynamo from './target.ts';

type Values = readonly Json[];

const oneAtATime = defineModel<Values>({
  name: 'siblings',
  summary: 'the concurrent values of a key',
  operations: {
    read: 'returns all values',
    write: 'replaces the values that the client has read, and returns the replaced values',
  },
  init: () => [],
  step(values, { f, argument, result }) {
    if (f === 'read')
      return result === undefined || equal(inOrder(result as Values), values) ? values : undefined;
    const after = (replaced: Values): Values =>
      inOrder([...values.filter((value) => !replaced.includes(value)), argument]);
    // A write without an answer may have replaced any of the values.
    return result === undefined ? oneOf(subsetsOf(values).map(after)) : after(result as Values);
  },
  pure: ({ f }) => f === 'read',
});

function inOrder(values: Values): Values {
  return values.toSorted((a, b) => (canonical(a) < canonical(b) ? -1 : 1));
}

function subsetsOf(values: Values): Values[] {
  return values.reduce<Values[]>(
    (subsets, value) => [...subsets, ...subsets.map((each) => [...each, value])],
    [[]],
  );
}

export default defineTarget({
  ...dynamo,
  name: 'dynamo-kv-linearizable',
  summary: 'The dynamo-kv store with a claim of linearizability, which it is expected to violate.',
  workloads: [
    { ...siblings, finalGenerator: ({ keys }) => readEveryKey(keys), checkers: [linearizable(oneAtATime)] },
  ],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: 'any' }],
  variants: {},
});
