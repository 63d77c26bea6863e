/** A binary heap. Items are not removed from its middle: they go stale, and are swept out when the heap has doubled. */
import { rarely } from '../../harness/node/assertions.ts';

const SWEEP_MIN = 128;

export class Heap<Item> {
  #items: Item[] = [];
  #sweepAt = SWEEP_MIN;
  readonly #isLive: (item: Item) => boolean;
  readonly #compare: (a: Item, b: Item) => number;

  /** @param compare a total order, so that a heap rebuilt from a snapshot gives its items in the same order */
  constructor(compare: (a: Item, b: Item) => number, isLive: (item: Item) => boolean) {
    this.#compare = compare;
    this.#isLive = isLive;
  }

  /** The first item, which may be stale. */
  get first(): Item | undefined {
    return this.#items.at(0);
  }

  get live(): Item[] {
    return this.#items.filter(this.#isLive);
  }

  push(item: Item): void {
    if (this.#items.length >= this.#sweepAt || rarely('sweep a heap early')) {
      // A sorted list is a heap. A sweep changes no result, so replicas need not sweep alike.
      this.#items = this.live.sort(this.#compare);
      this.#sweepAt = Math.max(SWEEP_MIN, 2 * this.#items.length);
    }
    const items = this.#items;
    let hole = items.length;
    while (hole > 0) {
      const parent = (hole - 1) >> 1;
      if (this.#compare(items[parent], item) <= 0) break;
      items[hole] = items[parent];
      hole = parent;
    }
    items[hole] = item;
  }

  /** Removes the first live item, if it passes the test. */
  pop(passes: (item: Item) => boolean = () => true): Item | undefined {
    for (let item = this.first; item !== undefined && passes(item); item = this.first) {
      this.#removeFirst();
      if (this.#isLive(item)) return item;
    }
    return undefined;
  }

  #removeFirst(): void {
    const items = this.#items;
    const last = items.pop();
    if (last === undefined || items.length === 0) return;
    let hole = 0;
    for (let child = 1; child < items.length; child = 2 * hole + 1) {
      if (child + 1 < items.length && this.#compare(items[child + 1], items[child]) < 0) child++;
      if (this.#compare(last, items[child]) <= 0) break;
      items[hole] = items[child];
      hole = child;
    }
    items[hole] = last;
  }
}
