/**
 * The interpreter asks a generator for the next operation, and hands it to an idle thread (threads.ts). It waits on the
 * cluster's clock, so the same code runs in real and in virtual time. The design is Jepsen's
 * (jepsen.generator.interpreter).
 */
import { HarnessError } from '../../base/errors.ts';
import { Bell, type Interruption, NANOS_PER_MS, type Time } from '../../base/time.ts';
import type { Generator } from '../../generator/generator.ts';
import { clients } from '../../generator/index.ts';
import { isOperation, settle, timeOf } from '../../generator/step.ts';
import type { Operation } from '../../history/operation.ts';
import type { SendOptions, Threads } from './threads.ts';

export interface InterpreterOptions extends Pick<SendOptions, 'timeoutMs' | 'observe'> {
  readonly threads: Threads;
  readonly time: Time;
  /** Ends the interpretation: no more operations begin, and the operations in flight still complete. */
  readonly signal: Interruption;
}

/**
 * Clients that never wait would starve timers and sockets, so the interpreter yields to the event loop at intervals. It
 * does not yield after each operation, because operations that end meanwhile would seem to end at the same time.
 */
const WAITS_BETWEEN_YIELDS = 100;

/**
 * Runs the generator to its end. Resolves when the generator is exhausted or the signal aborts; rejects when an entry
 * cannot be recorded or the generator is stuck. Either way, every operation has ended.
 */
export async function interpret(work: Generator, options: InterpreterOptions): Promise<void> {
  const { threads, time, timeoutMs, signal } = options;
  let generator = clients(work);
  let wake = new Bell();
  // `signal.aborted` is slow to read compared with a fast operation.
  const state = { isStopped: signal.aborted, inFlight: 0, errors: [] as unknown[] };
  const stop = (): void => {
    state.isStopped = true;
    wake.ring();
  };
  const observe = (entry: Operation, thread: number): void => {
    options.observe?.(entry, thread);
    generator = generator.update(threads.workers.at(entry.time), entry, thread);
  };
  const onEnded = (): void => {
    state.inFlight--;
    wake.ring();
  };
  signal.addEventListener('abort', stop);
  try {
    for (let waits = 0; !state.isStopped && state.errors.length === 0;) {
      const { step, ...settled } = settle(generator, threads.workers.at(time.now()));
      generator = settled.generator;
      if (isOperation(step) && timeOf(step) <= time.now()) {
        const { thread, node } = step.operation;
        generator = step.next;
        state.inFlight++;
        const performed = threads.perform(thread as number, step.operation, { node, timeoutMs, observe });
        void performed.catch((error: unknown) => state.errors.push(error)).then(onEnded);
        continue;
      }
      // Nothing can begin now: wait until the step is due or, if the generator is pending, until an operation ends.
      wake = new Bell();
      const isTimed = typeof step === 'object';
      const isExhausted = step === undefined;
      if (isTimed) await time.sleep((timeOf(step) - time.now()) / NANOS_PER_MS, wake);
      else if (state.inFlight > 0)
        await new Promise<void>((resolve) => wake.addEventListener('abort', resolve));
      else if (isExhausted) break;
      else
        throw new HarnessError(
          "the workload's generator would wait forever: it is pending while no operation is running. Make it " +
            'return an operation, or end',
        );
      waits++;
      if (waits % WAITS_BETWEEN_YIELDS === 0) await time.sleep(0);
    }
  } finally {
    signal.removeEventListener('abort', stop);
    await threads.awaitIdle();
  }
  if (state.errors.length > 0) throw state.errors[0];
}
