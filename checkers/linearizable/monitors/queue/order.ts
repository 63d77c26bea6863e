/**
 * Constructs a linearization of a queue's calls. First it sorts the elements topologically: A precedes B if A was
 * inserted before B can have been (`insertLast` < `insertFirst`), or was at the head before B can have left
 * (`headLast` < `removeFirst`). Then each element arrives and leaves as early as its predecessors allow. A dequeue that
 * found the queue empty is treated as an element that arrives and leaves at once.
 */
import { ABSENT } from '../../calls.ts';
import { isEmptySighting, SightingsByElement, windowsOf, type Contents } from '../container/contents.ts';
import { orderByMoment } from '../container/moments.ts';
import { Coverage } from '../container/coverage.ts';
import { HeadIntervals } from './head-intervals.ts';

/** The elements, followed by the calls that found the queue empty. */
interface Items {
  readonly length: number;
  readonly end: number;
  readonly insertFirst: Int32Array;
  readonly insertLast: Int32Array;
  readonly removeFirst: Int32Array;
  readonly headLast: Int32Array;
  /** The sighting that each item after the elements stands for. */
  readonly emptySightings: readonly number[];
}

export function queueOrder(contents: Contents): number[] {
  const items = itemsOf(contents);
  return callsInOrder(contents, items, new ItemSorter(items).order());
}

function itemsOf(contents: Contents): Items {
  const { elements, sightings, end } = contents;
  const windows = windowsOf(contents);
  // The constructor narrows the windows in place.
  new HeadIntervals(contents, windows);
  const coverage = new Coverage(windows, end, () => true);
  const emptySightings: number[] = [];
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    if (isEmptySighting(sightings, sighting)) emptySightings.push(sighting);
  }
  const moments = emptySightings.map((sighting) => coverage.uncoveredFrom(sightings.first[sighting]));
  const withEmpty = (column: Int32Array): Int32Array => {
    const extended = new Int32Array(column.length + moments.length);
    extended.set(column);
    extended.set(moments, column.length);
    return extended;
  };
  return {
    length: elements.length + emptySightings.length,
    end,
    insertFirst: withEmpty(elements.insertFirst),
    insertLast: withEmpty(windows.insertLast),
    removeFirst: withEmpty(windows.removeFirst),
    headLast: withEmpty(windows.headLast),
    emptySightings,
  };
}

const INSERT_CLEARED = 1;
const REMOVE_CLEARED = 2;
const READY = INSERT_CLEARED | REMOVE_CLEARED;

/** Sorts the items topologically. An item is ready when no remaining one must precede it, by inserts or by removes. */
class ItemSorter {
  readonly #items: Items;
  readonly #isPlaced: Uint8Array;
  /**
   * The items sorted by insertFirst and by removeFirst. An item before `#insertsCleared` is cleared for inserts: no
   * remaining insert must precede its own. `#removesCleared` does the same for removes.
   */
  readonly #byInsertFirst: Int32Array;
  readonly #byRemoveFirst: Int32Array;
  #insertsCleared = 0;
  #removesCleared = 0;
  readonly #byInsertLast: Int32Array;
  #firstUnplaced = 0;
  /** The remaining items by headLast, as a linked list. The index `length` is both its start and its end. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** INSERT_CLEARED and REMOVE_CLEARED, as bits for each item. */
  readonly #cleared: Uint8Array;
  readonly #ready: number[] = [];

  constructor(items: Items) {
    const { length, end } = items;
    this.#items = items;
    this.#isPlaced = new Uint8Array(length);
    this.#cleared = new Uint8Array(length);
    this.#byInsertFirst = orderByMoment(items.insertFirst, end);
    this.#byRemoveFirst = orderByMoment(items.removeFirst, end);
    this.#byInsertLast = orderByMoment(items.insertLast, end);
    this.#next = new Int32Array(length + 1);
    this.#previous = new Int32Array(length + 1);
    let before = length;
    for (const item of orderByMoment(items.headLast, end)) {
      this.#link(before, item);
      before = item;
    }
    this.#link(before, length);
  }

  order(): Int32Array {
    const order = new Int32Array(this.#items.length);
    for (let place = 0; place < order.length; place++) {
      this.#clearInserts();
      this.#clearRemoves();
      const item = this.#ready.pop();
      if (item === undefined)
        throw new Error(
          'Bug in splitbrain: the queue check accepted a history, but could not construct its order.',
        );
      order[place] = item;
      this.#isPlaced[item] = 1;
      this.#link(this.#previous[item], this.#next[item]);
    }
    return order;
  }

  #link(before: number, after: number): void {
    this.#next[before] = after;
    this.#previous[after] = before;
  }

  #clearInserts(): void {
    const { insertFirst, insertLast, length } = this.#items;
    while (this.#isPlaced[this.#byInsertLast[this.#firstUnplaced]] === 1) this.#firstUnplaced++;
    const limit = insertLast[this.#byInsertLast[this.#firstUnplaced]];
    while (this.#insertsCleared < length) {
      const item = this.#byInsertFirst[this.#insertsCleared];
      if (insertFirst[item] > limit) break;
      this.#clear(item, INSERT_CLEARED);
      this.#insertsCleared++;
    }
  }

  /** Clears the items that no remaining item must precede at the head. An item does not block itself. */
  #clearRemoves(): void {
    const { removeFirst, headLast, length } = this.#items;
    const first = this.#next[length];
    const limit = headLast[first];
    while (this.#removesCleared < length) {
      const item = this.#byRemoveFirst[this.#removesCleared];
      if (removeFirst[item] > limit) break;
      this.#clear(item, REMOVE_CLEARED);
      this.#removesCleared++;
    }
    // The first item sets the limit itself, so it is compared with the second.
    const second = this.#next[first];
    if (second === length || removeFirst[first] <= headLast[second]) this.#clear(first, REMOVE_CLEARED);
  }

  #clear(item: number, flag: number): void {
    const before = this.#cleared[item];
    if ((before & flag) !== 0) return;
    this.#cleared[item] = before | flag;
    if ((before | flag) === READY) this.#ready.push(item);
  }
}

/** Calls with their moments, and the places of their elements in the order. */
class TimedCalls {
  readonly calls: number[] = [];
  readonly moments: number[] = [];
  readonly places: number[] = [];

  add(call: number, moment: number, place: number): void {
    this.calls.push(call);
    this.moments.push(moment);
    this.places.push(place);
  }
}

function callsInOrder(contents: Contents, items: Items, order: Int32Array): number[] {
  const { elements, sightings } = contents;
  const arrivals = new TimedCalls();
  const departures = new TimedCalls();
  const peeks = new SightingsByElement(contents);
  let arrivalMoment = 0;
  let departureMoment = 0;
  for (let place = 0; place < order.length; place++) {
    const item = order[place];
    arrivalMoment = Math.max(arrivalMoment, items.insertFirst[item]);
    departureMoment = Math.max(departureMoment, arrivalMoment);
    if (item >= elements.length) {
      arrivals.add(sightings.call[items.emptySightings[item - elements.length]], arrivalMoment, place);
      departureMoment = Math.max(departureMoment, items.removeFirst[item]);
      continue;
    }
    arrivals.add(elements.insert[item], arrivalMoment, place);
    for (const peek of peeks.of(item)) {
      departures.add(sightings.call[peek], Math.max(departureMoment, sightings.first[peek]), place);
    }
    departureMoment = Math.max(departureMoment, items.removeFirst[item]);
    departures.add(elements.remove[item], departureMoment, place);
  }
  return mergeByMoment(arrivals, departures);
}

/** Merges both sequences by moment. Within one moment elements leave as soon as they have arrived. */
function mergeByMoment(arrivals: TimedCalls, departures: TimedCalls): number[] {
  const calls: number[] = [];
  let arrived = 0;
  let departed = 0;
  while (arrived < arrivals.calls.length || departed < departures.calls.length) {
    // Each item has one arrival, so the items at places below `arrived` have arrived.
    const canDepart = departed < departures.calls.length && departures.places[departed] < arrived;
    const departs = canDepart && departures.moments[departed] <= (arrivals.moments.at(arrived) ?? Infinity);
    const call = departs ? departures.calls[departed++] : arrivals.calls[arrived++];
    // An initial element has no insert, and an element that stays has no remove.
    if (call !== ABSENT) calls.push(call);
  }
  return calls;
}
