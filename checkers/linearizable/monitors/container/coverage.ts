/**
 * Finds when elements are certainly in the object: after the last moment at which they can arrive, and before the
 * first at which they can leave. An element covers these moments.
 *
 * A call that found the object empty needs a moment that no element covers. That is also sufficient: every other
 * element can leave before that moment or arrive after it.
 */
import { ABSENT } from '../../calls.ts';
import { type Contradiction, namesOf } from './conflict.ts';
import { type Contents, isEmptySighting, type Windows } from './contents.ts';
import type { CallsByMoment } from './moments.ts';

export class Coverage {
  readonly #removeFirst: Int32Array;
  /** The result of `longestAt` for each moment. */
  readonly #longest: Int32Array;

  constructor({ insertLast, removeFirst }: Windows, end: number, includes: (element: number) => boolean) {
    this.#removeFirst = removeFirst;
    this.#longest = new Int32Array(end + 1).fill(ABSENT);
    for (let element = 0; element < insertLast.length; element++) {
      const moment = insertLast[element];
      if (includes(element) && this.#removeFirstOf(element) > this.endAt(moment))
        this.#longest[moment] = element;
    }
    for (let moment = 1; moment <= end; moment++) {
      const before = this.#longest[moment - 1];
      if (this.#removeFirstOf(before) > this.endAt(moment)) this.#longest[moment] = before;
    }
  }

  #removeFirstOf(element: number): number {
    return element === ABSENT ? ABSENT : this.#removeFirst[element];
  }

  /** Of the elements that have certainly arrived by this moment, the one that must stay longest; ABSENT if none. */
  longestAt(moment: number): number {
    return this.#longest[moment];
  }

  /** The first moment at which the element `longestAt(moment)` can leave; ABSENT if there is none. */
  endAt(moment: number): number {
    return moment < 0 ? ABSENT : this.#removeFirstOf(this.#longest[moment]);
  }

  /** The first moment from here on that no element covers. */
  uncoveredFrom(moment: number): number {
    // An element covers moment m if it has arrived by m - 1 and cannot leave before m + 1. Jump to where it can leave.
    let uncovered = moment;
    while (uncovered > 0 && this.endAt(uncovered - 1) > uncovered) uncovered = this.endAt(uncovered - 1);
    return uncovered;
  }

  /** A few elements that together cover all moments from `first` to `last`. */
  covering(first: number, last: number): number[] {
    const covering: number[] = [];
    for (
      let moment = first;
      moment <= last && this.endAt(moment - 1) > moment;
      moment = this.endAt(moment - 1)
    ) {
      covering.push(this.longestAt(moment - 1));
    }
    return covering;
  }
}

/** A call that found the object empty, although elements cover each of its moments. */
export function findWrongEmptiness(contents: Contents, windows: Windows): Contradiction | undefined {
  const { sightings, end } = contents;
  if (!sightings.element.includes(ABSENT)) return undefined;
  const coverage = new Coverage(windows, end, () => true);
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    if (!isEmptySighting(sightings, sighting)) continue;
    const first = sightings.first[sighting];
    const last = sightings.last[sighting];
    if (coverage.uncoveredFrom(first) <= last) continue;
    const elements = coverage.covering(first, last);
    const name = contents.calls.nameOf(sightings.call[sighting]);
    const reason = `${name} found nothing while ${namesOf(contents, elements)} must have been there`;
    return { elements, sightings: [sighting], crashedRemoves: [], reason };
  }
  return undefined;
}

export interface Placement {
  readonly element: number;
  readonly arrives: number;
  readonly leaves: number;
  readonly peeks: readonly (readonly [sighting: number, moment: number])[];
}

/** Adds the insert, and right after it the peeks of the same moment. */
export function addArrival(
  schedule: CallsByMoment,
  { elements, sightings }: Contents,
  { element, arrives, peeks }: Placement,
): void {
  schedule.add(elements.insert[element], arrives);
  for (const [sighting, moment] of peeks) {
    if (moment <= arrives) schedule.add(sightings.call[sighting], arrives);
  }
}
