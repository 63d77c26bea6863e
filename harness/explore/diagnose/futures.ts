/**
 * Runs the futures of a failing simulated run. A future *escapes* if it does not show the failure. Each future costs a
 * whole run, so it is run at most once from each event, and only if an answer needs it.
 */
import { FUTURE_COUNT } from '../evaluate/future.ts';

export const ESCAPES_MAX = 1;

/** Repeats the first `keptEvents` events of the run, continues with this future, and tells whether the run fails. */
type RunFuture = (keptEvents: number, futureNumber: number) => Promise<boolean>;

export class Futures {
  readonly #concurrency: number;
  readonly #runFuture: RunFuture;
  readonly #results = new Map<string, Promise<boolean>>();
  /** The numbers of the futures. A future that has escaped comes first, because it is likely to escape again. */
  #order = [...Array(FUTURE_COUNT).keys()];

  constructor(concurrency: number, runFuture: RunFuture) {
    this.#concurrency = concurrency;
    this.#runFuture = runFuture;
  }

  async isCertainAfter(keptEvents: number): Promise<boolean> {
    const untried = [...this.#order];
    const escaped: number[] = [];
    const work = async (): Promise<void> => {
      while (escaped.length <= ESCAPES_MAX) {
        const futureNumber = untried.shift();
        if (futureNumber === undefined) return;
        if (!(await this.fails(keptEvents, futureNumber))) escaped.push(futureNumber);
      }
    };
    await Promise.all(Array.from({ length: this.#concurrency }, work));
    this.#order = [...new Set([...escaped, ...this.#order])];
    return escaped.length <= ESCAPES_MAX;
  }

  async countFailures(keptEvents: number): Promise<number> {
    const results = await Promise.all(
      this.#order.map((futureNumber) => this.fails(keptEvents, futureNumber)),
    );
    return results.filter(Boolean).length;
  }

  fails(keptEvents: number, futureNumber: number): Promise<boolean> {
    const key = `${keptEvents} ${futureNumber}`;
    return this.#results.getOrInsertComputed(key, () => this.#runFuture(keptEvents, futureNumber));
  }
}
