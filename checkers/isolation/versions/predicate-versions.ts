/**
 * The versions of a history with predicate reads. As with registers, only the initial version of a key has a known
 * place. predicate-reads.ts has found which version each read saw.
 */
import type { Json } from '../../../harness/base/json.ts';
import { UNBORN, type KeyRead, type PredicateReads, type SearchedHistory } from './predicate-reads.ts';
import type { Transactions } from './transactions.ts';
import { NO_WRITER, VersionBuilder, type Versions } from './versions.ts';

/** An ambiguous read, with the step whose version it is taken to have seen. */
export interface ChosenRead extends Pick<KeyRead, 'step' | 'key'> {
  readonly source: number;
}

export function buildPredicateVersions(
  transactions: Transactions,
  history: SearchedHistory,
  { keys, steps, seen }: PredicateReads,
  chosen: readonly ChosenRead[],
): Versions {
  const transactionAt = (step: number): number =>
    step === UNBORN ? NO_WRITER : transactions.steps.transaction.at(step);
  // A crashed transaction took effect if one of its versions was seen.
  for (const write of seen.values) transactions.observe(transactionAt(write));
  for (const { source } of chosen) transactions.observe(transactionAt(source));
  const chosenByKey = Map.groupBy(chosen, ({ key }) => key);
  const builder = new VersionBuilder(transactions.steps.key.length);
  const values: Json[] = [];
  let read = 0;
  for (const [key, { versions: writes, end }] of keys.entries()) {
    const versions = new Map([[writes[0], builder.begin(transactionAt(writes[0]))]]);
    builder.endOrder();
    for (const write of writes.slice(1))
      if (transactions.tookEffect(transactionAt(write)))
        versions.set(write, builder.add(transactionAt(write)));
    for (const write of versions.keys()) values.push(write === UNBORN ? null : history.valueOf(write));
    const added = (chosenByKey.get(key) ?? []).map(({ step, source }) => [step, source]);
    for (; read < end; read++) added.push([steps.at(read), seen.at(read)]);
    // The graph expects the reads of a transaction to follow one another.
    for (const [step, write] of added.sort(([a], [b]) => a - b))
      builder.read(transactionAt(step), versions.get(write) as number, step);
  }
  return {
    ...builder.end((version) => values[version]),
    foundBy: (step) => history.searches.get(step)?.found,
  };
}
