/**
 * Decides linearizability of a set with adds and reads of the whole set, without removes. Each read must include
 * every smaller one. So the reads form levels, and the level of an element is that of the smallest read that contains
 * it.
 *
 * The monitor always decides, even if an element is added several times, because only the first add changes the set.
 * This can be the add that was invoked first: it can take effect before the others, and there is no other constraint
 * on it. The others float (list/ranks.ts).
 *
 * Elements that no read contains were added after all reads. A crashed add of such an element is left out.
 */
import type { Json } from '../../../../harness/base/json.ts';
import { show } from '../../../../harness/history/words.ts';
import { type Calls, NEVER } from '../../calls.ts';
import { findInversion, orderByRank, type Ranks, UNRANKED } from '../list/ranks.ts';
import { inapplicable, invalid, type Monitor, type MonitorVerdict } from '../monitor.ts';
import { SmallNumbers } from '../register/numbers.ts';

const NONE = -1;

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

/** A reading is a distinct result, which one or more reads returned. */
interface Reading {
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
  /** For each element, its level: 0 if the initial set contains it, NONE if no read does. */
  #levelOf = new Int32Array(0);
  /** How many elements have a level. */
  #levelled = 0;
  /** A reading of each level. Level 0, the initial set, may have none. */
  readonly #readings: (Reading | undefined)[] = [undefined];
  /** The level of each result of a read, by its number. */
  readonly #levelRead = new Map<number, number>();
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
    const started = initial.map((text) => this.#numbers.ofValue(JSON.parse(text) as Json));
    const wrong = this.#findLevels(started, this.#numberReadings());
    if (wrong !== undefined) return wrong;
    this.#rankCalls();
    const ranks: Ranks = {
      calls: this.#calls,
      rank: this.#rank,
      floats: this.#floats,
      ranks: 2 * this.#readings.length + 1,
    };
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

  /** The distinct results of reads. */
  #numberReadings(): Reading[] {
    const { values, columns } = this.#calls;
    const readings = new Map<number, Reading>();
    for (const call of this.#reads) {
      const id = columns.result[call];
      if (readings.has(id)) continue;
      const list = values.at(id) as readonly Json[];
      const elements = new Int32Array(list.length);
      list.forEach((item, at) => (elements[at] = this.#numbers.ofValue(item)));
      readings.set(id, { call, elements });
    }
    return [...readings.values()];
  }

  /** Assigns levels. Fails if a reading does not include a smaller one, or if an element was never added. */
  #findLevels(started: readonly number[], readings: readonly Reading[]): MonitorVerdict | undefined {
    this.#firstAdd = this.#findFirstAdds();
    this.#levelOf = new Int32Array(this.#numbers.count).fill(NONE);
    for (const element of started) this.#levelOf[element] = 0;
    this.#levelled = started.length;
    for (const reading of bySize(readings, this.#numbers.count)) {
      const fresh = this.#freshIn(reading);
      if (reading.elements.length - fresh.length < this.#levelled)
        return this.#explainMissing(reading, fresh);
      if (fresh.length > 0) this.#readings.push(reading);
      else this.#readings[this.#readings.length - 1] ??= reading;
      const level = this.#readings.length - 1;
      for (const element of fresh) {
        if (this.#firstAdd[element] === NONE) {
          return invalid([reading.call], `${this.#show(element)} was read, but nothing added it`);
        }
        this.#levelOf[element] = level;
      }
      this.#levelled += fresh.length;
      this.#levelRead.set(this.#calls.columns.result[reading.call], level);
    }
    return undefined;
  }

  /** The elements that no smaller reading contains. */
  #freshIn({ elements }: Reading): number[] {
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

  /** The reading lacks an element of a smaller reading or of the initial set. */
  #explainMissing(reading: Reading, fresh: readonly number[]): MonitorVerdict {
    const has = new Set(reading.elements);
    const lost = [...this.#levelOf.keys()].findIndex(
      (element) => this.#levelOf[element] !== NONE && !has.has(element),
    );
    if (this.#levelOf[lost] === 0)
      return invalid([reading.call], `a read is missing ${this.#show(lost)}, which was there from the start`);
    const smaller = this.#readings.at(-1);
    const gained = fresh[0];
    return invalid(
      [reading.call, smaller?.call ?? NONE, this.#firstAdd[lost], this.#firstAdd[gained]],
      `one read has ${this.#show(lost)} without ${this.#show(gained)}, another has it the other way round`,
    );
  }

  /** Adds of a level take effect after the reads of the level below, and before the reads of their own. */
  #rankCalls(): void {
    const { argument, result, returned } = this.#calls.columns;
    for (const read of this.#reads) this.#rank[read] = 2 * (this.#levelRead.get(result[read]) ?? 0) + 1;
    for (const add of this.#adds) {
      const element = this.#numbers.of(argument[add]);
      const level = this.#levelOf[element];
      const isFirst = this.#firstAdd[element] === add && level !== 0;
      if (returned[add] === NEVER && (level === NONE || !isFirst)) continue;
      this.#rank[add] = 2 * (level === NONE ? this.#readings.length : level);
      if (!isFirst) this.#floats[add] = 1;
    }
  }

  /** `early` returned before `late` was invoked, but the reads put it after `late`. */
  #explain(early: number, late: number): MonitorVerdict {
    if (this.#isRead(late)) {
      if (!this.#isRead(early)) {
        return invalid(
          [early, late],
          `the read is missing ${this.#element(early)}, which was added before it began`,
        );
      }
      const [seen, lacking] = [this.#readings[this.#level(early)], this.#readings[this.#level(late)]];
      const has = new Set(lacking?.elements);
      const lost = seen?.elements.find((element) => !has.has(element)) ?? NONE;
      const add = this.#firstAdd[lost];
      return invalid(
        [early, late, add],
        `the read is missing ${this.#show(lost)}, which an earlier read returned`,
      );
    }
    if (this.#isRead(early)) {
      return invalid([early, late], `${this.#element(late)} was read before its addition began`);
    }
    return invalid(
      [early, late, this.#readings[this.#level(late)]?.call ?? NONE],
      `${this.#element(late)} was read without ${this.#element(early)}, which was added first`,
    );
  }

  #isRead(call: number): boolean {
    return this.#rank[call] % 2 === 1;
  }

  #level(call: number): number {
    return this.#rank[call] >> 1;
  }

  #element(add: number): string {
    return show(this.#calls.values.at(this.#calls.columns.argument[add]));
  }

  #show(element: number): string {
    return show(this.#numbers.at(element));
  }
}

/** Removes duplicate elements from the readings, and sorts these by size. Numbers of elements are less than `count`. */
function bySize(readings: readonly Reading[], count: number): Reading[] {
  const seenIn = new Int32Array(count).fill(NONE);
  const distinct = readings.map(({ call, elements }, reading) => {
    let kept = 0;
    for (const element of elements) {
      if (seenIn[element] === reading) continue;
      seenIn[element] = reading;
      elements[kept++] = element;
    }
    return { call, elements: elements.subarray(0, kept) };
  });
  return distinct.sort((a, b) => a.elements.length - b.elements.length);
}
