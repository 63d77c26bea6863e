/**
 * A set of moments that only shrinks, and finds the nearest remaining moment before or after a given one. Two
 * union-find forests with path compression, one for each direction, so a query takes nearly constant time.
 */

/** The moments from 0 to `end`, all initially free. */
export class FreeMoments {
  readonly #next: Int32Array;
  readonly #previous: Int32Array;

  constructor(end: number) {
    this.#next = new Int32Array(end + 2);
    for (let moment = 0; moment < this.#next.length; moment++) this.#next[moment] = moment;
    this.#previous = this.#next.slice();
  }

  /** The first free moment at or after this one; `end + 1` if there is none. */
  nextFrom(moment: number): number {
    return follow(this.#next, moment);
  }

  /** The last free moment at or before this one; -1 if there is none. */
  lastUpTo(moment: number): number {
    // Indices are shifted by one, to make room for -1.
    return follow(this.#previous, moment + 1) - 1;
  }

  /** Removes the moments in `[first, until)`. */
  remove(first: number, until: number): void {
    for (let moment = this.nextFrom(first); moment < until; moment = this.nextFrom(moment)) {
      this.#next[moment] = moment + 1;
      this.#previous[moment + 1] = moment;
    }
  }
}

function follow(links: Int32Array, start: number): number {
  let place = start;
  for (let link = links[place]; link !== place; link = links[place]) {
    const skipped = links[link];
    links[place] = skipped;
    place = skipped;
  }
  return place;
}
