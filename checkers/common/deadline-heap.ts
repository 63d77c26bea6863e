/**
 * A heap of open operations, the one with the earliest deadline on top. Where any of several operations would do, the
 * one that returns first is the right choice: if a linearization uses another one there, exchanging the two gives a
 * linearization as well. Crashed operations have no deadline and come last.
 */

/** Operations are integers that index `deadlines`. In a tie, the lower number comes first. */
export class DeadlineHeap {
  readonly #deadlines: Int32Array;
  readonly #items: Int32Array;
  #size = 0;

  constructor(deadlines: Int32Array) {
    this.#deadlines = deadlines;
    this.#items = new Int32Array(deadlines.length);
  }

  /** Adds an operation, each at most once. */
  push(operation: number): void {
    let place = this.#size++;
    while (place > 0) {
      const parent = (place - 1) >> 1;
      const above = this.#items[parent];
      if (this.#isBefore(above, operation)) break;
      this.#items[place] = above;
      place = parent;
    }
    this.#items[place] = operation;
  }

  pop(): number | undefined {
    if (this.#size === 0) return undefined;
    const first = this.#items[0];
    const last = this.#items[--this.#size];
    let place = 0;
    for (;;) {
      const child = this.#firstChild(place);
      if (child === undefined) break;
      const below = this.#items[child];
      if (this.#isBefore(last, below)) break;
      this.#items[place] = below;
      place = child;
    }
    this.#items[place] = last;
    return first;
  }

  #firstChild(place: number): number | undefined {
    const left = 2 * place + 1;
    if (left >= this.#size) return undefined;
    const right = left + 1;
    if (right >= this.#size) return left;
    return this.#isBefore(this.#items[left], this.#items[right]) ? left : right;
  }

  #isBefore(a: number, b: number): boolean {
    const deadlineA = this.#deadlines[a];
    const deadlineB = this.#deadlines[b];
    return deadlineA === deadlineB ? a < b : deadlineA < deadlineB;
  }
}
