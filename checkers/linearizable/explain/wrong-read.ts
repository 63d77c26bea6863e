/**
 * Explains two kinds of wrong reads that a core does not: a counter's sum, which depends on all its additions, and a
 * value that only a failed operation wrote. Searches leave out failed operations, so both start from the history.
 */
import type { Decimal } from '../../../harness/base/decimal.ts';
import { canonical, equal, type Json } from '../../../harness/base/json.ts';
import type { Problem } from '../../../harness/history/checker.ts';
import { pairCalls, type Call, type History } from '../../../harness/history/operation.ts';
import { callWords, show, subjectOf, withRoundedMs } from '../../../harness/history/words.ts';
import { labelledCalls } from '../../common/blame.ts';
import { entriesOf } from '../../common/calls.ts';
import { answered, callsOf, hasAnswer, returnOf, type Answered } from '../../common/elements.ts';
import { asAddition, asDecimal, brokenBound, explainSum, tallyOf } from '../../common/sums.ts';
import { counter } from '../../models/counter.ts';
import type { KeyResult } from '../result.ts';
import type { StartedModel } from '../split.ts';
import { elementsOf, READS } from './failure.ts';
import { insertExcerpt, showElements } from '../../common/excerpt.ts';

const WRITES = ['write', 'put', 'append', 'add', 'cas'];

/** Returns a function that gives fields to override in the problem of a key, or none if neither kind applies. */
export function createWrongReadExplainer(
  history: History,
  { model, init }: StartedModel,
): (key: KeyResult) => Partial<Problem> {
  let byKey: Map<string, Call[]> | undefined;
  return ({ key, core, diagnosis }) => {
    if (diagnosis?.kind !== 'impossible answer' || (model !== counter && core.length !== 1)) return {};
    byKey ??= Map.groupBy(pairCalls(history), ({ invoke }) => canonical(invoke.key ?? null));
    const calls = byKey.get(canonical(key)) ?? [];
    const read = calls.find(({ invoke }) => invoke.index === diagnosis.culprit.invoked);
    if (read === undefined || !hasAnswer(read)) return {};
    return model === counter
      ? explainWrongSum(read, calls, core, asDecimal(init ?? 0))
      : explainFailedWrite(read, calls);
  };
}

/** Adds up from the latest earlier read that shows the sum to be wrong, or else from the initial value. */
function explainWrongSum(
  read: Answered,
  calls: readonly Call[],
  core: KeyResult['core'],
  init: Decimal,
): Partial<Problem> {
  const adds = callsOf(calls, 'add').map(asAddition);
  const earlier = answered(calls, 'read').filter((call) => returnOf(call) < read.invoke.index);
  const inCore = earlier.findLast(({ invoke }) => core.some(({ invoked }) => invoked === invoke.index));
  for (const start of new Set([earlier.at(-1) ?? init, inCore ?? init, init])) {
    const tally = tallyOf(read, start, adds);
    const expected = brokenBound(tally);
    const got = show(read.completion.value);
    if (expected === undefined) continue;
    return {
      ...explainSum(tally, earlier.at(-1)),
      sentence: `${subjectOf(read)} returned ${got}, but the counter was ${expected} at that time.`,
      mismatch: { expected, got },
    };
  }
  return {};
}

function writtenBy({ invoke: { f, value } }: Call): Json {
  return f === 'cas' ? (elementsOf(value).at(1) ?? null) : value;
}

function foundBy({ invoke, completion }: Answered): Json | undefined {
  if (READS.includes(invoke.f)) return completion.value;
  return invoke.f === 'cas' && completion.value !== false ? elementsOf(invoke.value).at(0) : undefined;
}

function explainFailedWrite(read: Answered, calls: readonly Call[]): Partial<Problem> {
  const begun = calls.filter(({ invoke }) => WRITES.includes(invoke.f) && invoke.index < returnOf(read));
  const writers = Map.groupBy(begun, (call) => canonical(writtenBy(call)));
  const value = foundBy(read);
  if (value === undefined) return {};
  const write = [value, ...elementsOf(value)]
    .map((seen) => writers.get(canonical(seen)))
    .find((sameValueWrites) => sameValueWrites?.every(({ completion }) => completion?.type === 'fail'))
    ?.at(-1);
  if (write === undefined) return {};
  const { invoke, completion } = write;
  const seen = show(writtenBy(write));
  const got = equal(value, writtenBy(write)) ? seen : showElements(value, [writtenBy(write)]);
  const error = completion?.error === undefined ? '' : ` with ${withRoundedMs(show(completion.error))}`;
  return {
    sentence: `${subjectOf(read)} saw ${seen}, though the ${invoke.f} of that value had failed.`,
    mismatch: { expected: `no trace of the failed ${invoke.f}`, got },
    explanation:
      `The ${invoke.f} at operation ${invoke.index} failed${error}, and no other operation wrote ${seen}. An ` +
      'operation that fails must have no effect. If its outcome is unknown, the client must record it as "info".',
    operations: entriesOf([write, read]),
    figures: [
      labelledCalls(
        'A failed operation, and one that saw its effect',
        [write, callWords(write)],
        [read, insertExcerpt(callWords(read), value, got)],
      ),
    ],
  };
}
