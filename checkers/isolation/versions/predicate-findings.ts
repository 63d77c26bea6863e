/** Reads of one key that only a history with predicate reads or `init` can get wrong, in words. */
import type { Json } from '../../../harness/base/json.ts';
import { show } from '../../../harness/history/words.ts';
import type { Level } from '../levels.ts';
import type { Predicate } from './predicate.ts';
import { nameOfKey } from './read-findings.ts';
import type { Transactions } from './transactions.ts';

/** The weakest levels at which a read of a key must not miss a write, and those at which a predicate read must not. */
const FORBID_MISSES: readonly Level[] = ['monotonic-atomic-view', 'monotonic-view'];
const FORBID_PHANTOMS: readonly Level[] = ['read-atomic', 'monotonic-view'];

/** A write in words that follow "T2 had". */
export const describeWrite = (value: Json): string => (value === null ? 'deleted' : `set to ${show(value)}`);

export class PredicateFindings {
  readonly #transactions: Transactions;
  readonly #key: number;

  constructor(transactions: Transactions, key: number) {
    this.#transactions = transactions;
    this.#key = key;
  }

  mismatch(reader: number, predicate: Predicate, value: Json): void {
    this.#transactions.findings.add('predicate-read-miss', ['read-committed'], [reader], () => {
      return `${this.#describeSearch(predicate, value)}, which does not match`;
    });
  }

  /** A predicate read did not return a key of the initial state, of which every value matches. */
  miss(reader: number, predicate: Predicate, listValues: () => readonly Json[]): void {
    this.#transactions.findings.add('predicate-read-miss', FORBID_PHANTOMS, [reader], () => {
      return `${this.#describeSearch(predicate)}, though every value of ${this.#name} matches: ${show(listValues())}`;
    });
  }

  /** A read did not find a key of the initial state that was never deleted. */
  initMissed(reader: number, init: number, value: Json): void {
    this.#transactions.findings.add('G-single-item', FORBID_MISSES, [reader, init], () => {
      return `T1 read nil from ${this.#name}, which T2 had ${describeWrite(value)} in the initial state`;
    });
  }

  /** Only a write that was aborted (G1a) or replaced (G1b) explains why a predicate read did not return the key. */
  dirtyAbsence(reader: number, predicate: Predicate, writer: number, value: Json): void {
    const hasAborted = this.#transactions.hasAborted(writer);
    this.#transactions.findings.add(hasAborted ? 'G1a' : 'G1b', ['read-committed'], [reader, writer], () => {
      const end = hasAborted ? 'aborted' : 'wrote it again';
      return `${this.#describeSearch(predicate)}, which T2 had ${describeWrite(value)}, but T2 ${end}`;
    });
  }

  /** A predicate read contradicts the reader's latest write. */
  ownWriteMissed(reader: number, written: Json, predicate: Predicate, found: Json | undefined): void {
    this.#transactions.findings.add('internal', ['monotonic-atomic-view'], [reader], () => {
      return `${this.#describeSearch(predicate, found)}, which T1 had ${describeWrite(written)}`;
    });
  }

  /** Records that a transaction did not find the key, and that several of its versions explain that. */
  ambiguous(reader: number): void {
    const { invoked, ambiguities } = this.#transactions;
    ambiguities.push(
      `several versions of ${this.#name} could explain why operation ${invoked.at(reader)} did not find it`,
    );
  }

  #describeSearch({ name }: Predicate, found?: Json): string {
    const result =
      found === undefined ? `did not find ${this.#name}` : `found ${this.#name} with ${show(found)}`;
    return `T1 looked for ${name} and ${result}`;
  }

  get #name(): string {
    return nameOfKey(this.#transactions.keys.at(this.#key));
  }
}
