/**
 * An operator moves shards and reads the configuration while clients work. Shards also move by themselves, so the
 * checker cannot predict a configuration. It checks that all answers fit one sequence of epochs, in real time.
 */
import { blame, earlierWords, labelledCalls } from '../../checkers/common/blame.ts';
import { entriesOf } from '../../checkers/common/calls.ts';
import { withExamined } from '../../checkers/common/vocabulary.ts';
import { equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import { plural } from '../../harness/base/words.ts';
import { flipFlop, op, repeat } from '../../harness/generator/index.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { pairCalls, type Operation } from '../../harness/history/operation.ts';
import { keyText, show } from '../../harness/history/words.ts';
import { kv } from '../workloads/kv.ts';
import { withOperator } from '../workloads/store/operator.ts';
import { groupNames, isConfiguration, type Configuration, type Ownership } from './configuration.ts';
import { DEFAULTS } from './options.ts';

const OPERATIONS = {
  move: '{ shard, to } moves the shard to the given Raft group, and returns the new configuration',
  configuration: 'returns the epoch (version) of the configuration and the Raft group that owns each shard',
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

interface Violation {
  /** Completes "Move on n1 returned …". */
  readonly returned: string;
  readonly rule: string;
  readonly expected: string;
  readonly got: string;
  /** The earlier answer that this one contradicts. */
  readonly other?: Answered;
}

function moveIn({ value }: Operation): { readonly shard: number; readonly to: string } {
  const { shard, to = null } = isJsonObject(value) ? value : {};
  return { shard: Number(shard), to: keyText(to) };
}

function ownerWords(owner: Ownership | undefined): string {
  return owner === undefined ? 'no owner' : `${owner.group} since epoch ${owner.since}`;
}

/** What is wrong with an answer, given those that came before it; undefined if nothing is. */
function findViolation(call: Answered, earlier: readonly Answered[]): Violation | undefined {
  const { value } = call.completion;
  if (!isConfiguration(value)) {
    const rule = 'A shard configuration must contain an epoch (its version) and the owner of each shard.';
    return { returned: 'no configuration', rule, expected: 'a configuration', got: show(value) };
  }
  const { epoch, shards } = value;
  const isMove = call.invoke.f === 'move';
  const { shard, to } = moveIn(call.invoke);
  if (isMove && !equal(shards.at(shard) ?? null, { group: to, since: epoch }))
    return {
      returned: `epoch ${epoch}, in which shard ${shard} did not move to ${to}`,
      rule: 'A shard move must return the epoch (configuration version) in which the shard got its new owner.',
      expected: ownerWords({ group: to, since: epoch }),
      got: ownerWords(shards.at(shard)),
    };
  for (const other of earlier) {
    const { value: seen, index } = other.completion;
    if (!isConfiguration(seen)) continue;
    const least = seen.epoch + (isMove ? 1 : 0);
    if (index < call.invoke.index && epoch < least)
      return {
        returned: `epoch ${epoch}, though epoch ${seen.epoch} had been seen ${earlierWords(other, call)}`,
        rule: 'The epoch (configuration version) must never decrease, and each shard move must increase it.',
        expected: `at least epoch ${least}`,
        got: `epoch ${epoch}`,
        other,
      };
    if (seen.epoch === epoch && !equal(seen, value))
      return {
        returned: `a second, different configuration for epoch ${epoch}`,
        rule: 'All responses with the same epoch (configuration version) must show the same shard owners.',
        ...differenceOf(seen, value),
        other,
      };
  }
  return undefined;
}

/** Whole configurations are too long to compare by eye, so this names the first shard that differs. */
function differenceOf(first: Configuration, second: Configuration): Pick<Violation, 'expected' | 'got'> {
  const shard = first.shards.findIndex((owner, at) => !equal(owner, second.shards.at(at) ?? null));
  if (shard === -1) return { expected: show(first), got: show(second) };
  return {
    expected: `shard ${shard} at ${ownerWords(first.shards[shard])}`,
    got: ownerWords(second.shards.at(shard)),
  };
}

function labelOf({ invoke, completion: { value } }: Answered): string {
  const { shard, to } = moveIn(invoke);
  const asked = invoke.f === 'move' ? `move shard ${shard} to ${to}` : invoke.f;
  return `${asked} → ${isConfiguration(value) ? `epoch ${value.epoch}` : show(value)}`;
}

function problemOf(call: Answered, { returned, rule, other, ...mismatch }: Violation): Problem {
  const title = 'Wrong configuration';
  const calls = other === undefined ? [call] : [other, call];
  return {
    title,
    explanation: `Operation ${call.invoke.index} returned ${returned}. ${rule}`,
    operations: entriesOf(calls),
    ...blame(title, call, `returned ${returned}`),
    mismatch,
    figures: [
      labelledCalls(
        'Shard configuration requests and their responses',
        ...calls.map((each) => [each, labelOf(each)] as const),
      ),
    ],
  };
}

/** False if an epoch has two configurations, if epochs go back, or if an acknowledged move is not in its epoch. */
export const configurations: Checker = {
  name: 'configurations',
  check(history) {
    const answered = pairCalls(history).flatMap(({ invoke, completion }) =>
      Object.hasOwn(OPERATIONS, invoke.f) && completion?.type === 'ok' ? { invoke, completion } : [],
    );
    // Of two answers that contradict each other, the later one completes the violation.
    answered.sort((a, b) => a.completion.index - b.completion.index);
    const problems = answered.flatMap((call, place) => {
      const violation = findViolation(call, answered.slice(0, place));
      return violation === undefined ? [] : problemOf(call, violation);
    });
    const summary = `${plural(answered.length, 'configuration')}, ${problems.length} wrong.`;
    return withExamined(WORDS, history, answered.length, { valid: problems.length === 0, summary, problems });
  },
};

const anyMove = op('move', (random): Json => ({
  shard: random.int(DEFAULTS.shards),
  to: random.pick(groupNames(DEFAULTS.groups)),
}));

export const moves = withOperator(kv, {
  name: 'moves',
  summary: 'run the kv workload while moving shards between Raft groups and reading the shard configuration',
  operations: OPERATIONS,
  requests: flipFlop(repeat(anyMove), repeat(op('configuration'))),
  gapMs: 150,
  checker: configurations,
});
