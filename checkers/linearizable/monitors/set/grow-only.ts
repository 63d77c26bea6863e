/**
 * Decides linearizability of a set with adds and reads of the whole set, without removes. Each read must include
 * every smaller one. So the reads form levels, and the level of an element is that of the smallest read that contains
 * it.
 *
 * The monitor always decides, even if an element is added several times, because only the first add changes the set.
 * This can be the add that was invoked first: it can take effect before the others, and there is no other constraint
 * on it. The others change nothing, so they *float*: they may take effect at any later time (list/ranks.ts).
 *
 * Elements that no read contains were added after all reads. A crashed add of such an element is left out.
 */
import type { Json } from '../../../../harness/base/json.ts';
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
} from '../list/ranks.ts';
import { inapplicable, invalid, type Monitor, type MonitorVerdict } from '../monitor.ts';
import { SmallNumbers } from '../register/numbers.ts';

const NONE = -1;
const INITIAL_LEVEL = 0;

/** A monitor for models whose state is the list of the elements in canonical form. */
export const growOnlySetMonitor: Monitor = {
  name: 'set-inclusions',
  check(calls, initial) {
    if (!isTexts(initial)) return inapplicable('the state is not a list of elements');
    const numbers = new SmallNumbers(calls.values, calls.length);
    try {
      return new SetCheck(calls, numbers).check(initial);
    } finally {
      numbers.release();
    }
  },
};

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

/** A distinct result, which one or more reads returned. */
interface ReadResult {
  /** One of these reads. */
  readonly call: number;
  /** Small numbers of the elements. A typed array, because all reads together can have millions. */
  readonly elements: Int32Array;
}

class SetCheck {
  readonly #calls: Calls;
  readonly #numbers: SmallNumbers;
  readonly #adds: number[] = [];
  readonly #reads: number[] = [];
  /** For each element, the add that was invoked first, or NONE. */
  #firstAdd = new Int32Array(0);
  /** For each element, its level. NONE if neither the initial set nor a read contains it. */
  #levelOf = new Int32Array(0);
  #levelledCount = 0;
  /** A result of each level. INITIAL_LEVEL has none if no read returned the initial set. */
  readonly #resultOfLevel: (ReadResult | undefined)[] = [undefined];
  /** The level of each result of a read, by the id of its value. */
  readonly #levelOfResult = new Map<number, number>();
  readonly #rank: Int32Array;
  readonly #floats: Uint8Array;

  constructor(calls: Calls, numbers: SmallNumbers) {
    this.#calls = calls;
    this.#numbers = numbers;
    this.#rank = new Int32Array(calls.length).fill(UNRANKED);
    this.#floats = new Uint8Array(calls.length);
  }

  check(initial: readonly string[]): MonitorVerdict {
    const why = this.#collect();
    if (why !== undefined) return inapplicable(why);
    const initialElements = initial.map((text) => this.#numbers.ofValue(JSON.parse(text) as Json));
    const wrong = this.#findLevels(initialElements, this.#distinctResults());
    if (wrong !== undefined) return wrong;
    this.#rankCalls();
    const rankCount = updateRank(this.#resultOfLevel.length) + 1;
    const ranks = { calls: this.#calls, rank: this.#rank, isFloating: this.#floats, rankCount };
    const inversion = findInversion(ranks);
    if (inversion !== undefined) return this.#explain(inversion.early, inversion.late);
    return { valid: true, order: () => orderByRank(ranks) };
  }

  /** Separates adds and reads. Returns a reason if there are other calls. */
  #collect(): string | undefined {
    const { functions, values, columns } = this.#calls;
    const adds = functions.map((f) => f === 'add');
    const reads = functions.map((f) => f === 'read');
    for (let call = 0; call < this.#calls.length; call++) {
      const f = columns.f[call];
      if (adds[f]) {
        this.#adds.push(call);
        this.#numbers.of(columns.argument[call]);
      } else if (!reads[f]) {
        return `a grow-only set does not support ${functions[f]}`;
      } else if (columns.returned[call] !== NEVER) {
        const list = values.at(columns.result[call]);
        if (!Array.isArray(list)) return `the read ${show(list)} is not a list`;
        this.#reads.push(call);
      }
    }
    return undefined;
  }

  #distinctResults(): ReadResult[] {
    const { values, columns } = this.#calls;
    const results = new Map<number, ReadResult>();
    for (const call of this.#reads) {
      const id = columns.result[call];
      if (results.has(id)) continue;
      const list = values.at(id) as readonly Json[];
      const elements = new Int32Array(list.length);
      list.forEach((item, at) => (elements[at] = this.#numbers.ofValue(item)));
      results.set(id, { call, elements });
    }
    return [...results.values()];
  }

  /** Assigns levels. Fails if a result does not include a smaller one, or if an element was never added. */
  #findLevels(
    initialElements: readonly number[],
    results: readonly ReadResult[],
  ): MonitorVerdict | undefined {
    this.#firstAdd = this.#findFirstAdds();
    this.#levelOf = new Int32Array(this.#numbers.count).fill(NONE);
    for (const element of initialElements) this.#levelOf[element] = INITIAL_LEVEL;
    this.#levelledCount = initialElements.length;
    for (const readResult of distinctBySize(results, this.#numbers.count)) {
      const fresh = this.#newElementsIn(readResult);
      // The result must contain all elements that have a level already.
      if (readResult.elements.length - fresh.length < this.#levelledCount)
        return this.#explainMissing(readResult, fresh);
      // New elements begin a new level. Otherwise the result belongs to the last one.
      if (fresh.length > 0) this.#resultOfLevel.push(readResult);
      else this.#resultOfLevel[this.#resultOfLevel.length - 1] ??= readResult;
      const level = this.#resultOfLevel.length - 1;
      for (const element of fresh) {
        if (this.#firstAdd[element] === NONE) {
          return invalid([readResult.call], `${this.#show(element)} was read, but nothing added it`);
        }
        this.#levelOf[element] = level;
      }
      this.#levelledCount += fresh.length;
      this.#levelOfResult.set(this.#calls.columns.result[readResult.call], level);
    }
    return undefined;
  }

  /** The elements that no smaller result contains. */
  #newElementsIn({ elements }: ReadResult): number[] {
    const fresh: number[] = [];
    for (const element of elements) if (this.#levelOf[element] === NONE) fresh.push(element);
    return fresh;
  }

  #findFirstAdds(): Int32Array<ArrayBuffer> {
    const { argument } = this.#calls.columns;
    const first = new Int32Array(this.#numbers.count).fill(NONE);
    for (const add of this.#adds) {
      const element = this.#numbers.of(argument[add]);
      if (first[element] === NONE) first[element] = add;
    }
    return first;
  }

  /** The result lacks an element of a smaller result or of the initial set. */
  #explainMissing(readResult: ReadResult, fresh: readonly number[]): MonitorVerdict {
    const has = new Set(readResult.elements);
    const lost = [...this.#levelOf.keys()].findIndex(
      (element) => this.#levelOf[element] !== NONE && !has.has(element),
    );
    const missing = this.#show(lost);
    if (this.#levelOf[lost] === INITIAL_LEVEL)
      return invalid([readResult.call], `a read is missing ${missing}, which was there from the start`);
    // This result is at least as large as the one before, so it has another element in place of the lost one.
    const smaller = this.#resultOfLevel.at(-1);
    const gained = fresh[0];
    return invalid(
      [readResult.call, smaller?.call ?? NONE, this.#firstAdd[lost], this.#firstAdd[gained]],
      `one read has ${missing} without ${this.#show(gained)}, another has it the other way round`,
    );
  }

  /** Adds of a level take effect after the reads of the level below, and before the reads of their own. */
  #rankCalls(): void {
    const { argument, result, returned } = this.#calls.columns;
    for (const read of this.#reads) this.#rank[read] = readRank(this.#levelOfResult.get(result[read]) ?? 0);
    for (const add of this.#adds) {
      const element = this.#numbers.of(argument[add]);
      const level = this.#levelOf[element];
      const isFirst = this.#firstAdd[element] === add && level !== INITIAL_LEVEL;
      // A crashed add is needed only as the first add of an element that was read.
      if (returned[add] === NEVER && (level === NONE || !isFirst)) continue;
      this.#rank[add] = updateRank(level === NONE ? this.#resultOfLevel.length : level);
      if (!isFirst) this.#floats[add] = 1;
    }
  }

  /** `early` returned before `late` was invoked, but the reads put it after `late`. */
  #explain(early: number, late: number): MonitorVerdict {
    const isEarlyRead = isReadRank(this.#rank[early]);
    const isLateRead = isReadRank(this.#rank[late]);
    if (isEarlyRead && isLateRead) {
      const lateElements = new Set(this.#resultAt(late)?.elements);
      const lost = this.#resultAt(early)?.elements.find((element) => !lateElements.has(element)) ?? NONE;
      const reason = `the read is missing ${this.#show(lost)}, which an earlier read returned`;
      return invalid([early, late, this.#firstAdd[lost]], reason);
    }
    if (isEarlyRead)
      return invalid([early, late], `${this.#showAdded(late)} was read before its addition began`);
    const added = this.#showAdded(early);
    if (isLateRead)
      return invalid([early, late], `the read is missing ${added}, which was added before it began`);
    return invalid(
      [early, late, this.#resultAt(late)?.call ?? NONE],
      `${this.#showAdded(late)} was read without ${added}, which was added first`,
    );
  }

  /** A result of the level that this call has read or led to. */
  #resultAt(call: number): ReadResult | undefined {
    return this.#resultOfLevel[levelOfRank(this.#rank[call])];
  }

  #showAdded(add: number): string {
    return show(this.#calls.values.at(this.#calls.columns.argument[add]));
  }

  #show(element: number): string {
    return show(this.#numbers.at(element));
  }
}

/** Removes duplicate elements from each result in place, and sorts the results by size. Elements are below `count`. */
function distinctBySize(results: readonly ReadResult[], count: number): ReadResult[] {
  const lastSeenIn = new Int32Array(count).fill(NONE);
  const distinct = results.map(({ call, elements }, resultIndex) => {
    let kept = 0;
    for (const element of elements) {
      if (lastSeenIn[element] === resultIndex) continue;
      lastSeenIn[element] = resultIndex;
      elements[kept++] = element;
    }
    return { call, elements: elements.subarray(0, kept) };
  });
  return distinct.sort((a, b) => a.elements.length - b.elements.length);
}
