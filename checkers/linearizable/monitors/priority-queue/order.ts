/**
 * Constructs a linearization of a priority queue's calls. From the greatest element down, each one arrives as late and
 * leaves as early as it can. An element that was peeked at arrives at the last moment at which it is the greatest, if
 * there is one in time. After that moment greater elements are present, so the earlier arrival blocks nothing.
 *
 * Within one moment elements leave first, the greatest first, and those that arrive and leave at once are among them.
 * Then calls may find the queue empty. Then the other elements arrive, the smallest first, so that calls can peek at
 * each before a greater one arrives.
 */
import { show } from '../../../../harness/history/words.ts';
import { ABSENT } from '../../calls.ts';
import {
  type Contents,
  isEmptySighting,
  SightingsByElement,
  type Windows,
  windowsOf,
} from '../container/contents.ts';
import { FreeMoments } from '../container/free-moments.ts';
import { Timed } from '../container/moments.ts';
import { addComing, type Stay } from '../container/stays.ts';
import { orderBy } from '../order.ts';

/** The calls in an order that a priority queue allows. */
export function priorityQueueOrder(contents: Contents): number[] {
  const { sightings, end } = contents;
  const windows = windowsOf(contents);
  const free = new FreeMoments(end);
  const seen = new SightingsByElement(contents);
  const timed = new Timed(end);
  const staying: Stay[] = [];
  for (const element of greatestFirst(contents)) {
    const stay = stayOf(contents, windows, free, element, seen.of(element));
    if (stay.comes < stay.goes) staying.push(stay);
    else addComing(timed, contents, stay);
    addGoing(timed, contents, stay);
    free.take(windows.insertLast[element] + 1, windows.removeFirst[element]);
  }
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    if (!isEmptySighting(sightings, sighting)) continue;
    timed.add(sightings.call[sighting], free.nextFrom(sightings.first[sighting]));
  }
  for (const stay of staying.reverse()) addComing(timed, contents, stay);
  return timed.order();
}

/** The stay of an element; `free` has the moments that no greater element covers. */
function stayOf(
  { elements, sightings }: Contents,
  windows: Windows,
  free: FreeMoments,
  element: number,
  seen: Int32Array,
): Stay {
  const insertFirst = elements.insertFirst[element];
  const insertLast = windows.insertLast[element];
  const goes = free.nextFrom(windows.removeFirst[element]);
  const greatest = seen.length === 0 ? ABSENT : free.lastUpTo(insertLast);
  return {
    element,
    comes: Math.min(goes, greatest >= insertFirst ? greatest : insertLast),
    goes,
    seen: Array.from(seen, (sighting) => [
      sighting,
      free.nextFrom(Math.max(sightings.first[sighting], insertFirst)),
    ]),
  };
}

/** Adds the later peeks and the remove. */
function addGoing(
  timed: Timed,
  { elements, sightings }: Contents,
  { element, comes, goes, seen }: Stay,
): void {
  for (const [sighting, moment] of seen) {
    if (moment > comes) timed.add(sightings.call[sighting], Math.min(moment, goes));
  }
  timed.add(elements.remove[element], goes);
}

const SORTABLE_MAX = 2 ** 31;

/** Names an element that is not a number; undefined if all are. */
export function notANumber({ calls, elements }: Contents): string | undefined {
  for (const value of elements.value) {
    const element = calls.values.at(value);
    if (typeof element !== 'number') return `${show(element)} is not a number`;
  }
  return undefined;
}

export function greatestFirst({ calls, elements }: Contents): Int32Array {
  const sizes = new Float64Array(elements.length);
  let areSortable = true;
  for (let element = 0; element < sizes.length; element++) {
    const size = Number(calls.values.at(elements.value[element]));
    sizes[element] = size;
    areSortable &&= Number.isInteger(size) && size >= 0 && size < SORTABLE_MAX;
  }
  if (areSortable) return orderBy(new Int32Array(sizes)).reverse();
  const order = new Int32Array(sizes.length);
  for (let element = 0; element < sizes.length; element++) order[element] = element;
  return order.sort((a, b) => sizes[b] - sizes[a]);
}
