/**
 * The interpreter asks the generator for the next operation, hands it to an idle client or to the nemesis, and records
 * invocations and completions in the order in which they happen. It waits on the cluster's clock, so the same code runs
 * in real and in virtual time. The design is Jepsen's (jepsen.generator.interpreter). `LiveRun.interpret` starts a new
 * interpreter for each phase of a run.
 *
 * As in Jepsen, a *thread* performs one operation at a time, and a *process* is the thread's name in the history.
 *
 * An invocation is always written to the history's file before its request is sent. That costs two writes for each
 * operation, so fast real runs work in *batches*: the interpreter records all responses that have arrived and all new
 * invocations, writes them at once, and then sends the requests. The simulator does not use batches, because they would
 * change the order of events in stored runs.
 */
import { attempt } from '../../base/attempt.ts';
import { HarnessError } from '../../base/errors.ts';
import type { ClientWorker } from '../../client/worker.ts';
import type { Workers } from '../../generator/context.ts';
import type { Generator, OperationStep, PlannedOperation } from '../../generator/generator.ts';
import { type Settled, isOperation, settle, timeOf } from '../../generator/step.ts';
import type { Draft, Operation } from '../../history/operation.ts';
import type { Recorder } from '../../history/recorder.ts';
import type { Json } from '../../base/json.ts';
import { Bell, NANOS_PER_MS, type Time } from '../../base/time.ts';

/** The index of an entry that is not in the history, such as an entry after the run was cut short. */
export const UNRECORDED_INDEX = -1;

export interface OperationSink {
  /**
   * Adds the entry to the history, and returns it with its index. An invocation is in the history's file when this
   * method returns or, with `batches`, after the next `flush`.
   */
  record(entry: Omit<Operation, 'index'>): Operation;
}

/** Performs the nemesis's operations; never rejects. */
export interface NemesisWorker {
  perform(f: string, value: Json): Promise<{ readonly value: Json; readonly error?: Json }>;
}

export interface InterpreterOptions {
  readonly generator: Generator;
  /** The threads and their processes. The same object serves all phases of a run. */
  readonly workers: Workers;
  readonly time: Time;
  readonly sink: OperationSink;
  /** The clients, indexed by thread. */
  readonly clients: readonly ClientWorker[];
  /** Replaces the clients' own timeout. */
  readonly timeoutMs?: number | undefined;
  /** Turns batches on. It is the recorder behind the sink: `hold` defers its writes until the next `flush`. */
  readonly batches?: Pick<Recorder, 'hold' | 'flush'> | undefined;
  readonly nemesis: NemesisWorker;
  /**
   * Subscribes `wake` to events, other than operations, that the generator waits for; returns a function to
   * unsubscribe.
   */
  readonly listen?: (wake: () => void) => () => void;
  /** Ends the interpretation: no more operations begin, and the operations in flight still complete. */
  readonly signal: AbortSignal;
}

/**
 * Clients that never wait would starve timers, sockets and the nemesis, so the interpreter yields to the event loop
 * at intervals. It does not yield after each operation, because operations that end meanwhile would seem to end at the
 * same time.
 */
const WAITS_BETWEEN_YIELDS = 100;

/** The part of an entry that differs between an invocation and its completion. */
type Outcome = Pick<Operation, 'type' | 'error' | 'node'> & { readonly value?: Json };

/** An operation that has ended and is not yet recorded. */
interface FinishedOperation {
  readonly operation: PlannedOperation;
  readonly outcome: Outcome;
  /** The operation's promise in `#inFlight`. */
  readonly ended: Promise<void>;
}

/** `.then(identity)` delays an outcome by one microtask. Stored repros depend on that order of continuations. */
const identity = (outcome: Outcome): Outcome => outcome;

/**
 * Runs the generator to its end. Resolves when the generator is exhausted or the signal aborts; rejects when an entry
 * cannot be recorded or the generator is stuck. Either way, every operation has ended.
 */
export async function interpret(options: InterpreterOptions): Promise<void> {
  await new Interpreter(options).run();
}

class Interpreter {
  readonly #options: InterpreterOptions;
  readonly #workers: Workers;
  readonly #finished: FinishedOperation[] = [];
  /** Operations whose invocations are recorded, and may not be in the file yet. */
  readonly #unsent: PlannedOperation[] = [];
  /** One promise for each operation that has been sent, and whose completion is not recorded yet. */
  readonly #inFlight = new Set<Promise<void>>();
  #generator: Generator;
  /** Caches `signal.aborted`, which is slow to read compared with a fast operation. */
  #isStopped = false;
  /** The number of calls of `#wait` so far. */
  #waitCount = 0;
  /** Rings to end the current sleep. */
  #wake = new Bell();

  constructor(options: InterpreterOptions) {
    this.#options = options;
    this.#generator = options.generator;
    this.#workers = options.workers;
  }

  async run(): Promise<void> {
    const { signal } = this.#options;
    const wake = (): void => this.#wake.ring();
    const stop = (): void => {
      this.#isStopped = true;
      wake();
    };
    if (signal.aborted) stop();
    signal.addEventListener('abort', stop);
    const unsubscribe = this.#options.listen?.(wake);
    try {
      await this.#interpret();
    } finally {
      // After an error, a batch may be unwritten. If the write fails, closing the recorder reports the failure.
      attempt(() => this.#options.batches?.flush());
      unsubscribe?.();
      signal.removeEventListener('abort', stop);
      await Promise.all(this.#inFlight);
    }
  }

  async #interpret(): Promise<void> {
    for (;;) {
      this.#recordFinished();
      const step = this.#nextStep();
      if (isOperation(step) && this.#isDue(step)) {
        this.#generator = step.next;
        this.#invoke(step.operation);
        continue;
      }
      this.#sendUnsent();
      const isFinished = step === undefined && this.#inFlight.size === 0;
      if (isFinished) return;
      await this.#wait(this.#chooseWaitMs(step));
    }
  }

  /** How long to wait before the generator is asked again. `Infinity` waits until something wakes the interpreter. */
  #chooseWaitMs(step: Settled['step']): number {
    // The generator has an operation for a later time, or has asked for a pause until some time.
    if (step !== undefined && step !== 'pending')
      return (timeOf(step) - this.#options.time.now()) / NANOS_PER_MS;
    // The generator has ended, or is `pending`: it has no operation until something happens.
    if (this.#inFlight.size > 0) return Infinity;
    throw new HarnessError(
      "the workload's generator would wait forever: it is pending while no operation is running. Make it " +
        'return an operation, or end',
    );
  }

  /** Undefined if the generator has ended, or the interpreter has been stopped. */
  #nextStep(): Settled['step'] {
    if (this.#isStopped) return undefined;
    const { generator, step } = settle(this.#generator, this.#workers.at(this.#options.time.now()));
    this.#generator = generator;
    return step;
  }

  #isDue(step: OperationStep): boolean {
    return timeOf(step) <= this.#options.time.now();
  }

  /** Waits for at most `ms`. The wait ends early when an operation completes or something else rings `#wake`. */
  async #wait(ms: number): Promise<void> {
    const { time, batches } = this.#options;
    await this.#sleep(ms);
    if (batches !== undefined) {
      batches.hold();
      await this.#recordUntilNextTick();
    } else if (++this.#waitCount % WAITS_BETWEEN_YIELDS === 0) await time.sleep(0);
  }

  #sleep(ms: number): Promise<void> {
    const wake = new Bell();
    this.#wake = wake;
    if (ms < Infinity) return this.#options.time.sleep(ms, wake);
    return new Promise((resolve) => wake.addEventListener('abort', resolve));
  }

  /** Collects a batch: records each operation as it ends, for the rest of this turn of the event loop. */
  async #recordUntilNextTick(): Promise<void> {
    const turn = { isOver: false };
    void this.#options.time.sleep(0).then(() => {
      turn.isOver = true;
      this.#wake.ring();
    });
    while (!turn.isOver) {
      this.#recordFinished();
      await this.#sleep(Infinity);
    }
  }

  #invoke(operation: PlannedOperation): void {
    const { thread, node } = operation;
    this.#workers.occupy(thread);
    const type = thread === 'nemesis' ? 'info' : 'invoke';
    const { index } = this.#record(operation, node === undefined ? { type } : { type, node });
    if (thread !== 'nemesis') this.#options.clients[thread].invocationIndex = index;
    this.#unsent.push(operation);
    // The nemesis is never batched, because the generator's next step depends on what the nemesis has begun.
    if (this.#options.batches === undefined || thread === 'nemesis') this.#sendUnsent();
  }

  #sendUnsent(): void {
    this.#options.batches?.flush();
    for (let next = this.#unsent.shift(); next !== undefined; next = this.#unsent.shift()) this.#send(next);
  }

  #send(operation: PlannedOperation): void {
    const { clients, nemesis, timeoutMs } = this.#options;
    const { f, value, key, thread, node } = operation;
    const invocation = key === undefined ? { f, value } : { f, value, key };
    const performed: Promise<Outcome> =
      thread === 'nemesis'
        ? nemesis.perform(f, value).then((result): Outcome => ({ type: 'info', ...result }))
        : clients[thread].perform(invocation, timeoutMs, node).then(identity);
    const ended = performed.then((outcome) => {
      this.#finished.push({ operation, outcome, ended });
      this.#wake.ring();
    });
    this.#inFlight.add(ended);
  }

  #recordFinished(): void {
    if (this.#finished.length === 0) return;
    for (const { operation, outcome, ended } of this.#finished.splice(0)) {
      const { thread } = operation;
      this.#inFlight.delete(ended);
      this.#workers.release(thread);
      this.#record(operation, outcome);
      // An operation with an unknown outcome may still be running, so its thread continues as a new process.
      if (outcome.type !== 'info' || thread === 'nemesis') continue;
      const process = this.#workers.retire(thread);
      if (process !== 'nemesis') this.#options.clients[thread]?.become(process);
    }
  }

  #record(operation: PlannedOperation, outcome: Outcome): Operation {
    const { time, sink } = this.#options;
    const { f, key, thread } = operation;
    const { type, value = operation.value, error, node } = outcome;
    // The entry is built field by field, because spreading objects of many shapes is slow.
    const entry: Omit<Draft, 'index'> = {
      time: time.now(),
      process: this.#workers.processOf(thread),
      type,
      f,
      value,
    };
    if (key !== undefined) entry.key = key;
    if (error !== undefined) entry.error = error;
    if (node !== undefined) entry.node = node;
    const event = sink.record(entry);
    this.#generator = this.#generator.update(this.#workers.at(event.time), event, thread);
    return event;
  }
}
