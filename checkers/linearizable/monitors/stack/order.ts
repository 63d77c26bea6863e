/**
 * Constructs a linearization of a stack's calls from the order in which elements were peeled.
 *
 * When an element is peeled, some moments are free: no remaining element covers them. The element arrives at the last
 * free moment that its push allows, and leaves at the first that its pop allows. So it stays entirely within or
 * entirely outside the stay of each element peeled before it. If it crossed an end or a peek of such a stay, that
 * moment would have been a later free one to arrive at, or an earlier one to leave at.
 *
 * Within one moment, elements leave first, from the top (last peeled) down. Then calls find the stack empty, or peek
 * at an element that stays. Then elements arrive, from the bottom up. Elements that arrive and leave at once come last.
 */
import { assert } from '../../../common/assert.ts';
import { ABSENT } from '../../calls.ts';
import {
  isEmptySighting,
  SightingsByElement,
  windowsOf,
  type Contents,
  type Windows,
} from '../container/contents.ts';
import { FreeMoments } from '../container/free-moments.ts';
import { orderByMoment, Timed } from '../container/moments.ts';
import { Stays, addComing, type Stay } from '../container/stays.ts';
import { Peeling } from './peeling.ts';

/** The calls in an order that a stack allows. */
export function stackOrder(contents: Contents): number[] {
  const windows = windowsOf(contents);
  const peeling = new Peeling(contents, windows);
  assert(peeling.stuck().length === 0, 'all elements of a linearizable stack can be peeled');
  const timed = new Timed(contents.end);
  const stays = staysOf(contents, windows, peeling);
  for (const stay of stays) addGoing(timed, contents, stay);
  addBetween(timed, contents, windows, peeling, stays);
  for (const stay of stays.reverse()) addComing(timed, contents, stay);
  addMomentary(timed, contents, windows);
  return timed.order();
}

/** The stays of the peeled elements, the last peeled first. */
function staysOf({ end }: Contents, windows: Windows, peeling: Peeling): Stay[] {
  const { peeled, emptySince } = peeling;
  const stays: Stay[] = [];
  const free = new FreeMoments(end);
  const byEmptySince = orderByMoment(emptySince, peeled.length);
  let left = byEmptySince.length;
  for (let place = peeled.length - 1; place >= 0; place--) {
    const element = peeled[place];
    while (left > 0 && emptySince[byEmptySince[left - 1]] > place) {
      const moment = byEmptySince[--left];
      free.take(moment, moment + 1);
    }
    const comes = free.lastUpTo(windows.insertLast[element]);
    const goes = free.nextFrom(windows.removeFirst[element]);
    stays.push({ element, comes, goes, seen: [...peeksOf(peeling, element)] });
  }
  return stays;
}

/** The peeks at an element, with their moments. */
function* peeksOf(
  { tasks }: Peeling,
  element: number,
): Generator<readonly [sighting: number, moment: number]> {
  for (let task = tasks.startOf(element); task < tasks.startOf(element + 1); task++) {
    const sighting = tasks.sighting[task];
    if (sighting !== ABSENT) yield [sighting, tasks.moment[task]];
  }
}

function addGoing(timed: Timed, { elements, sightings }: Contents, { element, goes, seen }: Stay): void {
  for (const [sighting, moment] of seen) {
    if (moment >= goes) timed.add(sightings.call[sighting], goes);
  }
  timed.add(elements.remove[element], goes);
}

/** Adds peeks at elements that stay throughout the moment, and calls that found the stack empty. */
function addBetween(
  timed: Timed,
  contents: Contents,
  windows: Windows,
  peeling: Peeling,
  elementStays: readonly Stay[],
): void {
  const { sightings, end } = contents;
  for (const { element, comes, goes } of elementStays) {
    for (const [sighting, moment] of peeksOf(peeling, element)) {
      if (comes < moment && moment < goes) timed.add(sightings.call[sighting], moment);
    }
  }
  const stays = new Stays(windows, end, () => true);
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    if (!isEmptySighting(sightings, sighting)) continue;
    timed.add(sightings.call[sighting], stays.uncoveredFrom(sightings.first[sighting]));
  }
}

/** Adds the elements that arrive, are peeked at and leave at one moment. */
function addMomentary(timed: Timed, contents: Contents, { insertLast, removeFirst }: Windows): void {
  const { elements, sightings } = contents;
  const seen = new SightingsByElement(contents);
  for (let element = 0; element < elements.length; element++) {
    const moment = removeFirst[element];
    if (insertLast[element] < moment) continue;
    timed.add(elements.insert[element], moment);
    for (const sighting of seen.of(element)) timed.add(sightings.call[sighting], moment);
    timed.add(elements.remove[element], moment);
  }
}
