/**
 * An account records which crashed calls a configuration has used. Two kinds implement `CrashAccounts`:
 *
 * - *exact*: the number of used calls of each class. Fewer are better.
 * - *relaxed*: crashed calls may be used any number of times, and only the total is counted. More configurations
 *   are comparable in this way, so the search stays small with many crashed calls. If even a relaxed search finds
 *   no order, there is none. If it finds an order that uses no crashed call twice, that is an order. Otherwise
 *   nothing is known, but the next pass can count the overdrawn classes exactly (refining.ts).
 */
import { getOrInsert } from '../../../harness/base/collections.ts';
import { StepTable, NOT_STORED } from '../step-table.ts';

/** The result of `use` if all calls of the class are used up. */
export const USED_UP = -1;
/** The account of a configuration that has used no crashed call. */
export const NONE_USED = 0;

export interface CrashAccounts {
  /**
   * The account after one more use of the class with this index, or USED_UP. `invoked` is the number of calls of
   * this class that have been invoked.
   */
  use(account: number, index: number, invoked: number): number;
  /** Whether everything that is possible with account `b` is possible with `a`. */
  dominates(a: number, b: number): boolean;
}

/** Accounts that can tell whether an order uses each crashed call at most once. */
export interface CountingAccounts extends CrashAccounts {
  /** The classes of which the account used more calls than there were. */
  overdrawn(account: number): readonly number[];
}

/** Counts the used calls of each class. */
export class ExactAccounts implements CountingAccounts {
  /** An account is an index in this list. Its counts end at the last class that it has used. */
  readonly #counts: (readonly number[])[] = [[]];
  readonly #ids = new Map<string, number>([['', NONE_USED]]);
  readonly #useCache = new StepTable();

  use(account: number, index: number, invoked: number): number {
    const counts: readonly (number | undefined)[] = this.#counts[account];
    const used = counts[index] ?? 0;
    if (used >= invoked) return USED_UP;
    const known = this.#useCache.get(account, index);
    if (known !== NOT_STORED) return known;
    const next = Array.from({ length: Math.max(counts.length, index + 1) }, (_, at) => counts[at] ?? 0);
    next[index] = used + 1;
    const id = this.idOf(next);
    this.#useCache.set(account, index, id);
    return id;
  }

  dominates(a: number, b: number): boolean {
    if (a === b || a === NONE_USED) return true;
    const other: readonly (number | undefined)[] = this.#counts[b];
    return this.#counts[a].every((used, index) => used <= (other[index] ?? 0));
  }

  overdrawn(): readonly number[] {
    return [];
  }

  /** The number of used calls of each class. */
  countsOf(account: number): readonly number[] {
    return this.#counts[account];
  }

  idOf(counts: readonly number[]): number {
    return getOrInsert(this.#ids, counts.join(), () => this.#counts.push(counts) - 1);
  }
}

/** A relaxed account: the last use of a crashed call, and the account `before` it. */
interface CrashUse {
  readonly before: number;
  readonly index: number;
  /** Number of uses of this class, including this one. */
  readonly count: number;
  readonly isOverdrawn: boolean;
  /** The cost of this use and all earlier ones. */
  readonly cost: number;
  /** The exact account of the uses of scarce classes. */
  readonly exact: number;
}

/** The cost of using more calls of a class than there are. Other uses cost 1, so a search prefers legal orders. */
const OVERDRAFT_COST = 1000;

/** Counts the uses of scarce classes exactly, and all others together. */
export class RelaxedAccounts implements CountingAccounts {
  readonly #scarce: readonly number[];
  readonly #exact = new ExactAccounts();
  readonly #uses: CrashUse[] = [
    { before: NONE_USED, index: -1, count: 0, isOverdrawn: false, cost: 0, exact: NONE_USED },
  ];

  constructor(scarce: readonly number[] = []) {
    this.#scarce = scarce;
  }

  use(account: number, index: number, invoked: number): number {
    const uses = this.#uses;
    const scarceIndex = this.#scarce.indexOf(index);
    const exact =
      scarceIndex === -1 ? uses[account].exact : this.#exact.use(uses[account].exact, scarceIndex, invoked);
    if (exact === USED_UP) return USED_UP;
    // The accounts form a linked list. Find the previous use of this class in it.
    let previousUse = account;
    while (previousUse !== NONE_USED && uses[previousUse].index !== index)
      previousUse = uses[previousUse].before;
    const count = uses[previousUse].count + 1;
    const isOverdrawn = count > invoked;
    const cost = uses[account].cost + (isOverdrawn ? OVERDRAFT_COST : 1);
    return uses.push({ before: account, index, count, isOverdrawn, cost, exact }) - 1;
  }

  dominates(a: number, b: number): boolean {
    const useA = this.#uses[a];
    const useB = this.#uses[b];
    // With the same scarce calls, the cheaper account wins. That is sound, because the cost never forbids a move.
    return useA.exact === useB.exact ? useA.cost <= useB.cost : this.#exact.dominates(useA.exact, useB.exact);
  }

  overdrawn(account: number): readonly number[] {
    const classes = new Set<number>();
    for (let at = account; at !== NONE_USED; at = this.#uses[at].before) {
      if (this.#uses[at].isOverdrawn) classes.add(this.#uses[at].index);
    }
    return [...classes];
  }
}

/**
 * Accounts that count nothing, so crashed calls may be used any number of times. If a search with them finds no order,
 * there is none. If it finds one, that proves nothing.
 */
export const unlimitedAccounts: CrashAccounts = {
  use: () => NONE_USED,
  dominates: () => true,
};
