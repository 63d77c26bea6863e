/**
 * Lets the loops of a run in steps (loop.ts, real/loop.ts) perform operations with `await`. The interpreter only pulls
 * operations from a generator. So the `Dispatcher` is a generator that hands out whatever a loop has passed to
 * `perform`, and resolves a promise with each outcome. The loop then reads from top to bottom, and its history looks
 * like that of any other run.
 *
 * Each operation begins at a unique time, a moment after the event that caused it. A list of the recorded times
 * therefore repeats the run, whatever order the simulator gives to simultaneous events.
 */
import type { Time } from '../../../base/time.ts';
import type {
  Generator,
  GeneratorContext,
  PlannedOperation,
  Step,
  Thread,
} from '../../../generator/generator.ts';
import type { Operation } from '../../../history/operation.ts';

/**
 * Each operation begins `min` nanoseconds after the previous operation or the current time, plus a counter modulo
 * `variants`. With equal gaps, two operations that wait for equal timers could meet in the same nanosecond again.
 */
const GAP_NS = { min: 1000, variants: 997 };

interface Request {
  readonly operation: PlannedOperation;
  readonly resolve: (completion: Operation) => void;
}

/** Other generators are immutable, and return a successor. This generator changes in place. */
export class Dispatcher implements Generator {
  readonly #time: Time;
  /** The requests that the interpreter has not invoked yet, in order. */
  readonly #waiting: Request[] = [];
  /** The requests that have been invoked, and have not completed yet. */
  readonly #running = new Map<Thread, Request>();
  /** The planned time of the latest request. */
  #lastNs = 0;
  #requestCount = 0;
  readonly #wake: () => void;
  /** The first error of any background work. It is wrapped, because even `undefined` can be thrown. */
  #failure: { readonly error: unknown } | undefined;

  /** @param wake makes the interpreter ask for the next operation */
  constructor(time: Time, wake: () => void) {
    this.#time = time;
    this.#wake = wake;
  }

  /**
   * Runs work in the background. If the work rejects, as for a bug in the workload, the interpreter throws the error.
   */
  spawn(work: Promise<unknown>): void {
    work.catch((error: unknown) => {
      this.#failure ??= { error };
      this.#wake();
    });
  }

  /**
   * Performs the operation on its thread, which must be idle, and resolves with the completion. The promise stays
   * pending if the main phase ends before the operation begins.
   */
  perform(operation: Omit<PlannedOperation, 'time'>): Promise<Operation> {
    const gapNs = GAP_NS.min + (this.#requestCount % GAP_NS.variants);
    const time = Math.max(this.#lastNs, this.#time.now()) + gapNs;
    this.#requestCount++;
    this.#lastNs = time;
    return new Promise((resolve) => {
      this.#waiting.push({ operation: { time, ...operation }, resolve });
      // With earlier requests in the queue, the interpreter is going to ask again anyway.
      if (this.#waiting.length === 1) this.#wake();
    });
  }

  next(): Step {
    if (this.#failure !== undefined) throw this.#failure.error;
    const first = this.#waiting.at(0);
    return first === undefined ? 'pending' : { operation: first.operation, next: this };
  }

  /** The interpreter calls this twice for each operation: with the invocation, and then with the completion. */
  update(_context: GeneratorContext, event: Operation, thread: Thread): Generator {
    const running = this.#running.get(thread);
    if (running !== undefined) {
      this.#running.delete(thread);
      running.resolve(event);
    } else if (this.#waiting.at(0)?.operation.thread === thread) {
      this.#running.set(thread, this.#waiting[0]);
      this.#waiting.shift();
    }
    return this;
  }
}
