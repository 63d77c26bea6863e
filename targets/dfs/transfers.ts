/** Limits the bytes that a node has in transit, because a link drops messages when its queue is full. */
import { sometimes } from '../../harness/node/assertions.ts';

/** Number of chunks that one operation transfers at a time. */
const WINDOW = 4;

export class Transfers {
  readonly #bytesMax: number;
  #bytes = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  async run<Result>(bytes: number, transfer: () => Promise<Result>): Promise<Result> {
    sometimes(this.#bytes >= this.#bytesMax, 'a transfer waits for others');
    while (this.#bytes >= this.#bytesMax) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    this.#bytes += bytes;
    try {
      return await transfer();
    } finally {
      this.#bytes -= bytes;
      for (const wake of this.#waiting.splice(0)) wake();
    }
  }
}

export async function inWindows<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += WINDOW) {
    results.push(...(await Promise.all(items.slice(at, at + WINDOW).map(work))));
  }
  return results;
}
