/**
 * An operator moves shards and reads the configuration while clients work. Shards also move by themselves, so the
 * checker cannot predict a configuration. It checks that all answers fit one sequence of epochs, in real time.
 */
import { examinedBy } from '../../checkers/common/vocabulary.ts';
import { equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import { flipFlop, op, repeat } from '../../harness/generator/index.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { pairCalls, type Operation } from '../../harness/history/operation.ts';
import { kv } from '../workloads/kv.ts';
import { withOperator } from '../workloads/store/operator.ts';
import { groupNames, isConfiguration } from './configuration.ts';
import { DEFAULTS } from './options.ts';

const OPERATIONS = {
  move: '{ shard, to } gives the shard to that group, and returns the new configuration',
  configuration: 'returns the epoch and the owner of each shard',
};
const WORDS = {
  what: 'configurations',
  needed: [['move'], ['configuration']],
  others: Object.keys(kv.operations),
};

interface Answered {
  readonly invoke: Operation;
  readonly completion: Operation;
}

/** What is wrong with an answer, given all answers; undefined if nothing is. */
function flawOf({ invoke, completion: { value } }: Answered, all: readonly Answered[]): string | undefined {
  if (!isConfiguration(value)) return 'is no configuration';
  const { epoch, shards } = value;
  const isMove = invoke.f === 'move';
  const { shard, to = null } = isJsonObject(invoke.value) ? invoke.value : {};
  if (isMove && !equal(shards.at(Number(shard)) ?? null, { group: to, since: epoch }))
    return 'lacks the move';
  for (const { completion: other } of all) {
    if (!isConfiguration(other.value)) continue;
    if (other.value.epoch === epoch && !equal(other.value, value))
      return `differs from another of epoch ${epoch}`;
    const least = other.value.epoch + (isMove ? 1 : 0);
    if (other.index < invoke.index && epoch < least)
      return `has epoch ${epoch}, after ${other.value.epoch} was seen`;
  }
  return undefined;
}

/** False if an epoch has two configurations, if epochs go back, or if an acknowledged move is not in its epoch. */
export const configurations: Checker = {
  name: 'configurations',
  check(history) {
    const all = pairCalls(history).flatMap(({ invoke, completion }) =>
      Object.hasOwn(OPERATIONS, invoke.f) && completion?.type === 'ok' ? { invoke, completion } : [],
    );
    const problems = all.flatMap((answered): Problem[] => {
      const flaw = flawOf(answered, all);
      if (flaw === undefined) return [];
      const { invoke, completion } = answered;
      const explanation = `The answer to "${invoke.f}" ${flaw}.`;
      return [{ title: 'Wrong configuration', explanation, operations: [invoke.index, completion.index] }];
    });
    const summary = `${all.length} configurations, ${problems.length} wrong.`;
    return examinedBy(WORDS, history, all.length, { valid: problems.length === 0, summary, problems });
  },
};

const anyMove = op('move', (random): Json => ({
  shard: random.int(DEFAULTS.shards),
  to: random.pick(groupNames(DEFAULTS.groups)),
}));

export const moves = withOperator(kv, {
  name: 'moves',
  summary: 'the workload kv, while an operator moves shards and reads the configuration',
  operations: OPERATIONS,
  requests: flipFlop(repeat(anyMove), repeat(op('configuration'))),
  gapMs: 150,
  checker: configurations,
});
