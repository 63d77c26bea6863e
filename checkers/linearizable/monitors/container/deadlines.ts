/**
 * Handles the crashed removes of stacks and priority queues. Suppose that a call returns an element, but another
 * element had to leave first: that one was certainly inserted before the call began, and no completed call removed it.
 * Then a crashed remove took it, and began before the call returned. This return is the taken element's deadline. If at
 * some moment more deadlines have passed than crashed removes have begun, the history is not linearizable. Otherwise
 * the search in taken.ts starts from these deadlines.
 */
import { ABSENT } from '../../calls.ts';
import { orderBy } from '../order.ts';
import { namesOf, type Contradicts, type Core } from './conflict.ts';
import { isEmptySighting, windowsOf, type Contents, type Windows } from './contents.ts';
import { orderByMoment } from './moments.ts';
import type { Decision } from './outline.ts';
import { searchTaken, type Known } from './taken.ts';

/**
 * Which elements block which. An element X that was inserted before a call began blocks the call from returning Y if
 * `low` of Y is less than `high` of X.
 */
export interface Blocking {
  readonly low: Int32Array;
  readonly high: Int32Array;
}

/**
 * The `low` of a call that found the object empty. It is less than every `high`, so every element blocks such a call.
 */
const LOWEST = 0;

/** Decides a stack or a priority queue whose linearizability depends on the crashed removes. */
export function takeByDeadline(
  contents: Contents,
  withoutTakers: Contradicts,
  blockingOf: (contents: Contents, windows: Windows) => Blocking,
): Decision {
  const deadlines = new Deadlines(contents, blockingOf);
  const tooMany = deadlines.contradiction();
  if (tooMany !== undefined) return { core: tooMany };
  return searchTaken(contents, deadlines.known(), withoutTakers);
}

/** The calls that return an element or find none, as columns: first each element's remove, then the sightings. */
interface Gives {
  readonly length: number;
  readonly low: Int32Array;
  readonly first: Int32Array;
  readonly last: Int32Array;
}

function givesOf({ elements, sightings }: Contents, windows: Windows, { low }: Blocking): Gives {
  const length = elements.length + sightings.length;
  const gives = {
    length,
    low: new Int32Array(length),
    first: new Int32Array(length),
    last: new Int32Array(length),
  };
  gives.low.set(low);
  gives.first.set(windows.removeFirst);
  gives.last.set(elements.removeLast);
  gives.last.set(sightings.last, elements.length);
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    const element = sightings.element[sighting];
    const give = elements.length + sighting;
    const [first, inserted] = [sightings.first[sighting], elements.insertFirst[element]];
    gives.low[give] = element === ABSENT ? LOWEST : low[element];
    gives.first[give] = element === ABSENT ? first : Math.max(first, inserted);
  }
  return gives;
}

/** Among the calls added so far that begin after a moment, finds the first to return. A Fenwick tree of minima. */
class EarliestReturn {
  readonly #last: Int32Array;
  readonly #best: Int32Array;

  constructor(last: Int32Array, end: number) {
    this.#last = last;
    this.#best = new Int32Array(end + 2).fill(ABSENT);
  }

  #isBetter(give: number, other: number): boolean {
    return other === ABSENT || this.#last[give] < this.#last[other];
  }

  add(give: number, first: number): void {
    for (let node = this.#best.length - 1 - first; node < this.#best.length; node += node & -node) {
      if (this.#isBetter(give, this.#best[node])) this.#best[node] = give;
    }
  }

  after(moment: number): number {
    let best = ABSENT;
    for (let node = this.#best.length - 2 - moment; node > 0; node -= node & -node) {
      const give = this.#best[node];
      if (give !== ABSENT && this.#isBetter(give, best)) best = give;
    }
    return best;
  }
}

/** The deadlines of the elements that no completed call removed. */
class Deadlines {
  readonly #contents: Contents;
  /** For each element, the index in `#gives` of the call whose return is its deadline. */
  readonly #give: Int32Array;
  /** The elements that have a deadline, the earliest first. */
  readonly #due: Int32Array;
  readonly #gives: Gives;

  constructor(contents: Contents, blockingOf: (contents: Contents, windows: Windows) => Blocking) {
    this.#contents = contents;
    const windows = windowsOf(contents);
    const blocking = blockingOf(contents, windows);
    this.#gives = givesOf(contents, windows, blocking);
    this.#give = this.#findAll(windows, blocking);
    const { elements, end } = contents;
    const deadlines = this.#give.map((give) => (give === ABSENT ? end : this.#gives.last[give]));
    this.#due = orderByMoment(deadlines, end).filter(
      (element) => elements.remove[element] === ABSENT && deadlines[element] < end,
    );
  }

  #findAll({ insertLast }: Windows, { high }: Blocking): Int32Array {
    const { elements, end } = this.#contents;
    const { low, first, last } = this.#gives;
    const earliest = new EarliestReturn(last, end);
    const byLow = orderBy(low);
    const found = new Int32Array(elements.length).fill(ABSENT);
    let added = 0;
    for (const element of orderBy(high)) {
      for (; added < byLow.length; added++) {
        const give = byLow[added];
        if (low[give] >= high[element]) break;
        if (last[give] < end) earliest.add(give, first[give]);
      }
      if (elements.remove[element] === ABSENT) found[element] = earliest.after(insertLast[element]);
    }
    return found;
  }

  /** Finds a moment by which more elements must have left than crashed removes had begun. */
  contradiction(): Core | undefined {
    const { takers } = this.#contents;
    for (let place = 0; place < this.#due.length; place++) {
      const give = this.#give[this.#due[place]];
      if (place === takers.length || takers.first[place] > this.#gives.last[give]) return this.#coreOf(place);
    }
    return undefined;
  }

  #coreOf(place: number): Core {
    const due = this.#due.subarray(0, place + 1);
    return {
      ...this.#involvedIn(due),
      takers: Array.from({ length: place }, (_, taker) => taker),
      reason:
        `removals with unknown outcomes cannot have taken ` +
        `all of ${namesOf(this.#contents, [...due])}, which had to be removed first`,
    };
  }

  #involvedIn(due: Int32Array): Pick<Core, 'elements' | 'sightings'> {
    const { elements, sightings } = this.#contents;
    const gives = Array.from(due, (element) => this.#give[element]);
    const seen = gives.filter((give) => give >= elements.length).map((give) => give - elements.length);
    const given = [
      ...gives.filter((give) => give < elements.length),
      ...seen
        .filter((sighting) => !isEmptySighting(sightings, sighting))
        .map((sighting) => sightings.element[sighting]),
    ];
    return { elements: [...due, ...given], sightings: seen };
  }

  /** The elements with a deadline, the calls that set it, and the last crashed remove that can have taken each. */
  known(): Known {
    const { takers } = this.#contents;
    const limits = new Map<number, number>();
    let begun = 0;
    for (const element of this.#due) {
      const deadline = this.#gives.last[this.#give[element]];
      while (begun < takers.length && takers.first[begun] <= deadline) begun++;
      limits.set(element, begun - 1);
    }
    return { ...this.#involvedIn(this.#due), limits };
  }
}
