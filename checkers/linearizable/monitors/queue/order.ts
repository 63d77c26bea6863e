/**
 * Constructs a linearization of a queue's calls. First it sorts the elements topologically by the constraints of
 * monitor.ts. Then it sets their times: each element arrives and leaves as early as its predecessors allow. A dequeue
 * that found the queue empty is treated as an element that arrives and leaves at once.
 */
import { ABSENT } from '../../calls.ts';
import { isEmptySighting, SightingsByElement, windowsOf, type Contents } from '../container/contents.ts';
import { orderByMoment } from '../container/moments.ts';
import { Stays } from '../container/stays.ts';
import { Firsts } from './firsts.ts';

/** The elements, followed by the calls that found the queue empty. */
interface Items {
  readonly length: number;
  readonly end: number;
  readonly insertFirst: Int32Array;
  readonly insertLast: Int32Array;
  readonly removeFirst: Int32Array;
  readonly nextLast: Int32Array;
  /** The sighting that each item after the elements stands for. */
  readonly empty: readonly number[];
}

/** The calls in an order that a queue allows. */
export function queueOrder(contents: Contents): number[] {
  const items = itemsOf(contents);
  return callsInOrder(contents, items, new Places(items).order());
}

function itemsOf(contents: Contents): Items {
  const { elements, sightings, end } = contents;
  const windows = windowsOf(contents);
  new Firsts(contents, windows);
  const stays = new Stays(windows, end, () => true);
  const empty: number[] = [];
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    if (isEmptySighting(sightings, sighting)) empty.push(sighting);
  }
  const moments = empty.map((sighting) => stays.uncoveredFrom(sightings.first[sighting]));
  const withEmpty = (column: Int32Array): Int32Array => {
    const all = new Int32Array(column.length + moments.length);
    all.set(column);
    all.set(moments, column.length);
    return all;
  };
  return {
    length: elements.length + empty.length,
    end,
    insertFirst: withEmpty(elements.insertFirst),
    insertLast: withEmpty(windows.insertLast),
    removeFirst: withEmpty(windows.removeFirst),
    nextLast: withEmpty(windows.nextLast),
    empty,
  };
}

/** Sorts the items topologically. An item is ready when no remaining one must precede it, by inserts or by removes. */
class Places {
  readonly #items: Items;
  readonly #isPlaced: Uint8Array;
  /**
   * The items sorted by insertFirst and by removeFirst. An item before `#insertMark` is cleared for inserts: no
   * remaining insert must precede its own. `#removeMark` does the same for removes.
   */
  readonly #byInsertFirst: Int32Array;
  readonly #byRemoveFirst: Int32Array;
  #insertMark = 0;
  #removeMark = 0;
  readonly #byInsertLast: Int32Array;
  #insertLastMark = 0;
  /** The remaining items by nextLast, as a linked list. The index `length` is both its start and its end. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** Bits for each item: 1 if cleared for inserts, 2 if cleared for removes. */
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
    for (const item of orderByMoment(items.nextLast, end)) {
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

  /** Clears the items whose insert no remaining item's insert must precede. */
  #clearInserts(): void {
    const { insertFirst, insertLast, length } = this.#items;
    while (this.#isPlaced[this.#byInsertLast[this.#insertLastMark]] === 1) this.#insertLastMark++;
    const limit = insertLast[this.#byInsertLast[this.#insertLastMark]];
    while (this.#insertMark < length) {
      const item = this.#byInsertFirst[this.#insertMark];
      if (insertFirst[item] > limit) break;
      this.#clear(item, 1);
      this.#insertMark++;
    }
  }

  /** Clears the items that no remaining item must precede at the head. An item does not block itself. */
  #clearRemoves(): void {
    const { removeFirst, nextLast, length } = this.#items;
    const first = this.#next[length];
    const limit = nextLast[first];
    while (this.#removeMark < length) {
      const item = this.#byRemoveFirst[this.#removeMark];
      if (removeFirst[item] > limit) break;
      this.#clear(item, 2);
      this.#removeMark++;
    }
    const second = this.#next[first];
    if (second === length || removeFirst[first] <= nextLast[second]) this.#clear(first, 2);
  }

  #clear(item: number, way: number): void {
    const before = this.#cleared[item];
    if ((before & way) !== 0) return;
    this.#cleared[item] = before | way;
    if ((before | way) === 3) this.#ready.push(item);
  }
}

/** Calls with their moments, and the places of their elements in the order. */
class Sequence {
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
  const arrivals = new Sequence();
  const departures = new Sequence();
  const peeks = new SightingsByElement(contents);
  let come = 0;
  let gone = 0;
  for (let place = 0; place < order.length; place++) {
    const item = order[place];
    come = Math.max(come, items.insertFirst[item]);
    gone = Math.max(gone, come);
    if (item >= elements.length) {
      arrivals.add(sightings.call[items.empty[item - elements.length]], come, place);
      gone = Math.max(gone, items.removeFirst[item]);
      continue;
    }
    arrivals.add(elements.insert[item], come, place);
    for (const peek of peeks.of(item)) {
      departures.add(sightings.call[peek], Math.max(gone, sightings.first[peek]), place);
    }
    gone = Math.max(gone, items.removeFirst[item]);
    departures.add(elements.remove[item], gone, place);
  }
  return merged(arrivals, departures);
}

/** Merges both sequences by moment. Within one moment elements leave as soon as they have arrived. */
function merged(arrivals: Sequence, departures: Sequence): number[] {
  const calls: number[] = [];
  let arrived = 0;
  let departed = 0;
  while (arrived < arrivals.calls.length || departed < departures.calls.length) {
    const canDepart = departed < departures.calls.length && departures.places[departed] < arrived;
    const departs = canDepart && departures.moments[departed] <= (arrivals.moments.at(arrived) ?? Infinity);
    const call = departs ? departures.calls[departed++] : arrivals.calls[arrived++];
    if (call !== ABSENT) calls.push(call);
  }
  return calls;
}
