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
import { CallsByMoment } from '../container/moments.ts';
import { addArrival, type Placement } from '../container/coverage.ts';
import { orderBy } from '../order.ts';

export function priorityQueueOrder(contents: Contents): number[] {
  const { sightings, end } = contents;
  const windows = windowsOf(contents);
  const free = new FreeMoments(end);
  const seen = new SightingsByElement(contents);
  const schedule = new CallsByMoment(end);
  const staying: Placement[] = [];
  for (const element of greatestFirst(contents)) {
    const placement = placeElement(contents, windows, free, element, seen.of(element));
    if (placement.arrives < placement.leaves) staying.push(placement);
    else addArrival(schedule, contents, placement);
    addDeparture(schedule, contents, placement);
    free.remove(windows.insertLast[element] + 1, windows.removeFirst[element]);
  }
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    if (!isEmptySighting(sightings, sighting)) continue;
    schedule.add(sightings.call[sighting], free.nextFrom(sightings.first[sighting]));
  }
  for (const placement of staying.reverse()) addArrival(schedule, contents, placement);
  return schedule.order();
}

/** The stay of an element; `free` has the moments that no greater element covers. */
function placeElement(
  { elements, sightings }: Contents,
  windows: Windows,
  free: FreeMoments,
  element: number,
  seen: Int32Array,
): Placement {
  const insertFirst = elements.insertFirst[element];
  const insertLast = windows.insertLast[element];
  const leaves = free.nextFrom(windows.removeFirst[element]);
  const lastMomentAsGreatest = seen.length === 0 ? ABSENT : free.lastUpTo(insertLast);
  return {
    element,
    arrives: Math.min(leaves, lastMomentAsGreatest >= insertFirst ? lastMomentAsGreatest : insertLast),
    leaves,
    peeks: Array.from(seen, (sighting) => [
      sighting,
      free.nextFrom(Math.max(sightings.first[sighting], insertFirst)),
    ]),
  };
}

/** Adds the later peeks and the remove. */
function addDeparture(
  schedule: CallsByMoment,
  { elements, sightings }: Contents,
  { element, arrives, leaves, peeks }: Placement,
): void {
  for (const [sighting, moment] of peeks) {
    if (moment > arrives) schedule.add(sightings.call[sighting], Math.min(moment, leaves));
  }
  schedule.add(elements.remove[element], leaves);
}

/** `orderBy` sorts only integers below this. */
const SORTABLE_MAX = 2 ** 31;

/** Names an element that is not a number; undefined if all are. */
export function findNonNumber({ calls, elements }: Contents): string | undefined {
  for (const value of elements.value) {
    const element = calls.values.at(value);
    if (typeof element !== 'number') return `${show(element)} is not a number`;
  }
  return undefined;
}

export function greatestFirst({ calls, elements }: Contents): Int32Array {
  const priorities = new Float64Array(elements.length);
  let areSortable = true;
  for (let element = 0; element < priorities.length; element++) {
    const priority = Number(calls.values.at(elements.value[element]));
    priorities[element] = priority;
    areSortable &&= Number.isInteger(priority) && priority >= 0 && priority < SORTABLE_MAX;
  }
  if (areSortable) return orderBy(new Int32Array(priorities)).reverse();
  const order = new Int32Array(priorities.length);
  for (let element = 0; element < priorities.length; element++) order[element] = element;
  return order.sort((a, b) => priorities[b] - priorities[a]);
}
