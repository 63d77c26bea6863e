/**
 * Decides which elements the crashed dequeues of a queue took. An element without a completed dequeue is called "left".
 * A crashed dequeue that began early enough may have taken any left element.
 *
 * A left element u must be gone by nextLast(b) if its insert precedes the insert of an element b that reached the head.
 * It must be gone by the moment at which a call found the queue empty if it was inserted before that moment. In both
 * cases everything inserted before u must be gone as well. So the elements that must be gone by a moment are a prefix
 * of the left elements, sorted by insertLast. A crashed dequeue can take any of them from its invocation on. By Hall's
 * theorem it suffices to count: at each moment, the prefix must not be longer than the number of crashed dequeues that
 * have begun. Then the i-th element goes to the i-th dequeue.
 *
 * Each call that found the queue empty can choose its moment independently: it requires that the elements inserted
 * before the moment are gone, and this implies all later requirements.
 *
 * The count is exact if no call peeked at a left element. Otherwise the search of container/taken.ts starts from it.
 */
import { ABSENT } from '../../calls.ts';
import { namesOf, type Contradicts, type Core } from '../container/conflict.ts';
import { isEmptySighting, windowsOf, type Contents, type Windows } from '../container/contents.ts';
import { orderByMoment } from '../container/moments.ts';
import type { Decision } from '../container/outline.ts';
import { withTaken } from '../container/picking.ts';
import { Stays } from '../container/stays.ts';
import { searchTaken, type Known } from '../container/taken.ts';
import { Firsts } from './firsts.ts';

/** Decides the crashed dequeues, given that the elements with completed dequeues do not contradict each other. */
export function withTakers(contents: Contents, withoutTakers: Contradicts): Decision {
  const counts = new Counts(contents);
  const core = counts.contradiction();
  if (core !== undefined) return { core };
  const known = counts.known();
  if (hasSeenLeft(contents)) return searchTaken(contents, known, withoutTakers);
  const inOrder = Array.from(known.limits.keys(), (element, taker) => [element, taker] as const);
  return { fits: withTaken(contents, inOrder) };
}

function hasSeenLeft({ elements, sightings }: Contents): boolean {
  return sightings.element.some((element) => element !== ABSENT && elements.remove[element] === ABSENT);
}

/** At index m: how many of the given moments are at or before m. */
function tally(moments: Iterable<number>, end: number): Int32Array {
  const counts = new Int32Array(end + 1);
  for (const moment of moments) counts[moment]++;
  for (let moment = 1; moment <= end; moment++) counts[moment] += counts[moment - 1];
  return counts;
}

/** The first `gone` left elements must be gone by the time that `begun` crashed dequeues have begun. */
interface Need {
  readonly gone: number;
  readonly begun: number;
  /** The elements and sightings that prove it. */
  readonly elements: readonly number[];
  readonly sightings: readonly number[];
}

/** Compares the elements that must be gone by each moment with the crashed dequeues that have begun. */
class Counts {
  readonly #contents: Contents;
  readonly #windows: Windows;
  readonly #firsts: Firsts;
  readonly #stays: Stays;
  /** The elements without a completed dequeue, by insertLast. */
  readonly #left: Int32Array;
  readonly #leftBy: Int32Array;
  readonly #begunBy: Int32Array;
  readonly #needs: Need[] = [];

  constructor(contents: Contents) {
    const { elements, takers, end } = contents;
    this.#contents = contents;
    const left = [...elements.remove.keys()].filter((element) => elements.remove[element] === ABSENT);
    // These windows hold under every assignment, even if the first crashed dequeue took all left elements.
    const freest = withTaken(
      contents,
      left.map((element) => [element, 0]),
    );
    this.#windows = windowsOf(freest);
    this.#firsts = new Firsts(freest, this.#windows);
    this.#stays = new Stays(this.#windows, end, (element) => elements.remove[element] !== ABSENT);
    const { insertLast } = this.#windows;
    this.#left = orderByMoment(insertLast, end).filter((element) => elements.remove[element] === ABSENT);
    this.#leftBy = tally(
      this.#left.map((element) => insertLast[element]),
      end,
    );
    this.#begunBy = tally(takers.first, end);
  }

  /** How many left elements were certainly inserted before the moment. */
  #leftBefore(moment: number): number {
    return moment === 0 ? 0 : this.#leftBy[moment - 1];
  }

  contradiction(): Core | undefined {
    return this.#overtaking() ?? this.#wrongEmptiness();
  }

  /** An element reached the head although the crashed dequeues cannot have taken all elements inserted before it. */
  #overtaking(): Core | undefined {
    const { elements, end } = this.#contents;
    const latest = this.#latestByNext();
    let last = ABSENT;
    for (let moment = 0; moment < end; moment++) {
      if (this.#isInsertedAfter(latest[moment], last)) last = latest[moment];
      if (last === ABSENT) continue;
      const begun = this.#begunBy[moment];
      const before = this.#leftBefore(elements.insertFirst[last]);
      if (before <= (this.#needs.at(-1)?.gone ?? 0)) continue;
      const proof = [last, ...this.#firsts.around(last)];
      if (before > begun) return this.#tooMany(begun, proof, []);
      this.#needs.push({ gone: before, begun, elements: proof, sightings: [] });
    }
    return undefined;
  }

  /** At index m: of the elements with nextLast m, the one inserted last. */
  #latestByNext(): Int32Array {
    const { elements, end } = this.#contents;
    const latest = new Int32Array(end + 1).fill(ABSENT);
    for (let element = 0; element < elements.length; element++) {
      const moment = this.#windows.nextLast[element];
      if (this.#isInsertedAfter(element, latest[moment])) latest[moment] = element;
    }
    return latest;
  }

  /** Whether the element was inserted after the other; true if there is no other. */
  #isInsertedAfter(element: number, other: number): boolean {
    const { insertFirst } = this.#contents.elements;
    return element !== ABSENT && (other === ABSENT || insertFirst[element] > insertFirst[other]);
  }

  /** A call found the queue empty, although at each of its moments some element was certainly there. */
  #wrongEmptiness(): Core | undefined {
    const { sightings, end } = this.#contents;
    const next = new Int32Array(end + 1).fill(end);
    for (let moment = end - 1; moment >= 0; moment--) {
      next[moment] = this.#canBeEmpty(moment) ? moment : next[moment + 1];
    }
    for (let sighting = 0; sighting < sightings.length; sighting++) {
      if (!isEmptySighting(sightings, sighting)) continue;
      const moment = next[sightings.first[sighting]];
      if (moment > sightings.last[sighting]) return this.#emptyCore(sighting);
      const begun = this.#begunBy[sightings.last[sighting]];
      this.#needs.push({ gone: this.#leftBefore(moment), begun, elements: [], sightings: [sighting] });
    }
    return undefined;
  }

  #canBeEmpty(moment: number): boolean {
    return this.#stays.endAt(moment - 1) <= moment && this.#leftBefore(moment) <= this.#begunBy[moment];
  }

  #emptyCore(sighting: number): Core {
    const { sightings } = this.#contents;
    const last = sightings.last[sighting];
    const covering: number[] = [];
    for (let moment = sightings.first[sighting]; moment <= last;) {
      const end = this.#stays.endAt(moment - 1);
      if (end > moment) {
        const longest = this.#stays.longestAt(moment - 1);
        covering.push(longest, ...this.#firsts.around(longest));
      }
      moment = Math.max(end, moment + 1);
    }
    return this.#tooMany(this.#begunBy[last], covering, [sighting]);
  }

  /** The contradiction that more left elements must be gone than the `begun` crashed dequeues can have taken. */
  #tooMany(begun: number, dequeued: readonly number[], sightings: readonly number[]): Core {
    const contents = this.#contents;
    const left = [...this.#left.subarray(0, begun + 1)];
    const seen =
      sightings.length === 0
        ? `${namesOf(contents, dequeued.slice(0, 1))} was at the head of the queue`
        : `${contents.calls.nameOf(contents.sightings.call[sightings[0]])} found nothing`;
    return {
      elements: [...left, ...dequeued],
      sightings,
      takers: Array.from({ length: begun }, (_, taker) => taker),
      reason:
        `${seen} while not all of ${namesOf(contents, left)} can have been taken ` +
        `by removals with unknown outcomes`,
    };
  }

  /** The elements that must be gone, in order, each with the latest crashed dequeue that can have taken it. */
  known(): Known {
    const limits = new Map<number, number>();
    const proofs: Need[] = [];
    for (const need of this.#needs.sort((a, b) => a.begun - b.begun)) {
      if (need.gone <= limits.size) continue;
      proofs.push(need);
      for (const element of this.#left.subarray(limits.size, need.gone)) limits.set(element, need.begun - 1);
    }
    return {
      limits,
      elements: [...limits.keys(), ...proofs.flatMap(({ elements }) => elements)],
      sightings: proofs.flatMap(({ sightings }) => sightings),
    };
  }
}
