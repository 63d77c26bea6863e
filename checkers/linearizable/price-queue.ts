/**
 * A priority queue for searches that do the cheapest task first. Prices are integers that change little from one task
 * to the next, so a list for each price is faster than a heap. Among equal prices the latest task is next, which makes
 * a search go deep.
 */

export class PriceQueue<Task> {
  size = 0;
  readonly #lists: (Task[] | undefined)[];
  readonly #priceMin: number;
  /** The lists below this index are empty. */
  #cheapest = 0;

  /** @param priceMin the lowest possible price, at most 0 */
  constructor(priceMin: number) {
    this.#priceMin = priceMin;
    this.#lists = new Array<Task[] | undefined>(1 - priceMin);
  }

  push(task: Task, price: number): void {
    const index = price - this.#priceMin;
    (this.#lists[index] ??= []).push(task);
    this.#cheapest = this.size === 0 ? index : Math.min(this.#cheapest, index);
    this.size++;
  }

  /** Undefined if the queue is empty. */
  pop(): Task | undefined {
    if (this.size === 0) return undefined;
    this.size--;
    for (; ; this.#cheapest++) {
      const task = this.#lists[this.#cheapest]?.pop();
      if (task !== undefined) return task;
    }
  }
}
