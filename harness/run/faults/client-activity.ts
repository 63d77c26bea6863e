/**
 * Counts what the clients of a run have done so far. From these counts, pace.ts tells whether the system works well
 * enough to be attacked, and held-fault.ts tells what must work again after a failover. A *function* is the `f` of an
 * operation, such as `read`. Times are in nanoseconds since the start of the test.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { Operation } from '../../history/operation.ts';

/** A function is *common* if it has at least this share of all successes. A wait for a rarer function would be long. */
const COMMON_SHARE = 0.05;

export class ClientActivity {
  /** For each function, its number of successes and the time of its latest invocation. */
  readonly #functions = new Map<string, { successes: number; invokedNs: number }>();
  /** When each process has invoked its latest operation. */
  readonly #invokedNs = new Map<Operation['process'], number>();
  #successes = 0;
  #firstSuccessNs: number | undefined;

  /** The number of operations that have succeeded. */
  get successes(): number {
    return this.#successes;
  }

  /** Takes each entry of a client. */
  add({ process, type, f, time }: Operation): void {
    const usage = getOrInsert(this.#functions, f, () => ({ successes: 0, invokedNs: time }));
    if (type === 'invoke') {
      usage.invokedNs = time;
      this.#invokedNs.set(process, time);
    } else if (type === 'ok') {
      usage.successes++;
      this.#successes++;
      this.#firstSuccessNs = Math.min(this.#firstSuccessNs ?? time, time);
    }
  }

  listCommonFunctions(): string[] {
    return [...this.#functions]
      .filter(([, { successes }]) => successes >= COMMON_SHARE * this.#successes)
      .map(([f]) => f);
  }

  hadSuccessBy(timeNs: number): boolean {
    return this.#firstSuccessNs !== undefined && this.#firstSuccessNs <= timeNs;
  }

  /** Whether any client has invoked the function at this time or later. */
  wasInvokedSince(f: string, timeNs: number): boolean {
    const usage = this.#functions.get(f);
    return usage !== undefined && usage.invokedNs >= timeNs;
  }

  /** Whether the operation that this entry completes was invoked after this time. */
  beganAfter({ process }: Operation, timeNs: number): boolean {
    const invokedNs = this.#invokedNs.get(process);
    return invokedNs !== undefined && invokedNs > timeNs;
  }
}
