/**
 * The tasks of each element of a stack: its push, its pop and its peeks. Each task needs a moment that no other
 * element covers, and an element can be peeled when all its tasks have one.
 *
 * An element whose push and pop can share a moment is pushed, peeked at and popped at once, on top of the stack. It
 * never blocks another element, so it has no tasks.
 */
import { ABSENT } from '../../calls.ts';
import { SightingsByElement, type Contents, type Windows } from '../container/contents.ts';
import { orderByMoment } from '../container/moments.ts';
import { SegmentTree } from '../segment-tree.ts';

/** The tasks, grouped by element: push, pop, then the peeks by time. */
export class StackTasks {
  readonly length: number;
  readonly element: Int32Array;
  readonly first: Int32Array;
  readonly last: Int32Array;
  /** The peek; ABSENT for pushes and pops. */
  readonly sighting: Int32Array;
  /** The moment that was found for the task; ABSENT until then. */
  readonly moment: Int32Array;
  /** How many tasks of each element still need a moment. */
  readonly open: Int32Array;
  /** Index of the first task of each element, with one more entry for the end. */
  readonly #starts: Int32Array;
  /**
   * `#byFirst` has the tasks sorted by first moment. `#lasts` has their last moments, negated, so that `leftmost` finds
   * the first task whose last moment has not passed.
   */
  readonly #byFirst: Int32Array;
  readonly #lasts: SegmentTree;
  /** Like `#lasts`, but for peeks only and in order of element. Undefined if there are no peeks. */
  readonly #peekLastsByElement: SegmentTree | undefined;

  constructor({ elements, sightings, end }: Contents, { insertLast, removeFirst }: Windows) {
    const capacity = 2 * elements.length + sightings.length;
    this.element = new Int32Array(capacity);
    this.first = new Int32Array(capacity);
    this.last = new Int32Array(capacity);
    this.sighting = new Int32Array(capacity).fill(ABSENT);
    this.moment = new Int32Array(capacity).fill(ABSENT);
    this.open = new Int32Array(elements.length);
    this.#starts = new Int32Array(elements.length + 1);
    const seen = new SightingsByElement({ elements, sightings });
    let length = 0;
    const add = (element: number, first: number, last: number, sighting: number): void => {
      this.element[length] = element;
      this.first[length] = first;
      this.last[length] = last;
      this.sighting[length++] = sighting;
    };
    for (let element = 0; element < elements.length; element++) {
      this.#starts[element] = length;
      const arrives = elements.insertFirst[element];
      const leaves = elements.removeLast[element];
      if (insertLast[element] >= removeFirst[element]) continue;
      add(element, arrives, insertLast[element], ABSENT);
      add(element, removeFirst[element], leaves, ABSENT);
      for (const sighting of seen.of(element)) {
        const first = Math.max(arrives, sightings.first[sighting]);
        add(element, first, Math.min(leaves, sightings.last[sighting]), sighting);
      }
      this.open[element] = length - this.#starts[element];
    }
    this.#starts[elements.length] = length;
    this.length = length;
    this.#byFirst = orderByMoment(this.first.subarray(0, length), end);
    this.#lasts = new SegmentTree(this.#byFirst.map((task) => -this.last[task]));
    this.#peekLastsByElement = this.sighting.some((sighting) => sighting !== ABSENT)
      ? this.#peekLasts()
      : undefined;
  }

  #peekLasts(): SegmentTree {
    const lasts = this.sighting.map((sighting, task) =>
      sighting === ABSENT ? SegmentTree.NEVER_SMALL : -this.last[task],
    );
    return new SegmentTree(lasts);
  }

  get hasPeeks(): boolean {
    return this.#peekLastsByElement !== undefined;
  }

  /** The tasks of the element are those from `startOf(element)` up to `startOf(element + 1)`. */
  startOf(element: number): number {
    return this.#starts[element];
  }

  /** Assigns a moment that no element covers to the open tasks. Reports each element whose last open task is done. */
  assignToAll(moment: number, onFinished: (element: number) => void): void {
    for (;;) {
      const place = this.#lasts.leftmost(-moment);
      if (place === -1) return;
      const task = this.#byFirst[place];
      if (this.first[task] > moment) return;
      this.#lasts.remove(place);
      this.#finish(task, moment, onFinished);
    }
  }

  /** Gives the moment, which only this element covers, to the element's open peeks that can use it. */
  assignToPeeks(element: number, moment: number, onFinished: (element: number) => void): void {
    while (this.open[element] > 0) {
      const task = this.#peekLastsByElement?.leftmostFrom(this.startOf(element), -moment) ?? -1;
      if (task === -1 || task >= this.startOf(element + 1) || this.first[task] > moment) return;
      this.#peekLastsByElement?.remove(task);
      this.#finish(task, moment, onFinished);
    }
  }

  #finish(task: number, moment: number, onFinished: (element: number) => void): void {
    if (this.moment[task] !== ABSENT) return;
    this.moment[task] = moment;
    const element = this.element[task];
    this.open[element]--;
    if (this.open[element] === 0) onFinished(element);
  }
}
