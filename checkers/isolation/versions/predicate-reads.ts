/**
 * Finds which write each read saw, in a history with predicate reads. The idea is Adya's and Elle's: a predicate read
 * looks at some version of every key. If it returns the key, the value names the version. If it does not, it saw one of
 * the versions that do not match. A read of nil is the same: it saw the key before its insertion, or after a deletion.
 *
 * A read that fits several versions is ambiguous, and repeated-values/ tries each of them. An `init` that commits
 * before the other transactions begin is the initial state, so no read may see a key as it was before `init`.
 */
import { addTo, getOrInsert } from '../../../harness/base/collections.ts';
import { equal, type Json } from '../../../harness/base/json.ts';
import { Values } from '../../common/values.ts';
import { groupBy, Ints } from '../columns.ts';
import { ALL_VALUES, type Predicate } from './predicate.ts';
import { PredicateFindings } from './predicate-findings.ts';
import { ReadFindings } from './read-findings.ts';
import { NEVER, READ, WRITE, type Transactions } from './transactions.ts';

export interface PredicateRead {
  readonly predicate: Predicate;
  /** The value of each key that it returned. */
  readonly found: ReadonlyMap<number, Json>;
  /** The result as the history has it. */
  readonly value: Json;
}

export interface SearchedHistory {
  /** The predicate reads, by step. */
  readonly searches: ReadonlyMap<number, PredicateRead>;
  readonly inits: ReadonlySet<number>;
  /** Whether this is a real key. Predicates are stored as keys too (predicates.ts). */
  isKey(key: number): boolean;
  valueOf(step: number): Json;
}

/** Stands for the step that wrote the initial version of a key that the initial state lacks. */
export const UNBORN = -1;
const NO_STEP = -1;

/** No search could try more ambiguous reads, so they need not be kept. */
export const AMBIGUOUS_MAX = 50_000;

/** What one step saw of one key. */
export interface KeyRead {
  readonly step: number;
  readonly key: number;
  /** Undefined if a predicate read did not return the key. */
  readonly value: Json | undefined;
}

export interface AmbiguousRead extends KeyRead {
  /** The steps whose versions fit the read. The reader's own write may be among them. */
  readonly writes: readonly number[];
}

/** A version is named by the step that wrote it. */
export interface KeyReads {
  /** The initial version, and then the last write of each transaction that did not abort. */
  readonly versions: readonly number[];
  /** The end of the key's reads in the columns of `PredicateReads`. */
  readonly end: number;
}

export interface PredicateReads {
  readonly keys: readonly KeyReads[];
  /** The reads that fit one version, sorted by key: the step that read, and the version. */
  readonly steps: Ints;
  readonly seen: Ints;
  readonly ambiguous: readonly AmbiguousRead[];
}

/** Adds the reads that no version explains to the findings, and the ambiguous ones to `transactions.ambiguities`. */
export function findPredicateReads(transactions: Transactions, history: SearchedHistory): PredicateReads {
  const { steps } = transactions;
  const { starts, places } = groupBy(steps.key.values, transactions.keys.size);
  const initialState = findInitialState(transactions, history.inits);
  const reads = { steps: new Ints(), seen: new Ints(), ambiguous: [] };
  const keys = Array.from({ length: transactions.keys.size }, (_, key): KeyReads => {
    const keySteps = [...places.subarray(starts[key], starts[key + 1])];
    const writes = keySteps.filter((step) => steps.f.at(step) === WRITE);
    const initial = writes.find((step) => initialState.has(steps.transaction.at(step))) ?? UNBORN;
    const finder = new SourceFinder({ transactions, history, reads, key, initial, writes });
    if (history.isKey(key)) {
      for (const step of keySteps) if (steps.f.at(step) === READ) finder.addRead(step);
      for (const [step, search] of history.searches) finder.addPredicateRead(step, search);
    }
    return { versions: finder.versions, end: reads.steps.length };
  });
  return { ...reads, keys };
}

/** The `init` operations that committed before the other transactions began, and that share no key. */
function findInitialState(transactions: Transactions, inits: ReadonlySet<number>): ReadonlySet<number> {
  const { length, returned, steps, firstStep, endStep } = transactions;
  let leadingInits = 0;
  while (inits.has(leadingInits)) leadingInits++;
  const othersBegin = leadingInits < length ? transactions.invoked.at(leadingInits) : NEVER;
  const found = new Set<number>();
  const written = new Set<number>();
  for (let init = 0; init < leadingInits; init++) {
    if (transactions.hasAborted(init) || returned.at(init) >= othersBegin) continue;
    const keys = steps.key.values.subarray(firstStep.at(init), endStep.at(init));
    if (keys.some((key) => written.has(key))) break;
    for (const key of keys) written.add(key);
    found.add(init);
  }
  return found;
}

interface KeyHistory {
  readonly transactions: Transactions;
  readonly history: SearchedHistory;
  readonly reads: { readonly steps: Ints; readonly seen: Ints; readonly ambiguous: AmbiguousRead[] };
  readonly key: number;
  readonly initial: number;
  readonly writes: readonly number[];
}

interface MatchingWrites {
  readonly fits: (value: Json) => boolean;
  readonly versions: readonly number[];
  /** The writes that did not become versions: their transaction aborted, or wrote the key again. */
  readonly dirty: readonly number[];
}

/** Matches the reads of one key with its writes. */
class SourceFinder {
  readonly versions: readonly number[];
  readonly #keyHistory: KeyHistory;
  readonly #findings: ReadFindings;
  readonly #predicateFindings: PredicateFindings;
  /** All writes, with the initial version first. */
  readonly #writes: readonly number[];
  readonly #writesByTransaction: ReadonlyMap<number, readonly number[]>;
  readonly #values = new Values();
  readonly #writesByValue = new Map<number, number[]>();
  /** By the id of a value, or by the name of a predicate that did not return the key. */
  readonly #matchingCache = new Map<number | string, MatchingWrites>();
  #hasAmbiguousRead = false;

  constructor(keyHistory: KeyHistory) {
    const { transactions, key, initial, writes } = keyHistory;
    this.#keyHistory = keyHistory;
    this.#findings = new ReadFindings(transactions, 'wrote');
    this.#predicateFindings = new PredicateFindings(transactions, key);
    this.#writes = [initial, ...writes.filter((step) => step !== initial)];
    this.#writesByTransaction = Map.groupBy(writes, (step) => this.#transactionAt(step));
    for (const step of this.#writes) addTo(this.#writesByValue, this.#values.idOf(this.#valueAt(step)), step);
    this.versions = this.#writes.filter((step) => this.#isVersion(step));
  }

  addRead(step: number): void {
    const value = this.#valueAt(step);
    const matching = value === null ? this.#writesExcludedBy(ALL_VALUES) : this.#writesWithValue(value);
    this.#classifyRead({ step, key: this.#keyHistory.key, value }, matching);
  }

  addPredicateRead(step: number, { predicate, found }: PredicateRead): void {
    const { key } = this.#keyHistory;
    const value = found.get(key);
    if (value !== undefined && !predicate.matches(value))
      this.#predicateFindings.mismatch(this.#transactionAt(step), predicate, value);
    const matching = value === undefined ? this.#writesExcludedBy(predicate) : this.#writesWithValue(value);
    this.#classifyRead({ step, key, value }, matching, predicate);
  }

  #writesWithValue(value: Json): MatchingWrites {
    const id = this.#values.idOf(value);
    return getOrInsert(this.#matchingCache, id, () =>
      this.#filterWrites(this.#writesByValue.get(id) ?? [], (other) => equal(other, value)),
    );
  }

  #writesExcludedBy({ name, matches }: Predicate): MatchingWrites {
    return getOrInsert(this.#matchingCache, name, () =>
      this.#filterWrites(this.#writes, (value) => !matches(value)),
    );
  }

  #filterWrites(writes: readonly number[], fits: MatchingWrites['fits']): MatchingWrites {
    const fitting = writes.filter((step) => fits(this.#valueAt(step)));
    const versions = fitting.filter((step) => this.#isVersion(step));
    return { fits, versions, dirty: fitting.filter((step) => !this.#isVersion(step)) };
  }

  /** Records the read by the number of other transactions' versions that fit it: none, one or several. */
  #classifyRead(read: KeyRead, matching: MatchingWrites, predicate?: Predicate): void {
    const { reads } = this.#keyHistory;
    const reader = this.#transactionAt(read.step);
    const ownWrites = this.#writesByTransaction.get(reader);
    if (ownWrites !== undefined) {
      const showsOwnWrite = this.#checkOwnWrites(read, matching, ownWrites, predicate);
      if (showsOwnWrite) return;
    }
    // The reader's own version comes from a later step, so the read cannot have seen it.
    const ownVersion = ownWrites?.at(-1);
    const ownVersionFits = ownVersion !== undefined && matching.fits(this.#valueAt(ownVersion));
    const candidates = matching.versions.length - Number(ownVersionFits);
    if (candidates === 0) this.#addUnexplained(read, matching, predicate);
    else if (candidates === 1) {
      reads.steps.push(read.step);
      reads.seen.push(matching.versions[matching.versions[0] === ownVersion ? 1 : 0]);
    } else {
      // A read that fits every version rules out no order. But a read of the key itself may be part of a lost update.
      const fitsAll = candidates === this.versions.length - Number(ownWrites !== undefined);
      const isUpdate = ownWrites !== undefined && read.value !== undefined;
      if (!fitsAll || isUpdate) this.#addAmbiguous({ ...read, writes: matching.versions });
    }
  }

  /** Returns whether an earlier write of the reader explains the read. Reports it if the latest one does not. */
  #checkOwnWrites(
    { step, value }: KeyRead,
    { fits }: MatchingWrites,
    ownWrites: readonly number[],
    predicate?: Predicate,
  ): boolean {
    const written = ownWrites.filter((write) => write < step).map((write) => this.#valueAt(write));
    const latest = written.at(-1);
    // registers.ts has compared the reads of single keys.
    if (latest !== undefined && !fits(latest) && predicate !== undefined)
      this.#predicateFindings.ownWriteMissed(this.#transactionAt(step), latest, predicate, value);
    return written.some(fits);
  }

  #addAmbiguous(read: AmbiguousRead): void {
    const { reads, key } = this.#keyHistory;
    if (reads.ambiguous.length < AMBIGUOUS_MAX) reads.ambiguous.push(read);
    if (this.#hasAmbiguousRead) return;
    this.#hasAmbiguousRead = true;
    const { step, value = null, writes } = read;
    if (value === null) this.#predicateFindings.ambiguous(this.#transactionAt(step));
    else this.#findings.ambiguous(key, writes[0], writes[1]);
  }

  #addUnexplained(
    { step, key, value }: KeyRead,
    { fits, dirty }: MatchingWrites,
    predicate?: Predicate,
  ): void {
    const { transactions, initial } = this.#keyHistory;
    const reader = this.#transactionAt(step);
    const isAbsentFromPredicate = value === undefined && predicate !== undefined;
    const dirtyWrite = dirty.find((other) => this.#transactionAt(other) !== reader);
    if (dirtyWrite !== undefined) {
      const writer = this.#transactionAt(dirtyWrite);
      if (isAbsentFromPredicate)
        this.#predicateFindings.dirtyAbsence(reader, predicate, writer, this.#valueAt(dirtyWrite));
      else if (transactions.hasAborted(writer))
        this.#findings.unexplained(key, reader, value ?? null, dirtyWrite);
      else this.#findings.intermediate(key, reader, writer, value ?? null);
      return;
    }
    if (isAbsentFromPredicate) {
      const others = this.versions.filter((version) => this.#transactionAt(version) !== reader);
      this.#predicateFindings.miss(reader, predicate, () => others.map((version) => this.#valueAt(version)));
      return;
    }
    // A read of nil fits no version only if the initial state has the key.
    if (value === undefined || value === null) {
      this.#predicateFindings.initMissed(reader, this.#transactionAt(initial), this.#valueAt(initial));
      return;
    }
    const ownWrites = this.#writesByTransaction.get(reader) ?? [];
    if (ownWrites.some((write) => fits(this.#valueAt(write)))) this.#findings.futureRead(key, reader, value);
    else this.#findings.unexplained(key, reader, value, NO_STEP);
  }

  #isVersion(step: number): boolean {
    if (step === this.#keyHistory.initial) return true;
    const writer = this.#transactionAt(step);
    return (
      !this.#keyHistory.transactions.hasAborted(writer) &&
      this.#writesByTransaction.get(writer)?.at(-1) === step
    );
  }

  #transactionAt(step: number): number {
    return this.#keyHistory.transactions.steps.transaction.at(step);
  }

  #valueAt(step: number): Json {
    return step === UNBORN ? null : this.#keyHistory.history.valueOf(step);
  }
}
