/**
 * The calls on a queue, stack or priority queue, grouped by element. Every element is inserted once, so each has one
 * insert, at most one remove, and some peeks. The monitors of these objects work on these columns and differ only in
 * the element that must leave first.
 *
 * An element that is never removed leaves at the moment `end`, after everything. An element of the initial state
 * arrives at a moment of its own before all calls, so the initial elements are ordered in time as well.
 */
import { ABSENT, type Calls } from '../../calls.ts';

/** One column for each property of an element. Times are moments (moments.ts). */
export interface Elements {
  readonly length: number;
  /** The number of the element in `calls.values`. */
  readonly value: Int32Array;
  /** The call that inserted it; ABSENT for an element of the initial state. */
  readonly insert: Int32Array;
  /** The call that removed it; ABSENT if no completed call did. */
  readonly remove: Int32Array;
  readonly insertFirst: Int32Array;
  readonly insertLast: Int32Array;
  readonly removeFirst: Int32Array;
  readonly removeLast: Int32Array;
}

/** One column for each property of a sighting: a peek, or a remove that found the object empty. */
export interface Sightings {
  readonly length: number;
  readonly call: Int32Array;
  /** The element that the call returned; ABSENT if the object was empty. */
  readonly element: Int32Array;
  readonly first: Int32Array;
  readonly last: Int32Array;
}

/** The crashed removes, sorted by time. Each may have removed one element, at `first` or later. */
export interface CrashedRemoves {
  readonly length: number;
  readonly call: Int32Array;
  readonly first: Int32Array;
}

export interface Contents {
  readonly calls: Calls;
  readonly elements: Elements;
  readonly sightings: Sightings;
  readonly crashedRemoves: CrashedRemoves;
  readonly end: number;
}

export function newElements(length: number): Elements {
  return {
    length,
    value: new Int32Array(length),
    insert: new Int32Array(length).fill(ABSENT),
    remove: new Int32Array(length).fill(ABSENT),
    insertFirst: new Int32Array(length),
    insertLast: new Int32Array(length),
    removeFirst: new Int32Array(length),
    removeLast: new Int32Array(length),
  };
}

export function newSightings(length: number): Sightings {
  return {
    length,
    call: new Int32Array(length),
    element: new Int32Array(length).fill(ABSENT),
    first: new Int32Array(length),
    last: new Int32Array(length),
  };
}

/**
 * When each element is certainly in the object. Every sighting narrows this: the element arrives before its first
 * sighting ends, and leaves after its last sighting begins.
 */
export interface Windows {
  /** The last moment at which the element can arrive. */
  readonly insertLast: Int32Array;
  /** The first moment at which the element can leave. */
  readonly removeFirst: Int32Array;
  /** The last moment at which the element can reach the head, where a call saw or removed it. */
  readonly headLast: Int32Array;
}

/** Windows of all elements. Sightings do not narrow `insertFirst` and `removeLast`. */
export function windowsOf({ elements, sightings }: Contents): Windows {
  const insertLast = Int32Array.from(elements.insertLast);
  const removeFirst = Int32Array.from(elements.removeFirst);
  const headLast = Int32Array.from(elements.removeLast);
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    const element = sightings.element[sighting];
    if (element === ABSENT) continue;
    removeFirst[element] = Math.max(removeFirst[element], sightings.first[sighting]);
    headLast[element] = Math.min(headLast[element], sightings.last[sighting]);
  }
  for (let element = 0; element < elements.length; element++) {
    insertLast[element] = Math.min(insertLast[element], headLast[element]);
    removeFirst[element] = Math.max(removeFirst[element], elements.insertFirst[element]);
  }
  return { insertLast, removeFirst, headLast: headLast };
}

export function isEmptySighting(sightings: Sightings, sighting: number): boolean {
  return sightings.element[sighting] === ABSENT;
}

const NONE = new Int32Array(0);

export class SightingsByElement {
  /** For each element, its start in `#sightings`. Sightings of the empty object come first. Empty without sightings. */
  readonly #starts: Int32Array;
  readonly #sightings: Int32Array;

  constructor({ elements, sightings }: Pick<Contents, 'elements' | 'sightings'>) {
    this.#starts = new Int32Array(sightings.length === 0 ? 0 : elements.length + 2);
    this.#sightings = new Int32Array(sightings.length);
    // A counting sort. Element e is counted at index e + 2, so that ABSENT (-1) fits. After the prefix sums, the
    // start of e is at index e + 1. Filling advances it to the end of e, which is the start of the next element.
    for (const element of sightings.element) this.#starts[element + 2]++;
    for (let place = 1; place < this.#starts.length; place++) this.#starts[place] += this.#starts[place - 1];
    for (let sighting = 0; sighting < sightings.length; sighting++) {
      this.#sightings[this.#starts[sightings.element[sighting] + 1]++] = sighting;
    }
  }

  of(element: number): Int32Array {
    if (this.#starts.length === 0) return NONE;
    return this.#sightings.subarray(this.#starts[element], this.#starts[element + 1]);
  }
}
