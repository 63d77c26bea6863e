/**
 * Hands the loop's operations and faults to the interpreter, and returns their outcomes as promises. So the loop reads
 * from top to bottom, and its history is that of any other run.
 *
 * Each operation begins at a time of its own, a moment after the event that caused it. A list of the recorded times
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

/** The gaps vary, or two operations that wait for equal timers would meet in the same nanosecond again. */
const GAP_NS = { least: 1000, variants: 997 };

interface Request {
  readonly operation: PlannedOperation;
  readonly resolve: (completion: Operation) => void;
}

/** Unlike other generators, it changes in place. */
export class Dispatcher implements Generator {
  readonly #time: Time;
  readonly #waiting: Request[] = [];
  readonly #running = new Map<Thread, Request>();
  #lastNs = 0;
  #count = 0;
  readonly #wake: () => void;
  #failure: { readonly error: unknown } | undefined;

  /** @param wake makes the interpreter ask for the next operation */
  constructor(time: Time, wake: () => void) {
    this.#time = time;
    this.#wake = wake;
  }

  /** Lets work go on in the background. If it rejects, as for a bug in the workload, the interpreter gets its error. */
  spawn(work: Promise<unknown>): void {
    work.catch((error: unknown) => {
      this.#failure ??= { error };
      this.#wake();
    });
  }

  /** The thread must be idle. The promise stays pending if the main phase ends before the operation begins. */
  perform(operation: Omit<PlannedOperation, 'time'>): Promise<Operation> {
    const gapNs = GAP_NS.least + (this.#count++ % GAP_NS.variants);
    const time = (this.#lastNs = Math.max(this.#lastNs, this.#time.now()) + gapNs);
    return new Promise((resolve) => {
      if (this.#waiting.push({ operation: { time, ...operation }, resolve }) === 1) this.#wake();
    });
  }

  next(): Step {
    if (this.#failure !== undefined) throw this.#failure.error;
    const first = this.#waiting.at(0);
    return first === undefined ? 'pending' : { operation: first.operation, next: this };
  }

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
