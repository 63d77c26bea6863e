/**
 * Decides linearizability of a list with appends and reads of the whole list. The longest read gives the order of all
 * appends that were read, and the length of every other read tells how many appends precede it. The monitor needs
 * each element that was read to be appended by a single call.
 *
 * So each call has a rank (ranks.ts), with the length of the list as its level. Completed appends that no read shows
 * come last. Crashed ones are left out.
 */
import { equal, type Json } from '../../../../harness/base/json.ts';
import { show } from '../../../../harness/history/words.ts';
import { type Calls, NEVER } from '../../calls.ts';
import {
  findInversion,
  isReadRank,
  levelOfRank,
  orderByRank,
  readRank,
  UNRANKED,
  updateRank,
} from './ranks.ts';
import { inapplicable, invalid, type Monitor, type MonitorVerdict } from '../monitor.ts';
import { SmallNumbers } from '../register/numbers.ts';

type List = readonly Json[];

interface Read {
  readonly call: number;
  readonly list: List;
}

const NONE = -1;
/** Stands for the append of an element of the initial list. */
const INITIAL = -2;

/** A monitor for models whose state is the list. */
export const listMonitor: Monitor = {
  name: 'list-prefixes',
  check(calls, initial) {
    if (!Array.isArray(initial)) return inapplicable('the state is not a list');
    return new ListCheck(calls, initial as List).check();
  },
};

class ListCheck {
  readonly #calls: Calls;
  readonly #initial: List;
  readonly #appends: number[] = [];
  readonly #reads: Read[] = [];
  #longest: Read;
  /** For each position of the longest list, the call that appended its element. */
  readonly #appendAt: number[] = [];
  readonly #rank: Int32Array;

  constructor(calls: Calls, initial: List) {
    this.#calls = calls;
    this.#initial = initial;
    this.#longest = { call: NONE, list: initial };
    this.#rank = new Int32Array(calls.length).fill(UNRANKED);
  }

  check(): MonitorVerdict {
    const why = this.#collect();
    if (why !== undefined) return inapplicable(why);
    return this.#compareReads() ?? this.#findAppends() ?? this.#decide();
  }

  /** Separates appends and reads. Returns a reason if there are other calls. */
  #collect(): string | undefined {
    const { functions, values, columns } = this.#calls;
    const appends = functions.map((f) => f === 'append');
    const reads = functions.map((f) => f === 'read');
    for (let call = 0; call < this.#calls.length; call++) {
      const f = columns.f[call];
      if (appends[f]) {
        this.#appends.push(call);
      } else if (!reads[f]) {
        return `a list does not support ${functions[f]}`;
      } else if (columns.returned[call] !== NEVER) {
        const list = values.at(columns.result[call]) ?? [];
        if (!Array.isArray(list)) return `the read ${show(list)} is not a list`;
        this.#reads.push({ call, list: list as List });
        if (list.length > this.#longest.list.length) this.#longest = { call, list: list as List };
      }
    }
    return undefined;
  }

  /** Checks that the initial list and every read are prefixes of the longest read. Ranks the reads. */
  #compareReads(): MonitorVerdict | undefined {
    const longest = this.#longest;
    const wrongStart = (call: number): MonitorVerdict =>
      invalid([call], `a read does not begin with ${show(this.#initial)}, the initial contents of the list`);
    if (firstDifference(this.#initial, longest.list) !== undefined) return wrongStart(longest.call);
    const compared = new Set<List>([longest.list]);
    for (const { call, list } of this.#reads) {
      this.#rank[call] = readRank(list.length);
      if (list.length < this.#initial.length) return wrongStart(call);
      // Equal values are the same object, so this skips repeated results.
      if (compared.has(list)) continue;
      compared.add(list);
      const place = firstDifference(list, longest.list);
      if (place === undefined) continue;
      const inRead = list[place];
      const inLongest = longest.list[place];
      const appends = this.#appends.filter((append) =>
        [inRead, inLongest].some((item) => equal(item, this.#element(append))),
      );
      return invalid(
        [call, longest.call, ...appends.slice(0, 2)],
        `at position ${place} one read has ${show(inRead)} and another has ${show(inLongest)}`,
      );
    }
    return undefined;
  }

  /** Checks that each element of the longest read was appended once. Ranks the appends. */
  #findAppends(): MonitorVerdict | undefined {
    const { values, columns } = this.#calls;
    const { list } = this.#longest;
    const numbers = new SmallNumbers(values, list.length + this.#appends.length);
    try {
      const appendOf = new Int32Array(list.length + this.#appends.length).fill(NONE);
      const repeated = new Uint8Array(appendOf.length);
      for (const append of this.#appends) {
        const element = numbers.of(columns.argument[append]);
        if (appendOf[element] !== NONE) repeated[element] = 1;
        appendOf[element] = append;
        // An append comes last, unless `#rankAppends` finds its element in the longest read.
        if (columns.returned[append] !== NEVER) this.#rank[append] = updateRank(list.length + 1);
      }
      const elements = list.map((item) => numbers.ofValue(item));
      return this.#rankAppends(elements, appendOf, repeated);
    } finally {
      numbers.release();
    }
  }

  #rankAppends(
    elements: readonly number[],
    appendOf: Int32Array,
    repeated: Uint8Array,
  ): MonitorVerdict | undefined {
    const { list, call } = this.#longest;
    const placed = new Set<number>();
    for (const [place, element] of elements.entries()) {
      const item = show(list[place]);
      const append = appendOf[element];
      const isInitial = place < this.#initial.length;
      if (repeated[element] === 1) return inapplicable(`${item} is appended more than once`);
      const repeatsInitial = isInitial ? append !== NONE : append === INITIAL;
      if (repeatsInitial) return inapplicable(`${item} is in the list initially and appears again`);
      if (isInitial) {
        appendOf[element] = INITIAL;
        this.#appendAt.push(INITIAL);
        continue;
      }
      if (append === NONE) return invalid([call], `${item} was read, but nothing appended it`);
      if (placed.has(append)) return invalid([append, call], `${item} was read twice, but appended once`);
      this.#appendAt.push(append);
      placed.add(append);
      this.#rank[append] = updateRank(place + 1);
    }
    return undefined;
  }

  #decide(): MonitorVerdict {
    const rankCount = updateRank(this.#longest.list.length + 1) + 1;
    const ranks = { calls: this.#calls, rank: this.#rank, rankCount };
    const inversion = findInversion(ranks);
    return inversion === undefined
      ? { valid: true, order: () => orderByRank(ranks) }
      : this.#explain(inversion.early, inversion.late);
  }

  /** `early` returned before `late` was invoked, but the reads put it after `late`. */
  #explain(early: number, late: number): MonitorVerdict {
    const isEarlyRead = isReadRank(this.#rank[early]);
    const isLateRead = isReadRank(this.#rank[late]);
    if (isEarlyRead && isLateRead) {
      const lost = this.#appendAt[levelOfRank(this.#rank[late])];
      const reason = `the read is missing ${show(this.#element(lost))}, which an earlier read returned`;
      return invalid([early, late, lost], reason);
    }
    if (isEarlyRead)
      return invalid([early, late], `${show(this.#element(late))} was read before its append began`);
    const element = show(this.#element(early));
    if (isLateRead)
      return invalid([early, late], `the read is missing ${element}, which was appended before it began`);
    // The shortest read that proves the order: it shows `early` after `late`, or shows `late` without `early`.
    const lengthWithLate = levelOfRank(this.#rank[late]);
    const lengthWithBoth = levelOfRank(this.#rank[early]);
    const lengthNeeded = lengthWithBoth <= this.#longest.list.length ? lengthWithBoth : lengthWithLate;
    const witnesses = this.#reads.filter(({ list }) => list.length >= lengthNeeded);
    const shortest = witnesses.reduce((a, b) => (b.list.length < a.list.length ? b : a), this.#longest);
    return invalid(
      [early, late, shortest.call],
      `${show(this.#element(late))} was read without ${element} before it, although that element was appended first`,
    );
  }

  #element(append: number): Json {
    return this.#calls.values.at(this.#calls.columns.argument[append]);
  }
}

/** The first position at which the lists differ; undefined if `list` is a prefix of `longer`. */
function firstDifference(list: List, longer: List): number | undefined {
  for (let place = 0; place < list.length; place++) {
    if (place >= longer.length || !equal(list[place] ?? null, longer[place] ?? null)) return place;
  }
  return undefined;
}
