/** The versions that each ambiguous read may have seen, in a history with predicate reads. */
import type { Recorded } from '../recorder.ts';
import { UNBORN } from '../versions/predicate-reads.ts';
import type { Predicates } from '../versions/predicates.ts';
import type { Transactions } from '../versions/transactions.ts';
import { sortByLikelihood, type Choices, type Resolved, type Sighting } from './sources.ts';

export class PredicateSources implements Choices {
  readonly ambiguous: readonly Sighting[];
  readonly size: number;
  readonly #transactions: Transactions;
  readonly #contents: Predicates;

  constructor({ transactions }: Recorded, contents: Predicates) {
    const { ambiguous, steps } = contents.reads;
    this.#transactions = transactions;
    this.#contents = contents;
    this.ambiguous = ambiguous.map((read) => ({ ...read, source: undefined }));
    this.size = transactions.steps.key.length + steps.length + ambiguous.length;
  }

  listCandidates({ step, writes }: Sighting): readonly number[] {
    const { transaction } = this.#transactions.steps;
    const others = writes.filter(
      (write) => write === UNBORN || transaction.at(write) !== transaction.at(step),
    );
    return sortByLikelihood(others, step);
  }

  resolve(): Resolved {
    const transactions = this.#transactions.withoutFindings();
    const chosen = this.ambiguous.flatMap(({ step, key, source }) =>
      source === undefined ? [] : [{ step, key, source }],
    );
    return { transactions, versions: this.#contents.versions(transactions, chosen) };
  }
}
