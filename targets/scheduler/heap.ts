/** A binary heap. With it, the cost of a command grows only with the logarithm of the number of waiting jobs. */
export class Heap<Item> {
  readonly #items: Item[] = [];
  readonly #compare: (a: Item, b: Item) => number;

  /** @param compare a total order, so that a heap rebuilt from a snapshot gives its items in the same order */
  constructor(compare: (a: Item, b: Item) => number) {
    this.#compare = compare;
  }

  get first(): Item | undefined {
    return this.#items.at(0);
  }

  push(item: Item): void {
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

  pop(): Item | undefined {
    const { first } = this;
    const items = this.#items;
    const last = items.pop();
    if (last === undefined || items.length === 0) return first;
    let hole = 0;
    for (let child = 1; child < items.length; child = 2 * hole + 1) {
      if (child + 1 < items.length && this.#compare(items[child + 1], items[child]) < 0) child++;
      if (this.#compare(last, items[child]) <= 0) break;
      items[hole] = items[child];
      hole = child;
    }
    items[hole] = last;
    return first;
  }

  /** Removes the first items, as long as they pass the test. The caller may push while it iterates. */
  *popWhile(passes: (item: Item) => boolean): Generator<Item> {
    for (let item = this.first; item !== undefined && passes(item); item = this.first) {
      this.pop();
      yield item;
    }
  }
}
