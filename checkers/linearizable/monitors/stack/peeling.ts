/**
 * Peels a stack from the bottom, in near-linear time, with a segment tree over the moments.
 *
 * An element can be at the bottom if its push and its pop have a moment that no other element covers, and each of its
 * peeks has a moment that at most the element itself covers. Peeling removes this element, which frees moments for
 * the others. An element that can be at the bottom never gets in the way of the others, and in every linearization
 * the element pushed first can be at the bottom. So peeling gets stuck if and only if the history is not linearizable
 * (Lee and Mathur 2025). Comparing pairs of elements, as for queues, does not suffice.
 *
 * The segment tree counts for each moment the elements that cover it. A moment that reaches zero leaves the tree. If
 * there are peeks, a moment that reaches one is handled as well. Its count then rises by one, so that it comes up
 * again when the last element is peeled.
 */
import { ABSENT } from '../../calls.ts';
import type { Contents, Windows } from '../container/contents.ts';
import { Fenwick } from '../fenwick.ts';
import { SegmentTree } from '../segment-tree.ts';
import { StackTasks } from './tasks.ts';

/** Peels the stack on construction. */
export class Peeling {
  readonly tasks: StackTasks;
  /** The peeled elements in order, the bottom first. Elements without tasks are not among them. */
  readonly peeled: number[] = [];
  /** For each moment, how many elements had been peeled when it became free; ABSENT if it never did. */
  readonly emptySince: Int32Array;
  readonly #windows: Windows;
  readonly #covers: SegmentTree;
  /**
   * For each moment, the sum of `element + 1` over the elements that cover it. If only one does, this identifies it.
   */
  readonly #owners: Fenwick | undefined;
  /** 1 once the moment was handled with one covering element. When it comes up again, no element covers it. */
  readonly #hadOneOwner: Uint8Array;
  readonly #ready: number[] = [];

  constructor(contents: Contents, windows: Windows) {
    const { end } = contents;
    this.#windows = windows;
    this.tasks = new StackTasks(contents, windows);
    this.emptySince = new Int32Array(end + 1).fill(ABSENT);
    this.#hadOneOwner = new Uint8Array(end + 1);
    this.#owners = this.tasks.hasPeeks ? new Fenwick(end + 1) : undefined;
    this.#covers = new SegmentTree(this.#countCovers(contents.elements.length, end));
    this.#peel();
  }

  stuck(): number[] {
    const stuck: number[] = [];
    this.tasks.open.forEach((open, element) => {
      if (open > 0) stuck.push(element);
    });
    return stuck;
  }

  #countCovers(elements: number, end: number): Int32Array {
    const counts = new Int32Array(end + 2);
    for (let element = 0; element < elements; element++) {
      const [first, last] = this.#coveredRange(element);
      if (first > last) continue;
      counts[first]++;
      counts[last + 1]--;
      this.#owners?.add(first, last, element + 1);
    }
    for (let moment = 1; moment <= end; moment++) counts[moment] += counts[moment - 1];
    return counts.subarray(0, end + 1);
  }

  #coveredRange(element: number): readonly [first: number, last: number] {
    return [this.#windows.insertLast[element] + 1, this.#windows.removeFirst[element] - 1];
  }

  #peel(): void {
    const onFinished = (element: number): void => void this.#ready.push(element);
    const limit = this.#owners === undefined ? 0 : 1;
    for (;;) {
      for (let moment = this.#covers.leftmost(limit); moment !== -1; moment = this.#covers.leftmost(limit)) {
        this.#assignMoment(moment, onFinished);
      }
      const element = this.#ready.pop();
      if (element === undefined) return;
      this.peeled.push(element);
      const [first, last] = this.#coveredRange(element);
      this.#covers.add(first, last, -1);
      if (first <= last) this.#owners?.add(first, last, -1 - element);
    }
  }

  /** Gives a moment to the tasks that can use it: all tasks if no element covers it, else the covering one's peeks. */
  #assignMoment(moment: number, onFinished: (element: number) => void): void {
    // `owner` is the one covering element plus 1, or 0 if no element covers the moment.
    const owner = this.#hadOneOwner[moment] === 1 ? 0 : (this.#owners?.at(moment) ?? 0);
    if (owner > 0) {
      this.#hadOneOwner[moment] = 1;
      this.#covers.add(moment, moment, 1);
      this.tasks.assignToPeeks(owner - 1, moment, onFinished);
      return;
    }
    this.#covers.remove(moment);
    this.emptySince[moment] = this.peeled.length;
    this.tasks.assignToAll(moment, onFinished);
  }
}
