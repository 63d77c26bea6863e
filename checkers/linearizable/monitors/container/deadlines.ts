/**
 * Handles the crashed removes of stacks and priority queues. Suppose that a call returns an element, but another
 * element had to leave first: that one was certainly inserted before the call began, and no completed call removed it.
 * Then a crashed remove took it, and began before the call returned. This return is the taken element's deadline. If at
 * some moment more deadlines have passed than crashed removes have begun, the history is not linearizable. Otherwise
 * the search in taken.ts starts from these deadlines.
 */
import { ABSENT } from '../../calls.ts';
import { orderBy } from '../order.ts';
import { namesOf, type Contradicts, type Contradiction } from './conflict.ts';
import { isEmptySighting, windowsOf, type Contents, type Windows } from './contents.ts';
import { orderByMoment } from './moments.ts';
import type { Decision } from './monitor.ts';
import { searchTaken, type CertainlyTaken } from './taken.ts';

/**
 * Which elements must leave before which. An element X that was inserted before a call began *blocks* the call from
 * returning Y if `low[Y] < high[X]`. Stacks derive these numbers from the times of inserts, and priority queues from
 * the priorities.
 */
export interface Blocking {
  readonly low: Int32Array;
  readonly high: Int32Array;
}

/** The `low` of a call that found the object empty. It is less than every `high`, so every element blocks the call. */
const LOWEST = 0;

/** Decides a stack or a priority queue whose linearizability depends on the crashed removes. */
export function takeByDeadline(
  contents: Contents,
  contradicts: Contradicts,
  blockingOf: (contents: Contents, windows: Windows) => Blocking,
): Decision {
  const deadlines = new Deadlines(contents, blockingOf);
  const contradiction = deadlines.findContradiction();
  if (contradiction !== undefined) return { core: contradiction };
  return searchTaken(contents, deadlines.certainlyTaken(), contradicts);
}

/** Observers are the calls that return an element or find none: first each element's remove, then the sightings. */
interface Observers {
  readonly length: number;
  readonly low: Int32Array;
  readonly first: Int32Array;
  readonly last: Int32Array;
}

function listObservers({ elements, sightings }: Contents, windows: Windows, { low }: Blocking): Observers {
  const length = elements.length + sightings.length;
  const observers = {
    length,
    low: new Int32Array(length),
    first: new Int32Array(length),
    last: new Int32Array(length),
  };
  observers.low.set(low);
  observers.first.set(windows.removeFirst);
  observers.last.set(elements.removeLast);
  observers.last.set(sightings.last, elements.length);
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    const element = sightings.element[sighting];
    const observer = elements.length + sighting;
    const first = sightings.first[sighting];
    observers.low[observer] = element === ABSENT ? LOWEST : low[element];
    observers.first[observer] = element === ABSENT ? first : Math.max(first, elements.insertFirst[element]);
  }
  return observers;
}

/** Among the calls added so far that begin after a moment, finds the first to return. A Fenwick tree of minima. */
class EarliestReturn {
  readonly #last: Int32Array;
  readonly #earliest: Int32Array;

  constructor(last: Int32Array, end: number) {
    this.#last = last;
    this.#earliest = new Int32Array(end + 2).fill(ABSENT);
  }

  #returnsEarlier(observer: number, other: number): boolean {
    return other === ABSENT || this.#last[observer] < this.#last[other];
  }

  add(observer: number, first: number): void {
    // The tree is indexed by reversed moments, so that a prefix of it stands for all later moments.
    for (let node = this.#earliest.length - 1 - first; node < this.#earliest.length; node += node & -node) {
      if (this.#returnsEarlier(observer, this.#earliest[node])) this.#earliest[node] = observer;
    }
  }

  after(moment: number): number {
    let earliest = ABSENT;
    for (let node = this.#earliest.length - 2 - moment; node > 0; node -= node & -node) {
      const observer = this.#earliest[node];
      if (observer !== ABSENT && this.#returnsEarlier(observer, earliest)) earliest = observer;
    }
    return earliest;
  }
}

/** The deadlines of the elements that no completed call removed. */
class Deadlines {
  readonly #contents: Contents;
  /** For each element, the index in `#observers` of the call whose return is its deadline. */
  readonly #deadlineCall: Int32Array;
  /** The elements that have a deadline, the earliest first. */
  readonly #due: Int32Array;
  readonly #observers: Observers;

  constructor(contents: Contents, blockingOf: (contents: Contents, windows: Windows) => Blocking) {
    this.#contents = contents;
    const windows = windowsOf(contents);
    const blocking = blockingOf(contents, windows);
    this.#observers = listObservers(contents, windows, blocking);
    this.#deadlineCall = this.#findDeadlineCalls(windows, blocking);
    const { elements, end } = contents;
    const deadlines = this.#deadlineCall.map((observer) =>
      observer === ABSENT ? end : this.#observers.last[observer],
    );
    this.#due = orderByMoment(deadlines, end).filter(
      (element) => elements.remove[element] === ABSENT && deadlines[element] < end,
    );
  }

  /**
   * Sweeps the elements by ascending `high`. The tree then has exactly the observers that the element can block, and
   * the first of them to return, among those that began after the element's insert, sets its deadline.
   */
  #findDeadlineCalls({ insertLast }: Windows, { high }: Blocking): Int32Array {
    const { elements, end } = this.#contents;
    const { low, first, last } = this.#observers;
    const earliest = new EarliestReturn(last, end);
    const byLow = orderBy(low);
    const found = new Int32Array(elements.length).fill(ABSENT);
    let added = 0;
    for (const element of orderBy(high)) {
      for (; added < byLow.length; added++) {
        const observer = byLow[added];
        if (low[observer] >= high[element]) break;
        // An element without a completed remove has `last` at the end, and sets no deadline.
        if (last[observer] < end) earliest.add(observer, first[observer]);
      }
      if (elements.remove[element] === ABSENT) found[element] = earliest.after(insertLast[element]);
    }
    return found;
  }

  /** Finds a moment by which more elements must have left than crashed removes had begun. */
  findContradiction(): Contradiction | undefined {
    const { crashedRemoves } = this.#contents;
    for (let place = 0; place < this.#due.length; place++) {
      const observer = this.#deadlineCall[this.#due[place]];
      // The nth deadline needs an nth crashed remove that has begun by then.
      const hasRemove =
        place < crashedRemoves.length && crashedRemoves.first[place] <= this.#observers.last[observer];
      if (!hasRemove) return this.#tooFewRemovesAt(place);
    }
    return undefined;
  }

  #tooFewRemovesAt(place: number): Contradiction {
    const due = this.#due.subarray(0, place + 1);
    return {
      ...this.#involvedIn(due),
      crashedRemoves: Array.from({ length: place }, (_, crashedRemove) => crashedRemove),
      reason:
        `removals with unknown outcomes cannot have taken ` +
        `all of ${namesOf(this.#contents, [...due])}, which had to be removed first`,
    };
  }

  #involvedIn(due: Int32Array): Pick<Contradiction, 'elements' | 'sightings'> {
    const { elements, sightings } = this.#contents;
    const observers = Array.from(due, (element) => this.#deadlineCall[element]);
    const observingSightings = observers
      .filter((observer) => observer >= elements.length)
      .map((observer) => observer - elements.length);
    const returnedElements = [
      ...observers.filter((observer) => observer < elements.length),
      ...observingSightings
        .filter((sighting) => !isEmptySighting(sightings, sighting))
        .map((sighting) => sightings.element[sighting]),
    ];
    return { elements: [...due, ...returnedElements], sightings: observingSightings };
  }

  /** The elements with a deadline, the calls that set it, and the last crashed remove that can have taken each. */
  certainlyTaken(): CertainlyTaken {
    const { crashedRemoves } = this.#contents;
    const limits = new Map<number, number>();
    let begun = 0;
    for (const element of this.#due) {
      const deadline = this.#observers.last[this.#deadlineCall[element]];
      while (begun < crashedRemoves.length && crashedRemoves.first[begun] <= deadline) begun++;
      limits.set(element, begun - 1);
    }
    return { ...this.#involvedIn(this.#due), limits };
  }
}
