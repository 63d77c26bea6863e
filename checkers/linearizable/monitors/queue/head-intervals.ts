/**
 * Finds the intervals in which an element was certainly at the head of the queue: from the moment `headLast`, by which
 * a call saw or removed it, to a later moment `removeFirst`, before which it cannot have left. Only peeks create such
 * intervals.
 *
 * Only one element is at the head at a time, so two intervals must not overlap. Another element that could become the
 * head within an interval must do so before or after it. Narrowing its windows accordingly makes "was at the head
 * before" an interval order.
 */
import { ABSENT } from '../../calls.ts';
import { windowsOf, type Contents, type Windows } from '../container/contents.ts';

/** The intervals at the head of the queue. The constructor narrows the given windows in place. */
export class HeadIntervals {
  /** Two elements that must have been at the head at the same time. */
  readonly contradiction: readonly [number, number] | undefined;
  readonly #contents: Contents;
  /** At index m: the element that was at the head from moment m to moment m + 1. */
  readonly #headAt: Int32Array;

  constructor(contents: Contents, windows: Windows) {
    this.#contents = contents;
    const hasAny = windows.headLast.some((headLast, element) => headLast < windows.removeFirst[element]);
    this.#headAt = new Int32Array(hasAny ? contents.end + 1 : 0).fill(ABSENT);
    if (hasAny) this.contradiction = this.#markIntervals(windows) ?? this.#narrowWindows(windows);
  }

  #headAfter(step: number): number {
    return step < 0 ? ABSENT : this.#headAt[step];
  }

  #markIntervals({ headLast, removeFirst }: Windows): [number, number] | undefined {
    for (let element = 0; element < headLast.length; element++) {
      for (let step = headLast[element]; step < removeFirst[element]; step++) {
        const other = this.#headAfter(step);
        if (other !== ABSENT) return [other, element];
        this.#headAt[step] = element;
      }
    }
    return undefined;
  }

  /** Moves each window's ends out of other elements' intervals. Fails if a whole window lies within one interval. */
  #narrowWindows({ headLast, removeFirst }: Windows): [number, number] | undefined {
    const original = { headLast: Int32Array.from(headLast), removeFirst: Int32Array.from(removeFirst) };
    for (let element = 0; element < headLast.length; element++) {
      // The element must be at the head at some moment from `from` to `to`. If `to < from`, it has an interval itself.
      const from = original.removeFirst[element];
      const to = original.headLast[element];
      if (to < from) continue;
      const before = this.#headAfter(from - 1);
      if (before !== ABSENT && before === this.#headAfter(to)) return [before, element];
      const early = this.#headThrough(from);
      const late = this.#headThrough(to);
      if (early !== ABSENT) removeFirst[element] = original.removeFirst[early];
      if (late !== ABSENT) headLast[element] = original.headLast[late];
    }
    return undefined;
  }

  /** The element that was at the head both just before and just after the moment. */
  #headThrough(moment: number): number {
    const owner = this.#headAfter(moment);
    return owner === this.#headAfter(moment - 1) ? owner : ABSENT;
  }

  narrowedBy(element: number): number[] {
    if (this.#headAt.length === 0) return [];
    const { headLast, removeFirst } = windowsOf(this.#contents);
    const owners = [this.#headThrough(headLast[element]), this.#headThrough(removeFirst[element])];
    return owners.filter((owner) => owner !== ABSENT && owner !== element);
  }
}
