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
import { orderByMoment, CallsByMoment } from '../container/moments.ts';
import { Coverage, addArrival, type Placement } from '../container/coverage.ts';
import { Peeling } from './peeling.ts';

export function stackOrder(contents: Contents): number[] {
  const windows = windowsOf(contents);
  const peeling = new Peeling(contents, windows);
  assert(peeling.stuck().length === 0, 'all elements of a linearizable stack can be peeled');
  const schedule = new CallsByMoment(contents.end);
  const placements = placeElements(contents, windows, peeling);
  for (const placement of placements) addDeparture(schedule, contents, placement);
  addBetween(schedule, contents, windows, placements);
  for (const placement of placements.reverse()) addArrival(schedule, contents, placement);
  addMomentary(schedule, contents, windows);
  return schedule.order();
}

/** The stays of the peeled elements, the last peeled first. */
function placeElements({ end }: Contents, windows: Windows, peeling: Peeling): Placement[] {
  const { peeled, emptySince } = peeling;
  const placements: Placement[] = [];
  const free = new FreeMoments(end);
  const byEmptySince = orderByMoment(emptySince, peeled.length);
  let unmarked = byEmptySince.length;
  for (let place = peeled.length - 1; place >= 0; place--) {
    const element = peeled[place];
    // Going back in the order of peeling, remove the moments that became free only after this element was peeled.
    while (unmarked > 0 && emptySince[byEmptySince[unmarked - 1]] > place) {
      const moment = byEmptySince[--unmarked];
      free.remove(moment, moment + 1);
    }
    const arrives = free.lastUpTo(windows.insertLast[element]);
    const leaves = free.nextFrom(windows.removeFirst[element]);
    placements.push({ element, arrives, leaves, peeks: [...peeksOf(peeling, element)] });
  }
  return placements;
}

function* peeksOf(
  { tasks }: Peeling,
  element: number,
): Generator<readonly [sighting: number, moment: number]> {
  for (let task = tasks.startOf(element); task < tasks.startOf(element + 1); task++) {
    const sighting = tasks.sighting[task];
    if (sighting !== ABSENT) yield [sighting, tasks.moment[task]];
  }
}

function addDeparture(
  schedule: CallsByMoment,
  { elements, sightings }: Contents,
  { element, leaves, peeks }: Placement,
): void {
  for (const [sighting, moment] of peeks) {
    if (moment >= leaves) schedule.add(sightings.call[sighting], leaves);
  }
  schedule.add(elements.remove[element], leaves);
}

/** Adds peeks at elements that stay throughout the moment, and calls that found the stack empty. */
function addBetween(
  schedule: CallsByMoment,
  contents: Contents,
  windows: Windows,
  placements: readonly Placement[],
): void {
  const { sightings, end } = contents;
  for (const { arrives, leaves, peeks } of placements) {
    for (const [sighting, moment] of peeks) {
      if (arrives < moment && moment < leaves) schedule.add(sightings.call[sighting], moment);
    }
  }
  const coverage = new Coverage(windows, end, () => true);
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    if (!isEmptySighting(sightings, sighting)) continue;
    schedule.add(sightings.call[sighting], coverage.uncoveredFrom(sightings.first[sighting]));
  }
}

/** Adds the elements that arrive, are peeked at and leave at one moment. */
function addMomentary(
  schedule: CallsByMoment,
  contents: Contents,
  { insertLast, removeFirst }: Windows,
): void {
  const { elements, sightings } = contents;
  const seen = new SightingsByElement(contents);
  for (let element = 0; element < elements.length; element++) {
    const moment = removeFirst[element];
    if (insertLast[element] < moment) continue;
    schedule.add(elements.insert[element], moment);
    for (const sighting of seen.of(element)) schedule.add(sightings.call[sighting], moment);
    schedule.add(elements.remove[element], moment);
  }
}
