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
import { namesOf, smallestCore, type Contradicts, type Core } from './conflict.ts';
import type { Contents } from './contents.ts';
import type { Decision } from './outline.ts';
import { pickContents, withTaken } from './picking.ts';

/** The elements that were certainly taken, each with its limit, and the elements and sightings that prove this. */
export interface Known extends Pick<Core, 'elements' | 'sightings'> {
  readonly limits: ReadonlyMap<number, number>;
}

/** Budget of the search: how many elements and sightings it may look at, summed over all its checks. */
const WORK_MAX = 1_000_000;
/** Minimum cost of one check, however few elements it looks at. */
const WORK_LEAST = 100;

export function searchTaken(contents: Contents, known: Known, withoutTakers: Contradicts): Decision {
  const search = new Search(contents, known.limits, withoutTakers);
  const fits = search.run();
  if (fits !== undefined) return { fits };
  if (search.isExhausted)
    return {
      undecided: 'the verdict depends on which elements were taken by removals with unknown outcomes',
    };
  return { core: coreOf(contents, known, search.found) };
}

/** A contradiction under some assignment of elements to crashed removes. */
interface Contradiction extends Pick<Core, 'elements' | 'sightings'> {
  /** The contents, restricted to these elements. */
  readonly alone: Contents;
}

/** Joins all contradictions of a failed search: elements that no assignment makes linearizable. */
function coreOf(contents: Contents, known: Known, found: readonly Contradiction[]): Core {
  const elements = [...new Set([known, ...found].flatMap((some) => some.elements))].sort((a, b) => a - b);
  const sightings = [...new Set([known, ...found].flatMap((some) => some.sightings))];
  const { remove, removeLast } = contents.elements;
  const removed = elements.filter((element) => remove[element] !== ABSENT);
  const moments = [
    ...removed.map((element) => removeLast[element]),
    ...sightings.map((sighting) => contents.sightings.last[sighting]),
  ];
  const last = moments.reduce((a, b) => Math.max(a, b), 0);
  // Crashed removes that began later cannot have helped.
  const begun = contents.takers.first.filter((first) => first <= last);
  const takers = Array.from(begun.keys());
  const left = elements.filter((element) => remove[element] === ABSENT);
  const reason =
    `whatever the removals with unknown outcomes took, ` +
    `no order explains the calls on ${namesOf(contents, left)}`;
  return { elements, sightings, takers, reason };
}

class Search {
  /** All contradictions found so far, minimized. */
  readonly found: Contradiction[] = [];
  readonly #contents: Contents;
  readonly #contradicts: Contradicts;
  /** For each element that must be taken, the latest crashed remove that may take it. */
  readonly #limits: Map<number, number>;
  /** For each element a moment before which it is not taken, because an earlier branch tried that. */
  readonly #tried = new Map<number, number>();
  #work = 0;

  constructor(contents: Contents, limits: ReadonlyMap<number, number>, withoutTakers: Contradicts) {
    this.#contents = contents;
    this.#limits = new Map(limits);
    this.#contradicts = (some) => {
      this.#work += WORK_LEAST + some.elements.length + some.sightings.length + some.takers.length;
      return withoutTakers(some);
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
    const contradiction = this.#contradictionIn(contents, taken);
    return contradiction === undefined ? contents : this.#resolve(contradiction, taken);
  }

  /** Assigns the elements with the lowest limits to the earliest removes; undefined if the removes do not suffice. */
  #assign(): Map<number, number> | undefined {
    const byLimit = [...this.#limits].sort(([, a], [, b]) => a - b);
    if (byLimit.some(([, limit], taker) => limit < taker)) return undefined;
    return new Map(byLimit.map(([element], taker) => [element, taker]));
  }

  #contradictionIn(contents: Contents, taken: ReadonlyMap<number, number>): Contradiction | undefined {
    for (const contradiction of this.found) {
      const { alone, elements } = contradiction;
      const among = elements.flatMap((element, place): [number, number][] => {
        const taker = taken.get(element);
        return taker === undefined ? [] : [[place, taker]];
      });
      if (this.#contradicts(withTaken(alone, among)) !== undefined) return contradiction;
    }
    const core = this.#contradicts(contents);
    if (core === undefined) return undefined;
    const { elements, sightings } = smallestCore(contents, core, this.#contradicts);
    const alone = pickContents(this.#contents, elements, sightings);
    const contradiction = { elements, sightings, alone };
    this.found.push(contradiction);
    return contradiction;
  }

  /** Branches over the elements of a contradiction: one of them was taken, or taken earlier. */
  #resolve({ elements }: Contradiction, taken: ReadonlyMap<number, number>): Contents | undefined {
    const { takers, end } = this.#contents;
    const before = new Map(this.#tried);
    for (const element of elements) {
      if (this.#contents.elements.remove[element] !== ABSENT) continue;
      const taker = taken.get(element);
      const moment = taker === undefined ? end : takers.first[taker];
      const limit = takers.first.findLastIndex((first) => first < moment);
      if (limit === -1 || takers.first[limit] < (this.#tried.get(element) ?? 0)) continue;
      const fits = this.#withLimit(element, limit);
      if (fits !== undefined || this.isExhausted) return fits;
      this.#tried.set(element, moment);
    }
    this.#tried.clear();
    for (const [element, moment] of before) this.#tried.set(element, moment);
    return undefined;
  }

  #withLimit(element: number, limit: number): Contents | undefined {
    const before = this.#limits.get(element);
    this.#limits.set(element, limit);
    const fits = this.run();
    if (before === undefined) this.#limits.delete(element);
    else this.#limits.set(element, before);
    return fits;
  }
}
