/**
 * Searches for the elements that crashed removes took, where the faster checks do not decide.
 *
 * Assigning an element to a crashed remove, or to an earlier one, never makes a history less linearizable: the
 * element can still leave as late as before. So the search starts with the fewest assignments. Some elements are
 * known to be taken, each with a limit: the latest crashed remove that can have taken it. Elements with the lowest
 * limits get the earliest removes. If the result is linearizable, the search is done. Otherwise some elements
 * contradict each other, and one of them was taken, or taken earlier. The search tries each of them in turn. Once an
 * element has been tried, later branches do not take it earlier again.
 *
 * The search minimizes each contradiction and remembers it. Before it checks the whole history again it checks these
 * small ones, so most of the work concerns few elements. If the work exceeds a budget, the monitor does not decide.
 */
import { ABSENT } from '../../calls.ts';
import { namesOf, smallestCore, type Contradicts, type Contradiction } from './conflict.ts';
import type { Contents } from './contents.ts';
import type { Decision } from './monitor.ts';
import { pickContents, withTaken } from './picking.ts';

/** The elements that were certainly taken, each with its limit, and the elements and sightings that prove this. */
export interface CertainlyTaken extends Pick<Contradiction, 'elements' | 'sightings'> {
  readonly limits: ReadonlyMap<number, number>;
}

/** Budget of the search: how many elements and sightings it may look at, summed over all its checks. */
const WORK_MAX = 1_000_000;
/** Minimum cost of one check, however few elements it looks at. */
const WORK_PER_CHECK = 100;

export function searchTaken(contents: Contents, known: CertainlyTaken, contradicts: Contradicts): Decision {
  const search = new AssignmentSearch(contents, known.limits, contradicts);
  const linearizable = search.run();
  if (linearizable !== undefined) return { linearizable };
  if (search.isExhausted)
    return {
      undecided: 'the verdict depends on which elements were taken by removals with unknown outcomes',
    };
  return { core: joinContradictions(contents, known, search.found) };
}

/** A contradiction under some assignment of elements to crashed removes. */
interface RememberedContradiction extends Pick<Contradiction, 'elements' | 'sightings'> {
  readonly restricted: Contents;
}

/** Joins all contradictions of a failed search: elements that no assignment makes linearizable. */
function joinContradictions(
  contents: Contents,
  known: CertainlyTaken,
  found: readonly RememberedContradiction[],
): Contradiction {
  const elements = [...new Set([known, ...found].flatMap((part) => part.elements))].sort((a, b) => a - b);
  const sightings = [...new Set([known, ...found].flatMap((part) => part.sightings))];
  const { remove, removeLast } = contents.elements;
  const removed = elements.filter((element) => remove[element] !== ABSENT);
  const moments = [
    ...removed.map((element) => removeLast[element]),
    ...sightings.map((sighting) => contents.sightings.last[sighting]),
  ];
  const last = moments.reduce((a, b) => Math.max(a, b), 0);
  // Crashed removes that began later cannot have helped.
  const begun = contents.crashedRemoves.first.filter((first) => first <= last);
  const crashedRemoves = Array.from(begun.keys());
  const unremoved = elements.filter((element) => remove[element] === ABSENT);
  const reason =
    `whatever the removals with unknown outcomes took, ` +
    `no order explains the calls on ${namesOf(contents, unremoved)}`;
  return { elements, sightings, crashedRemoves, reason };
}

class AssignmentSearch {
  /** All contradictions found so far, minimized. */
  readonly found: RememberedContradiction[] = [];
  readonly #contents: Contents;
  readonly #contradicts: Contradicts;
  /** For each element that must be taken, the latest crashed remove that may take it. */
  readonly #limits: Map<number, number>;
  /** For each element a moment before which it is not taken, because an earlier branch tried that. */
  #notTakenBefore = new Map<number, number>();
  #work = 0;

  constructor(contents: Contents, limits: ReadonlyMap<number, number>, contradicts: Contradicts) {
    this.#contents = contents;
    this.#limits = new Map(limits);
    this.#contradicts = (subset) => {
      this.#work +=
        WORK_PER_CHECK + subset.elements.length + subset.sightings.length + subset.crashedRemoves.length;
      return contradicts(subset);
    };
  }

  get isExhausted(): boolean {
    return this.#work > WORK_MAX;
  }

  /** Returns contents that are linearizable within all limits; undefined if there are none, or the budget ran out. */
  run(): Contents | undefined {
    const taken = this.#assign();
    if (taken === undefined || this.isExhausted) return undefined;
    const contents = withTaken(this.#contents, taken);
    const contradiction = this.#findContradiction(contents, taken);
    return contradiction === undefined ? contents : this.#branchOver(contradiction, taken);
  }

  /** Assigns the elements with the lowest limits to the earliest removes; undefined if the removes do not suffice. */
  #assign(): Map<number, number> | undefined {
    const byLimit = [...this.#limits].sort(([, a], [, b]) => a - b);
    if (byLimit.some(([, limit], crashedRemove) => limit < crashedRemove)) return undefined;
    return new Map(byLimit.map(([element], crashedRemove) => [element, crashedRemove]));
  }

  /** Tries the remembered contradictions first. A new one is minimized and added to them. */
  #findContradiction(
    contents: Contents,
    taken: ReadonlyMap<number, number>,
  ): RememberedContradiction | undefined {
    for (const contradiction of this.found) {
      const { restricted, elements } = contradiction;
      const restrictedTaken = elements.flatMap((element, place): [number, number][] => {
        const crashedRemove = taken.get(element);
        return crashedRemove === undefined ? [] : [[place, crashedRemove]];
      });
      if (this.#contradicts(withTaken(restricted, restrictedTaken)) !== undefined) return contradiction;
    }
    const core = this.#contradicts(contents);
    if (core === undefined) return undefined;
    const { elements, sightings } = smallestCore(contents, core, this.#contradicts);
    const restricted = pickContents(this.#contents, elements, sightings);
    const contradiction = { elements, sightings, restricted };
    this.found.push(contradiction);
    return contradiction;
  }

  /** One of the elements of a contradiction was taken, or taken earlier. */
  #branchOver(
    { elements }: RememberedContradiction,
    taken: ReadonlyMap<number, number>,
  ): Contents | undefined {
    const { crashedRemoves, end } = this.#contents;
    const savedBounds = new Map(this.#notTakenBefore);
    for (const element of elements) {
      if (this.#contents.elements.remove[element] !== ABSENT) continue;
      // The element has to go to a crashed remove that began strictly earlier than its present one.
      const crashedRemove = taken.get(element);
      const moment = crashedRemove === undefined ? end : crashedRemoves.first[crashedRemove];
      const limit = crashedRemoves.first.findLastIndex((first) => first < moment);
      if (limit === -1) continue;
      const wasTried = crashedRemoves.first[limit] < (this.#notTakenBefore.get(element) ?? 0);
      if (wasTried) continue;
      const linearizable = this.#runWithLimit(element, limit);
      if (linearizable !== undefined || this.isExhausted) return linearizable;
      this.#notTakenBefore.set(element, moment);
    }
    this.#notTakenBefore = savedBounds;
    return undefined;
  }

  #runWithLimit(element: number, limit: number): Contents | undefined {
    const before = this.#limits.get(element);
    this.#limits.set(element, limit);
    const linearizable = this.run();
    if (before === undefined) this.#limits.delete(element);
    else this.#limits.set(element, before);
    return linearizable;
  }
}
