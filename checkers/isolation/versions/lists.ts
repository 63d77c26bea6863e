/**
 * Lists that are appended to and read whole, as in Jepsen's list-append workload. Each element is appended once to its
 * list, so a read shows which appends came before, and in which order. All reads of a list must be prefixes of the
 * longest one. So only the longest read is kept, and each other read is just a length.
 *
 * A transaction that appended to a list sees its own elements at the end. The length of a read does not count them: it
 * tells what the transaction saw of others.
 */
import { UsageError } from '../../../harness/base/errors.ts';
import { equal, type Json } from '../../../harness/base/json.ts';
import { Values } from '../../common/values.ts';
import { show } from '../../../harness/history/words.ts';
import { listVersions } from './list-versions.ts';
import type { List, ReadList, ReadLists } from './read-lists.ts';
import { nameOfKey } from './read-findings.ts';
import { READ, WRITE, type Contents, type Transactions } from './transactions.ts';
import type { Versions } from './versions.ts';
import { showDifference, showElements } from '../../common/excerpt.ts';

const EMPTY: List = [];
const NO_ELEMENTS: Json[] = [];
/** `readLength` of a list that the transaction has not read yet. */
const UNREAD = -1;

/** A list as the history shows it, and what the current transaction did to it. */
interface ListState extends ReadList {
  transaction: number;
  /** The length of the transaction's latest read, without its own elements. */
  readLength: number;
  /** That read, if it disagrees with the longest read. */
  strayRead: List | undefined;
  readStep: number;
  /** The elements that the transaction has appended so far. */
  ownAppends: Json[];
}

export class Lists implements Contents, ReadLists {
  readonly #transactions: Transactions;
  readonly elements = new Values();
  readonly states: ListState[] = [];
  /** The results of reads that cannot be reconstructed from their length, by step. */
  readonly #storedReads = new Map<number, List>();

  constructor(transactions: Transactions) {
    this.#transactions = transactions;
  }

  write(transaction: number, key: number, value: Json): void {
    this.#transactions.addStep(transaction, key, WRITE, this.elements.idOf(value));
    const state = this.#switchTo(transaction, key);
    // An empty `ownAppends` is the shared NO_ELEMENTS, so that a transaction that only reads allocates nothing.
    if (state.ownAppends.length === 0) state.ownAppends = [value];
    else state.ownAppends.push(value);
  }

  read(transaction: number, key: number, value: Json): void {
    if (!Array.isArray(value ?? EMPTY)) {
      const index = this.#transactions.invoked.at(transaction);
      throw new UsageError(
        `operation ${index} read ${show(value)} from a list; expected a list of elements, or nil`,
      );
    }
    const list = (value ?? EMPTY) as List;
    const state = this.#switchTo(transaction, key);
    const { ownAppends } = state;
    const endsWithOwnAppends =
      list.length >= ownAppends.length && containsAt(list, ownAppends, list.length - ownAppends.length);
    if (!endsWithOwnAppends) this.#reportMissedAppend(transaction, key, state, list);
    const length = endsWithOwnAppends ? list.length - ownAppends.length : list.length;
    const agrees = extendLongest(state, list);
    const step = this.#transactions.addStep(transaction, key, READ, length);
    const strayRead = agrees ? undefined : list.slice(0, length);
    const isSameAsBefore = state.readLength === length && equal(state.strayRead ?? null, strayRead ?? null);
    if (endsWithOwnAppends && state.readLength !== UNREAD && !isSameAsBefore)
      this.#reportChangedRead(transaction, key, state, list);
    state.readLength = length;
    state.strayRead = strayRead;
    state.readStep = step;
    if (!endsWithOwnAppends || strayRead !== undefined) this.#storedReads.set(step, list);
    if (!agrees) state.strays.set(step, list);
  }

  versions(): Versions {
    return listVersions(this.#transactions, this);
  }

  replaceLongest(key: number, longest: List, steps: Iterable<number>): void {
    for (const step of steps) this.#storedReads.set(step, this.valueOf(step) as List);
    this.states[key].longest = [...longest];
  }

  valueOf(step: number): Json {
    const { steps, firstStep } = this.#transactions;
    const argument = steps.argument.at(step);
    if (steps.f.at(step) === WRITE) return this.elements.at(argument);
    const stored = this.#storedReads.get(step);
    if (stored !== undefined) return stored;
    const key = steps.key.at(step);
    const own: Json[] = [];
    for (let earlier = firstStep.at(steps.transaction.at(step)); earlier < step; earlier++) {
      const isOwn = steps.f.at(earlier) === WRITE && steps.key.at(earlier) === key;
      if (isOwn) own.push(this.elements.at(steps.argument.at(earlier)));
    }
    return [...this.states[key].longest.slice(0, argument), ...own];
  }

  /** The list's state, reset if this is the transaction's first step on it. Transactions are recorded one by one. */
  #switchTo(transaction: number, key: number): ListState {
    while (this.states.length <= key) this.states.push(newState());
    const state = this.states[key];
    if (state.transaction !== transaction) {
      state.transaction = transaction;
      state.readLength = UNREAD;
      state.strayRead = undefined;
      state.ownAppends = NO_ELEMENTS;
    }
    return state;
  }

  #reportMissedAppend(transaction: number, key: number, { ownAppends }: ListState, list: List): void {
    this.#transactions.findings.add('internal', ['monotonic-atomic-view'], [transaction], () => {
      const name = nameOfKey(this.#transactions.keys.at(key));
      const result = showElements(list, ownAppends.slice(-1));
      return `T1 appended ${show(ownAppends.at(-1))} to ${name}, and then read ${result}`;
    });
  }

  #reportChangedRead(transaction: number, key: number, state: ListState, list: List): void {
    this.#transactions.findings.add('internal', ['read-atomic'], [transaction], () => {
      const name = nameOfKey(this.#transactions.keys.at(key));
      const before = this.valueOf(state.readStep);
      if (equal(before, list))
        return `T1 read ${show(list)} from ${name} both before and after it appended ${show(state.ownAppends.at(-1))}`;
      const later = showDifference(list, before);
      return `T1 read ${showDifference(before, list)} from ${name}, and later in the same transaction ${later}`;
    });
  }
}

function newState(): ListState {
  return {
    longest: [],
    strays: new Map(),
    transaction: -1,
    readLength: UNREAD,
    strayRead: undefined,
    readStep: -1,
    ownAppends: NO_ELEMENTS,
  };
}

/** Whether the list has these items from `start` on. */
function containsAt(list: List, items: List, start: number): boolean {
  for (let place = 0; place < items.length; place++) {
    if (list[start + place] !== items[place] && !equal(list[start + place], items[place])) return false;
  }
  return true;
}

/** Whether the list agrees with the longest read. If so and the list is longer, it extends the longest read. */
function extendLongest({ longest }: ListState, list: List): boolean {
  const shared = Math.min(list.length, longest.length);
  for (let place = 0; place < shared; place++) {
    if (list[place] !== longest[place] && !equal(list[place], longest[place])) return false;
  }
  for (let place = shared; place < list.length; place++) longest.push(list[place]);
  return true;
}
