/**
 * The versions of each list: one for each transaction whose elements are adjacent in the longest read. Elements that no
 * read shows came after all others, because the reads would show them otherwise.
 *
 * This file also finds reads that no order explains: of elements that an aborted transaction appended, or that none
 * did; of only some of the elements that a transaction appended; and of two lists of which neither is a prefix of the
 * other.
 */
import { addTo } from '../../../harness/base/collections.ts';
import { equal } from '../../../harness/base/json.ts';
import { groupBy, Ints, sortedBy, type Groups } from '../columns.ts';
import { forkOf, ReadFindings } from './read-findings.ts';
import {
  filterCommitted,
  settleLongest,
  sharedLength,
  type KeepCommitted,
  type List,
  type ReadList,
  type ReadLists,
} from './read-lists.ts';
import { READ, WRITE, type Transactions } from './transactions.ts';
import { NO_WRITER, VersionBuilder, type Versions } from './versions.ts';

export function listVersions(transactions: Transactions, lists: ReadLists): Versions {
  return new ListVersions(transactions, lists).find();
}

const NONE = -1;
/** Places in the longest read count from 1. These two values stand for an element without a place. */
const NOT_SHOWN = 0;
/** Several steps appended the element, so a read does not tell which append it shows. */
const AMBIGUOUS = -1;

/** The longest read of a key, place by place. Index 0 stands for the empty list. */
interface LongestRead {
  /** The rank (index in `#groups`) of the step that appended the element, or NONE. */
  readonly ranks: Int32Array;
  /** 1 if the same transaction appended more after it. */
  readonly isIntermediate: Uint8Array;
  /** The version that ends with the element, or contains it. */
  readonly versions: Int32Array;
}

interface StrayReference {
  /** A transaction that read the longest list. */
  readonly reader: number;
  /** Elements in the longest list. */
  readonly shown: ReadonlySet<number>;
  /** The rank of the step that appended each element. */
  readonly ranks: ReadonlyMap<number, number>;
  readonly keepCommitted: KeepCommitted;
  readonly committed: List;
}

class ListVersions {
  readonly #transactions: Transactions;
  readonly #lists: ReadLists;
  /** The steps, grouped by key. A step's index here is its rank. */
  readonly #groups: Groups;
  /** The columns of the steps by rank, so that memory is read in order. */
  readonly #f: Int32Array;
  readonly #transactionAt: Int32Array;
  readonly #argument: Int32Array;
  readonly #builder: VersionBuilder;
  /** For each element, its place in the longest read of the current key. */
  readonly #placeOfElement: Int32Array;
  /** For each append, by rank, the place of its element in the longest read, or NOT_SHOWN or AMBIGUOUS. */
  readonly #placeOfAppend: Int32Array;
  /** The last element of each version. */
  readonly #lastElement = new Ints();
  /** For each element, how many steps appended it to the current key, minus its occurrences in the longest read. */
  readonly #unmatchedAppends: Int32Array;
  /** Places in a key's longest read whose elements do not identify their writer. */
  readonly #ambiguousPlaces = new Map<number, Set<number>>();
  readonly #findings: ReadFindings;

  constructor(transactions: Transactions, lists: ReadLists) {
    this.#transactions = transactions;
    this.#builder = new VersionBuilder(transactions.steps.key.length);
    this.#lists = lists;
    this.#findings = new ReadFindings(transactions, 'appended');
    const { key, f, transaction, argument } = transactions.steps;
    this.#groups = groupBy(key.values, transactions.keys.size);
    const { starts } = this.#groups;
    this.#f = sortedBy(key.values, starts, f.values);
    this.#transactionAt = sortedBy(key.values, starts, transaction.values);
    this.#argument = sortedBy(key.values, starts, argument.values);
    this.#placeOfAppend = new Int32Array(transactions.steps.key.length);
    // Reads may show elements that no transaction appended. They need numbers too.
    for (const { longest, strays } of lists.states) {
      for (const element of longest) lists.elements.idOf(element);
      for (const list of strays.values()) for (const element of list) lists.elements.idOf(element);
    }
    this.#placeOfElement = new Int32Array(lists.elements.size);
    this.#unmatchedAppends = new Int32Array(lists.elements.size);
  }

  find(): Versions {
    const { states, elements } = this.#lists;
    // A crashed transaction took effect if any key shows it. So all keys are scanned before versions are made.
    for (const [key, state] of states.entries()) this.#findPlaces(key, state);
    for (const [key, state] of states.entries()) this.#makeVersions(key, state);
    return this.#builder.end((version) => {
      const last = this.#lastElement.at(version);
      return last === NONE ? null : elements.at(last);
    });
  }

  /** Calls `use` with the rank of each step of the key that did `f`, and with its transaction. */
  #forEachStep(key: number, f: number, use: (rank: number, transaction: number) => void): void {
    const { starts } = this.#groups;
    for (let rank = starts[key]; rank < starts[key + 1]; rank++)
      if (this.#f[rank] === f) use(rank, this.#transactionAt[rank]);
  }

  #stepAt(rank: number): number {
    return rank === NONE ? NONE : this.#groups.places[rank];
  }

  /** Finds each appended element in the longest read, and records the crashed transactions that took effect. */
  #findPlaces(key: number, state: ReadList): void {
    if (state.strays.size > 0) {
      const steps = this.#stepsOf(key);
      const reads = steps.filter((step) => this.#transactions.steps.f.at(step) === READ);
      settleLongest(this.#lists, key, reads, filterCommitted(this.#transactions, this.#lists, steps));
    }
    const { elements } = this.#lists;
    const shown = state.longest.map((element) => elements.idOf(element));
    this.#enterPlaces(key, shown);
    const strays = new Set<number>();
    for (const list of state.strays.values()) for (const element of list) strays.add(elements.idOf(element));
    /** The first step that appended each ambiguous element. */
    const firstAppend = new Map<number, number>();
    this.#forEachStep(key, WRITE, (rank, transaction) => {
      const element = this.#argument[rank];
      this.#placeOfAppend[rank] = this.#placeOfElement[element];
      if (this.#placeOfAppend[rank] === AMBIGUOUS && !this.#transactions.hasAborted(transaction)) {
        const other = firstAppend.get(element);
        if (other === undefined) firstAppend.set(element, rank);
        else this.#findings.ambiguous(key, this.#stepAt(other), this.#stepAt(rank));
      }
      if (this.#placeOfAppend[rank] > 0 || strays.has(element)) this.#transactions.observe(transaction);
    });
    for (const element of shown) this.#placeOfElement[element] = NOT_SHOWN;
  }

  /** Records the place of each element in the longest read. */
  #enterPlaces(key: number, shown: readonly number[]): void {
    const unmatched = this.#unmatchedAppends;
    /** For each element, the steps of aborted transactions that appended it. */
    const aborted = new Map<number, number[]>();
    this.#forEachStep(key, WRITE, (rank, transaction) => {
      const element = this.#argument[rank];
      if (!this.#transactions.hasAborted(transaction)) unmatched[element] += 1;
      else addTo(aborted, element, this.#stepAt(rank));
    });
    const ambiguous = new Set<number>();
    let reader: number | undefined;
    for (const [at, element] of shown.entries()) {
      const isFirst = this.#placeOfElement[element] === NOT_SHOWN;
      if (isFirst) this.#placeOfElement[element] = unmatched[element] > 1 ? AMBIGUOUS : at + 1;
      if (!isFirst || this.#placeOfElement[element] === AMBIGUOUS) ambiguous.add(at + 1);
      unmatched[element] -= 1;
      // An element may occur again only as often as it was appended.
      if (isFirst || unmatched[element] >= 0) continue;
      reader ??= this.#findLongestReader(key);
      const value = this.#lists.elements.at(element);
      const step = aborted.get(element)?.pop();
      if (step === undefined) this.#findings.duplicateElement(key, reader, value);
      else this.#findings.unexplained(key, reader, value, step);
    }
    // All keys share this array.
    this.#forEachStep(key, WRITE, (rank) => void (unmatched[this.#argument[rank]] = 0));
    for (const element of shown) unmatched[element] = 0;
    if (ambiguous.size > 0) this.#ambiguousPlaces.set(key, ambiguous);
  }

  #stepsOf(key: number): Int32Array {
    const { starts, places } = this.#groups;
    return places.subarray(starts[key], starts[key + 1]);
  }

  #makeVersions(key: number, state: ReadList): void {
    const longestRead = this.#indexLongestRead(key, state.longest.length);
    longestRead.versions[0] = this.#addVersion(this.#builder.begin(), NONE);
    let latest = NO_WRITER;
    for (let place = 1; place <= state.longest.length; place++) {
      const writer = this.#writerOf(longestRead.ranks[place]);
      const element = this.#lists.elements.idOf(state.longest[place - 1]);
      if (writer !== NO_WRITER && writer === latest) {
        longestRead.versions[place] = longestRead.versions[place - 1];
        this.#lastElement.set(longestRead.versions[place], element);
      } else longestRead.versions[place] = this.#addVersion(this.#builder.add(writer), element);
      latest = writer;
    }
    this.#builder.endOrder();
    this.#addUnread(key);
    this.#addReads(key, state, longestRead);
  }

  #addVersion(version: number, last: number): number {
    this.#lastElement.push(last);
    return version;
  }

  /** The transaction that did the step with this rank, if it took effect. */
  #writerOf(rank: number): number {
    if (rank === NONE) return NO_WRITER;
    const writer = this.#transactionAt[rank];
    return this.#transactions.tookEffect(writer) ? writer : NO_WRITER;
  }

  #indexLongestRead(key: number, length: number): LongestRead {
    const ranks = new Int32Array(length + 1).fill(NONE);
    const isIntermediate = new Uint8Array(length + 1);
    // The place of the previous append, and its transaction.
    let previous = NOT_SHOWN;
    let previousWriter = NONE;
    this.#forEachStep(key, WRITE, (rank, writer) => {
      const place = this.#placeOfAppend[rank];
      if (place === AMBIGUOUS) return;
      if (writer === previousWriter && !this.#transactions.hasAborted(writer)) {
        isIntermediate[previous] = 1;
        // Reads must show the appends of one transaction in order, and a later one only with the earlier ones.
        const isReversed = place > 0 && (previous === NOT_SHOWN || previous > place);
        if (isReversed && this.#transactions.tookEffect(writer)) this.#findings.reversedAppends(key, writer);
      }
      previous = place;
      previousWriter = writer;
      if (place === NOT_SHOWN) return;
      // If two steps appended the element, one of them aborted.
      if (this.#writerOf(ranks[place]) === NO_WRITER) ranks[place] = rank;
    });
    // An append that no read shows may have marked index 0, which is the empty list.
    isIntermediate[0] = 0;
    return { ranks, isIntermediate, versions: new Int32Array(length + 1) };
  }

  /** Adds the versions that took effect and that no read shows. */
  #addUnread(key: number): void {
    let latest = NO_WRITER;
    this.#forEachStep(key, WRITE, (rank, writer) => {
      if (this.#placeOfAppend[rank] !== NOT_SHOWN || !this.#transactions.tookEffect(writer)) return;
      if (writer === latest) this.#lastElement.set(this.#lastElement.length - 1, this.#argument[rank]);
      else this.#addVersion(this.#builder.add(writer), this.#argument[rank]);
      latest = writer;
    });
  }

  #addReads(key: number, state: ReadList, longestRead: LongestRead): void {
    const wrong = this.#wrongPlaces(key, longestRead);
    const ambiguous = this.#ambiguousPlaces.get(key);
    const hasStrays = state.strays.size > 0;
    const reference = hasStrays ? this.#buildStrayReference(key) : undefined;
    let reported = 0;
    this.#forEachStep(key, READ, (rank, reader) => {
      const stray = hasStrays ? state.strays.get(this.#stepAt(rank)) : undefined;
      const length = this.#argument[rank];
      const agreeingLength = stray === undefined ? length : sharedLength(stray, state.longest);
      if (reference !== undefined && stray !== undefined && agreeingLength < stray.length) {
        this.#reportStray(key, reader, stray, reference);
      }
      if (agreeingLength < length) return;
      // Each wrong element is reported once, for the first read that shows it.
      for (; reported < wrong.length && wrong[reported] <= length; reported++) {
        const place = wrong[reported];
        const step = this.#stepAt(longestRead.ranks[place]);
        this.#findings.unexplained(key, reader, state.longest[place - 1], step);
      }
      // The last element of this read was appended several times, so its writer is unknown.
      if (ambiguous?.has(length) === true) return;
      const writer = this.#writerOf(longestRead.ranks[length]);
      if (longestRead.isIntermediate[length] === 1 && writer !== NO_WRITER && writer !== reader) {
        this.#findings.intermediate(key, reader, writer, state.longest[length - 1]);
      } else this.#builder.read(reader, longestRead.versions[length], this.#stepAt(rank));
    });
    this.#reportFutureReads(key, state);
    if (wrong.length > 0) this.#reportDirtyUpdate(key, state, longestRead, wrong);
  }

  /** Places in the longest read with an element that no transaction appended, or only one that aborted. */
  #wrongPlaces(key: number, { ranks }: LongestRead): readonly number[] {
    const ambiguous = this.#ambiguousPlaces.get(key);
    const wrong: number[] = [];
    for (let place = 1; place < ranks.length; place++) {
      if (this.#writerOf(ranks[place]) === NO_WRITER && ambiguous?.has(place) !== true) wrong.push(place);
    }
    return wrong;
  }

  #buildStrayReference(key: number): StrayReference {
    const { elements, states } = this.#lists;
    const shown = new Set(states[key].longest.map((element) => elements.idOf(element)));
    const ranks = new Map<number, number>();
    this.#forEachStep(key, WRITE, (rank) => void ranks.set(this.#argument[rank], rank));
    const keepCommitted = filterCommitted(this.#transactions, this.#lists, this.#stepsOf(key));
    const committed = keepCommitted(states[key].longest);
    return { reader: this.#findLongestReader(key), shown, ranks, keepCommitted, committed };
  }

  /** A list that disagrees with the longest one tells nothing about the order, but its elements may be wrong too. */
  #reportStray(key: number, reader: number, list: List, reference: StrayReference): void {
    const { reader: other, shown, ranks, keepCommitted, committed } = reference;
    const { elements, states } = this.#lists;
    const isCommitted = forkOf(keepCommitted(list), committed) >= 0;
    this.#findings.incompatibleReads(key, reader, list, other, states[key].longest, isCommitted);
    for (const element of list) {
      const rank = ranks.get(elements.idOf(element)) ?? NONE;
      if (shown.has(elements.idOf(element)) || this.#writerOf(rank) !== NO_WRITER) continue;
      this.#findings.unexplained(key, reader, element, this.#stepAt(rank));
    }
  }

  /** A transaction that read the whole of the longest list. */
  #findLongestReader(key: number): number {
    const { longest, strays } = this.#lists.states[key];
    let found = NO_WRITER;
    this.#forEachStep(key, READ, (rank, reader) => {
      if (found !== NO_WRITER) return;
      const step = this.#stepAt(rank);
      const list = strays.get(step) ?? (this.#lists.valueOf(step) as List);
      if (equal(list, longest)) found = reader;
    });
    return found;
  }

  /** Reports the transactions that read an element before they appended it. */
  #reportFutureReads(key: number, { longest, strays }: ReadList): void {
    const { starts } = this.#groups;
    // The latest transaction that read the key, and the longest prefix of the longest read that it has seen.
    let reader = NO_WRITER;
    let seenLength = 0;
    for (let rank = starts[key]; rank < starts[key + 1]; rank++) {
      const transaction = this.#transactionAt[rank];
      if (this.#f[rank] === READ) {
        if (transaction !== reader) seenLength = 0;
        reader = transaction;
        const stray = strays.size === 0 ? undefined : strays.get(this.#stepAt(rank));
        const agreeingLength = stray === undefined ? Infinity : sharedLength(stray, longest);
        seenLength = Math.max(seenLength, Math.min(this.#argument[rank], agreeingLength));
      } else if (this.#f[rank] === WRITE && transaction === reader) {
        const place = this.#placeOfAppend[rank];
        if (place > 0 && place <= seenLength)
          this.#findings.futureRead(key, reader, this.#lists.elements.at(this.#argument[rank]));
      }
    }
  }

  /** Reports the first committed element after an aborted one: it builds on a write that never happened. */
  #reportDirtyUpdate(
    key: number,
    { longest }: ReadList,
    { ranks }: LongestRead,
    wrong: readonly number[],
  ): void {
    const aborted = wrong.find((place) => ranks[place] !== NONE);
    if (aborted === undefined) return;
    for (let place = aborted + 1; place < ranks.length; place++) {
      const writer = this.#writerOf(ranks[place]);
      if (writer === NO_WRITER) continue;
      const abortedWriter = this.#transactionAt[ranks[aborted]];
      this.#findings.dirtyUpdate(key, abortedWriter, longest[aborted - 1], writer, longest[place - 1]);
      return;
    }
  }
}
