/**
 * The generator's contract: an immutable value that says which operation comes next. Asking a generator changes
 * nothing. Taking its operation gives the generator of the remaining ones. The idea is Jepsen's (jepsen.generator).
 *
 * Generators are seeded. They draw only from `context.random`, which depends on the seed and on the number of
 * operations taken, and not on how often a generator is asked.
 */
import type { Operation, ProcessId } from '../history/operation.ts';
import type { Json } from '../base/json.ts';
import type { Random } from '../base/random.ts';

/** A worker thread of the test. Client threads are numbered from 0. Each thread runs one process at a time. */
export type Thread = number | 'nemesis';

/** The state of the test that a generator receives. */
export interface GeneratorContext {
  /** Nanoseconds since the start of the test. */
  readonly time: number;
  /** All threads that this generator may use. */
  readonly threads: readonly Thread[];
  /** The threads in `threads` that are idle. */
  readonly free: readonly Thread[];
  /** Returns the number of the process that currently runs on the thread. */
  processOf(thread: Thread): ProcessId;
  /** Seeded random numbers. They depend only on the seed and the number of operations generated so far. */
  readonly random: Random;
  /** The seed of `random`, which combines the test's seed with this generator's position among the generators. */
  readonly seed: string;
}

/** An operation to invoke. */
export interface PlannedOperation {
  /** The name of the operation, such as `read` or `write`. */
  readonly f: string;
  /** The argument of the operation, or null if it has none. */
  readonly value: Json;
  /** The key to operate on, if the workload uses several independent objects. */
  readonly key?: Json;
  /** When to invoke it, in nanoseconds since the start of the test. A time in the past means now. */
  readonly time: number;
  /** The idle thread that performs the operation. */
  readonly thread: Thread;
  /** Internal: the node that a search in steps sends the operation to. */
  readonly node?: string;
}

/** A step that invokes an operation. */
export interface OperationStep {
  /** The operation to invoke. */
  readonly operation: PlannedOperation;
  /** The generator of the remaining operations. */
  readonly next: Generator;
}

/** A step that means that no operation is due before a certain time. Ask again then, or after the next event. */
export interface WaitStep {
  /** The end of the wait, in nanoseconds since the start of the test. */
  readonly until: number;
}

/**
 * A step that replaces the generator with another generator, without invoking an operation. Generators use this to
 * remember when they were first asked, and to move on to their next part. `settle` (step.ts) takes these steps.
 */
export interface ChangeStep {
  /** The generator that replaces the current one. */
  readonly change: Generator;
}

/**
 * What `Generator.next` returns: a step object, `pending` for "ask again after the next event", or undefined for "no
 * more operations".
 */
export type Step = undefined | 'pending' | OperationStep | WaitStep | ChangeStep;

/** A generator of operations. Both methods must be pure, except for using `context.random`. */
export interface Generator {
  /** Returns the next step, without modifying this generator. */
  next(context: GeneratorContext): Step;
  /** Returns the generator as it is after an event. An event is an invocation or a completion on any thread. */
  update(context: GeneratorContext, event: Operation, thread: Thread): Generator;
}
