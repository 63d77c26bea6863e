/**
 * Decides which elements the crashed dequeues of a queue took. A crashed dequeue that began early enough may have taken
 * any "leftover" element, which is one without a completed dequeue.
 *
 * A leftover element must be gone by the time that an element inserted after it has reached the head (`headLast`), and
 * by any later moment at which a call found the queue empty. In both cases everything inserted before it
 * must be gone as well. So the elements that must be gone by a moment are a prefix of the leftover elements, sorted by
 * insertLast. By Hall's theorem it suffices to count: at each moment, the prefix must not be longer than the number of
 * crashed dequeues that have begun. Then the i-th element goes to the i-th dequeue.
 *
 * Each call that found the queue empty can choose its moment independently: it requires that the elements inserted
 * before the moment are gone, and this implies all later requirements.
 *
 * The count is exact if no call peeked at a leftover element. Otherwise container/taken.ts searches from there.
 */
import { ABSENT } from '../../calls.ts';
import { namesOf, type Contradicts, type Contradiction } from '../container/conflict.ts';
import { isEmptySighting, windowsOf, type Contents, type Windows } from '../container/contents.ts';
import { orderByMoment } from '../container/moments.ts';
import type { Decision } from '../container/monitor.ts';
import { withTaken } from '../container/picking.ts';
import { Coverage } from '../container/coverage.ts';
import { searchTaken, type CertainlyTaken } from '../container/taken.ts';
import { HeadIntervals } from './head-intervals.ts';

/** Decides the crashed dequeues, given that the elements with completed dequeues do not contradict each other. */
export function decideCrashedRemoves(contents: Contents, contradicts: Contradicts): Decision {
  const counted = new LeftoverCounts(contents).count();
  if ('core' in counted) return counted;
  const { known } = counted;
  if (hasPeekAtLeftover(contents)) return searchTaken(contents, known, contradicts);
  const inOrder = Array.from(
    known.limits.keys(),
    (element, crashedRemove) => [element, crashedRemove] as const,
  );
  return { linearizable: withTaken(contents, inOrder) };
}

function hasPeekAtLeftover({ elements, sightings }: Contents): boolean {
  return sightings.element.some((element) => element !== ABSENT && elements.remove[element] === ABSENT);
}

/** At index m: how many of the given moments are at or before m. */
function cumulativeCounts(moments: Iterable<number>, end: number): Int32Array {
  const counts = new Int32Array(end + 1);
  for (const moment of moments) counts[moment]++;
  for (let moment = 1; moment <= end; moment++) counts[moment] += counts[moment - 1];
  return counts;
}

/** The first `gone` leftover elements must be gone by the time that `begun` crashed dequeues have begun. */
interface Requirement {
  readonly gone: number;
  readonly begun: number;
  /** The elements and sightings that prove it. */
  readonly elements: readonly number[];
  readonly sightings: readonly number[];
}

/** Compares the elements that must be gone by each moment with the crashed dequeues that have begun. */
class LeftoverCounts {
  readonly #contents: Contents;
  readonly #windows: Windows;
  readonly #heads: HeadIntervals;
  readonly #coverage: Coverage;
  /** The elements without a completed dequeue, by insertLast. */
  readonly #leftovers: Int32Array;
  /** For each moment, how many leftover elements were certainly inserted, and how many crashed dequeues had begun. */
  readonly #leftoversBy: Int32Array;
  readonly #begunBy: Int32Array;

  constructor(contents: Contents) {
    const { elements, crashedRemoves, end } = contents;
    this.#contents = contents;
    const leftovers = [...elements.remove.keys()].filter((element) => elements.remove[element] === ABSENT);
    // These windows hold under every assignment, even if the first crashed dequeue took all leftover elements.
    const loosest = withTaken(
      contents,
      leftovers.map((element) => [element, 0]),
    );
    this.#windows = windowsOf(loosest);
    this.#heads = new HeadIntervals(loosest, this.#windows);
    this.#coverage = new Coverage(this.#windows, end, (element) => elements.remove[element] !== ABSENT);
    const { insertLast } = this.#windows;
    this.#leftovers = orderByMoment(insertLast, end).filter((element) => elements.remove[element] === ABSENT);
    this.#leftoversBy = cumulativeCounts(
      this.#leftovers.map((element) => insertLast[element]),
      end,
    );
    this.#begunBy = cumulativeCounts(crashedRemoves.first, end);
  }

  /** How many leftover elements were certainly inserted before the moment. */
  #leftoversBefore(moment: number): number {
    return moment === 0 ? 0 : this.#leftoversBy[moment - 1];
  }

  /** A contradiction if the crashed dequeues are too few. Otherwise the elements that they certainly took. */
  count(): { readonly core: Contradiction } | { readonly known: CertainlyTaken } {
    const byHeads = this.#listHeadRequirements();
    if (!Array.isArray(byHeads)) return { core: byHeads };
    const byEmptiness = this.#listEmptinessRequirements();
    if (!Array.isArray(byEmptiness)) return { core: byEmptiness };
    return { known: this.#findCertainlyTaken([...byHeads, ...byEmptiness]) };
  }

  /** An element at the head requires that all elements inserted before it are gone. A contradiction if they are not. */
  #listHeadRequirements(): Requirement[] | Contradiction {
    const requirements: Requirement[] = [];
    const { elements, end } = this.#contents;
    const latest = this.#lastInsertedByHeadLast();
    // Of the elements that have reached the head by this moment, the one that was inserted last.
    let lastInserted = ABSENT;
    for (let moment = 0; moment < end; moment++) {
      if (this.#isInsertedAfter(latest[moment], lastInserted)) lastInserted = latest[moment];
      if (lastInserted === ABSENT) continue;
      const begun = this.#begunBy[moment];
      const mustBeGone = this.#leftoversBefore(elements.insertFirst[lastInserted]);
      if (mustBeGone <= (requirements.at(-1)?.gone ?? 0)) continue;
      const proof = [lastInserted, ...this.#heads.narrowedBy(lastInserted)];
      if (mustBeGone > begun) return this.#tooManyLeftovers(begun, proof, []);
      requirements.push({ gone: mustBeGone, begun, elements: proof, sightings: [] });
    }
    return requirements;
  }

  /** At index m: of the elements with headLast m, the one inserted last. */
  #lastInsertedByHeadLast(): Int32Array {
    const { elements, end } = this.#contents;
    const latest = new Int32Array(end + 1).fill(ABSENT);
    for (let element = 0; element < elements.length; element++) {
      const moment = this.#windows.headLast[element];
      if (this.#isInsertedAfter(element, latest[moment])) latest[moment] = element;
    }
    return latest;
  }

  #isInsertedAfter(element: number, other: number): boolean {
    const { insertFirst } = this.#contents.elements;
    return element !== ABSENT && (other === ABSENT || insertFirst[element] > insertFirst[other]);
  }

  /** A call that found the queue empty requires a moment at which it can have been. A contradiction if it has none. */
  #listEmptinessRequirements(): Requirement[] | Contradiction {
    const requirements: Requirement[] = [];
    const { sightings, end } = this.#contents;
    const nextEmptyMoment = new Int32Array(end + 1).fill(end);
    for (let moment = end - 1; moment >= 0; moment--) {
      nextEmptyMoment[moment] = this.#canBeEmpty(moment) ? moment : nextEmptyMoment[moment + 1];
    }
    for (let sighting = 0; sighting < sightings.length; sighting++) {
      if (!isEmptySighting(sightings, sighting)) continue;
      const moment = nextEmptyMoment[sightings.first[sighting]];
      if (moment > sightings.last[sighting]) return this.#explainNotEmpty(sighting);
      const begun = this.#begunBy[sightings.last[sighting]];
      requirements.push({ gone: this.#leftoversBefore(moment), begun, elements: [], sightings: [sighting] });
    }
    return requirements;
  }

  #canBeEmpty(moment: number): boolean {
    const isCovered = this.#coverage.endAt(moment - 1) > moment;
    return !isCovered && this.#leftoversBefore(moment) <= this.#begunBy[moment];
  }

  /** Cites the dequeued elements that cover moments of the call. At its other moments, leftovers were in the queue. */
  #explainNotEmpty(sighting: number): Contradiction {
    const { sightings } = this.#contents;
    const last = sightings.last[sighting];
    const covering: number[] = [];
    for (let moment = sightings.first[sighting]; moment <= last;) {
      const end = this.#coverage.endAt(moment - 1);
      if (end > moment) {
        const longest = this.#coverage.longestAt(moment - 1);
        covering.push(longest, ...this.#heads.narrowedBy(longest));
      }
      moment = Math.max(end, moment + 1);
    }
    return this.#tooManyLeftovers(this.#begunBy[last], covering, [sighting]);
  }

  /** More leftover elements must be gone than the `begun` crashed dequeues can have taken. */
  #tooManyLeftovers(begun: number, dequeued: readonly number[], sightings: readonly number[]): Contradiction {
    const contents = this.#contents;
    const leftovers = [...this.#leftovers.subarray(0, begun + 1)];
    const seen =
      sightings.length === 0
        ? `${namesOf(contents, dequeued.slice(0, 1))} was at the head of the queue`
        : `${contents.calls.nameOf(contents.sightings.call[sightings[0]])} found nothing`;
    return {
      elements: [...leftovers, ...dequeued],
      sightings,
      crashedRemoves: Array.from({ length: begun }, (_, crashedRemove) => crashedRemove),
      reason:
        `${seen} while not all of ${namesOf(contents, leftovers)} can have been taken ` +
        `by removals with unknown outcomes`,
    };
  }

  /** The elements that must be gone, in order, each with the latest crashed dequeue that can have taken it. */
  #findCertainlyTaken(requirements: Requirement[]): CertainlyTaken {
    const limits = new Map<number, number>();
    const proofs: Requirement[] = [];
    for (const requirement of requirements.sort((a, b) => a.begun - b.begun)) {
      if (requirement.gone <= limits.size) continue;
      proofs.push(requirement);
      for (const element of this.#leftovers.subarray(limits.size, requirement.gone))
        limits.set(element, requirement.begun - 1);
    }
    return {
      limits,
      elements: [...limits.keys(), ...proofs.flatMap(({ elements }) => elements)],
      sightings: proofs.flatMap(({ sightings }) => sightings),
    };
  }
}
